package io.ssyncd.embed.internal;

import io.ssyncd.log.StateMachine;
import io.ssyncd.session.Bytes;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;

/**
 * A point-in-time copy of the maps. The enclosing snapshot has a checksum. This is the stored
 * format:
 *
 * <pre>
 * version u8 = 1
 * n i32, then n times: writer i64 | sequence i64 | results
 * n i32, then n times: map | key | value | expiresAtMs i64
 * </pre>
 */
record MapSnapshot(List<MapState.Receipt> receipts, List<StoredEntry> entries)
    implements StateMachine.Snapshot {
  @Override
  public void writeTo(OutputStream stream) throws IOException {
    DataOutputStream to = new DataOutputStream(stream);
    to.writeByte(MapBatch.VERSION);
    to.writeInt(receipts.size());
    for (MapState.Receipt receipt : receipts) {
      to.writeLong(receipt.writer());
      to.writeLong(receipt.sequence());
      to.writeShort(receipt.results().length());
      to.write(receipt.results().toArray());
    }
    to.writeInt(entries.size());
    for (StoredEntry entry : entries) {
      to.write(entry.encode());
    }
  }

  static MapState read(InputStream stream) throws IOException {
    DataInputStream from = new DataInputStream(new BufferedInputStream(stream));
    int version = from.readUnsignedByte();
    if (version != MapBatch.VERSION) {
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
    if (from.read() >= 0) {
      throw new IOException("the maps' snapshot has trailing bytes");
    }
    return state;
  }

  private static Bytes readBytes(DataInputStream from) throws IOException {
    byte[] bytes = new byte[from.readUnsignedShort()];
    from.readFully(bytes);
    return Bytes.of(bytes);
  }
}
