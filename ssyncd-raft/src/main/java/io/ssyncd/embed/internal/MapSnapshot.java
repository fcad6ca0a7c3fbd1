package io.ssyncd.embed.internal;

import io.ssyncd.log.StateMachine;
import io.ssyncd.session.Bytes;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;

/**
 * A point-in-time copy of the maps and leases. The enclosing snapshot has a checksum. This is the
 * stored format:
 *
 * <pre>
 * format u8
 * n i32, then n times: writer i64 | sequence i64 | results
 * n i32, then n times: map | key | value | expiresAtMs i64
 * absent in format 1, which is only read:
 * history | lastToken i64
 * n i32, then n times: writer i64 | sequence i64 | remainingMs i64
 * n i32, then n times: name | token i64 | holder i64 | request i64 | ttlMs i64
 * </pre>
 */
record MapSnapshot(
    List<MapState.Receipt> receipts, List<StoredEntry> entries, LeaseTable.Copy leases)
    implements StateMachine.Snapshot {
  @Override
  public void writeTo(OutputStream stream) throws IOException {
    DataOutputStream to = new DataOutputStream(stream);
    to.writeByte(MapBatch.FORMAT_2);
    to.writeInt(receipts.size());
    for (MapState.Receipt receipt : receipts) {
      to.writeLong(receipt.writer());
      to.writeLong(receipt.sequence());
      writeBytes(receipt.results(), to);
    }
    to.writeInt(entries.size());
    for (StoredEntry entry : entries) {
      to.write(entry.encode());
    }
    writeBytes(leases.history().identity(), to);
    to.writeLong(leases.history().restoredIndex());
    to.writeLong(leases.lastToken());
    to.writeInt(leases.holders().size());
    for (LeaseTable.SavedHolder holder : leases.holders()) {
      to.writeLong(holder.writer());
      to.writeLong(holder.sequence());
      to.writeLong(holder.remainingMs());
    }
    to.writeInt(leases.grants().size());
    for (LeaseTable.Grant grant : leases.grants()) {
      to.write(grant.encode());
    }
  }

  static MapState read(InputStream stream) throws IOException {
    DataInputStream from = new DataInputStream(new BufferedInputStream(stream));
    int version = from.readUnsignedByte();
    if (version != MapBatch.FORMAT_1 && version != MapBatch.FORMAT_2) {
      throw new IOException(
          "this member must be upgraded, because the maps' snapshot has format " + version);
    }
    MapState state = new MapState();
    for (int count = from.readInt(); count > 0; count--) {
      state.addReceipt(new MapState.Receipt(from.readLong(), from.readLong(), readBytes(from)));
    }
    for (int count = from.readInt(); count > 0; count--) {
      state.put(
          new StoredEntry(readBytes(from), readBytes(from), readBytes(from), from.readLong()));
    }
    if (version == MapBatch.FORMAT_2) {
      state.leases().restore(readLeases(from));
    }
    if (from.read() >= 0) {
      throw new IOException("the maps' snapshot has trailing bytes");
    }
    return state;
  }

  private static LeaseTable.Copy readLeases(DataInputStream from) throws IOException {
    LeaseTable.Copy copy =
        new LeaseTable.Copy(
            new History(readBytes(from), from.readLong()),
            from.readLong(),
            new ArrayList<>(),
            new ArrayList<>());
    for (int count = from.readInt(); count > 0; count--) {
      copy.holders()
          .add(new LeaseTable.SavedHolder(from.readLong(), from.readLong(), from.readLong()));
    }
    for (int count = from.readInt(); count > 0; count--) {
      copy.grants()
          .add(
              new LeaseTable.Grant(
                  readBytes(from),
                  from.readLong(),
                  from.readLong(),
                  from.readLong(),
                  from.readLong()));
    }
    return copy;
  }

  private static void writeBytes(Bytes bytes, DataOutputStream to) throws IOException {
    to.writeShort(bytes.length());
    to.write(bytes.toArray());
  }

  private static Bytes readBytes(DataInputStream from) throws IOException {
    byte[] bytes = new byte[from.readUnsignedShort()];
    from.readFully(bytes);
    return Bytes.of(bytes);
  }
}
