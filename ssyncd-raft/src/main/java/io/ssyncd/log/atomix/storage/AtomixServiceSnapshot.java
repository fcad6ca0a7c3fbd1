package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.impl.RaftServiceManager;
import io.atomix.protocols.raft.service.RaftServiceContext;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotDescriptor;
import io.atomix.protocols.raft.storage.snapshot.SnapshotReader;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.storage.buffer.Buffer;
import io.atomix.storage.buffer.HeapBuffer;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import java.io.DataInputStream;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/**
 * Atomix's part of a snapshot, which describes its only service. With sizes in bytes, it consists
 * of:
 *
 * <ul>
 *   <li>the service's ID (8), type, name and configuration
 *   <li>its ID (8), type and name again
 *   <li>an index (8), a time (8) and the client sessions
 * </ul>
 *
 * <p>The sessions affect the state, because Atomix skips the commands of an unknown session. This
 * class extends {@link Snapshot} only because Atomix asks for the index that way.
 */
final class AtomixServiceSnapshot extends Snapshot {
  private static final int LONGS_PER_CLIENT_SESSION = 7;

  private AtomixServiceSnapshot(RaftContext context, long index) {
    super(SnapshotDescriptor.builder().withIndex(index).build(), context.getSnapshotStore());
  }

  /** Must be called on the state machine's thread. */
  static byte[] capture(RaftContext context, RaftServiceContext service, long index) {
    return encode(
        service.serviceId().id(),
        to ->
            service.takeSnapshot(
                new SnapshotWriter(to, new AtomixServiceSnapshot(context, index))));
  }

  static byte[] withoutSessions(long index, long timestamp) {
    return encode(1, to -> writeIdentity(to, 1).writeLong(index).writeLong(timestamp).writeInt(0));
  }

  private static byte[] encode(long serviceId, Consumer<Buffer> writeRest) {
    try (HeapBuffer buffer = HeapBuffer.allocate(4096, Integer.MAX_VALUE)) {
      writeIdentity(buffer, serviceId)
          .writeInt(StateMachineServiceType.CONFIG.length)
          .write(StateMachineServiceType.CONFIG);
      writeRest.accept(buffer);
      byte[] bytes = new byte[buffer.position()];
      buffer.flip().read(bytes);
      return bytes;
    }
  }

  private static Buffer writeIdentity(Buffer to, long serviceId) {
    return to.writeLong(serviceId)
        .writeString(StateMachineServiceType.NAME)
        .writeString(StateMachineServiceType.NAME);
  }

  /** Replaces the service and its sessions. Must be called on the state machine's thread. */
  static void restore(RaftContext context, long index, byte[] bytes) throws IOException {
    try (HeapBuffer buffer = HeapBuffer.wrap(bytes)) {
      Method install =
          RaftServiceManager.class.getDeclaredMethod("installService", SnapshotReader.class);
      install.setAccessible(true);
      install.invoke(
          context.getServiceManager(),
          new SnapshotReader(buffer, new AtomixServiceSnapshot(context, index)));
      // Atomix only logs a failure.
      if (buffer.position() != bytes.length) {
        throw new IOException("the Raft client sessions are unreadable");
      }
    } catch (ReflectiveOperationException e) {
      throw new IOException("cannot restore the Raft client sessions", e);
    }
  }

  /** Skips this part of a snapshot, and checks what can be checked without a checksum. */
  static void skip(DataInputStream in) throws IOException {
    skipIdentity(in);
    in.skipNBytes(Integer.toUnsignedLong(in.readInt()));
    skipIdentity(in);
    in.skipNBytes(2 * Long.BYTES);
    for (long sessions = Integer.toUnsignedLong(in.readInt()); sessions > 0; sessions--) {
      in.skipNBytes(Long.BYTES);
      String member = readString(in);
      String consistency = readString(in);
      if (member.isEmpty() || consistency.isEmpty()) {
        throw new IOException("a Raft client session lacks its member name or its consistency");
      }
      in.skipNBytes(LONGS_PER_CLIENT_SESSION * Long.BYTES);
    }
  }

  private static void skipIdentity(DataInputStream in) throws IOException {
    in.skipNBytes(Long.BYTES);
    String type = readString(in);
    String name = readString(in);
    if (!type.equals(StateMachineServiceType.NAME) || !name.equals(type)) {
      throw new IOException("the snapshot's service has an unknown type or name");
    }
  }

  private static String readString(DataInputStream in) throws IOException {
    return in.readByte() == 1
        ? new String(in.readNBytes(in.readUnsignedShort()), StandardCharsets.UTF_8)
        : "";
  }

  @Override
  public SnapshotWriter openWriter() {
    throw new UnsupportedOperationException();
  }

  @Override
  public SnapshotReader openReader() {
    throw new UnsupportedOperationException();
  }

  @Override
  public boolean isPersisted() {
    return false;
  }
}
