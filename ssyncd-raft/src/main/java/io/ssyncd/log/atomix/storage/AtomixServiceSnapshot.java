package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.service.RaftServiceContext;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.storage.buffer.Buffer;
import io.atomix.storage.buffer.HeapBuffer;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;

/**
 * A point-in-time snapshot of one Atomix service, in the format that Atomix restores: length, ID,
 * type, name, configuration and state. Atomix's own metadata is small and is buffered in memory.
 */
final class AtomixServiceSnapshot {
  private final byte[] atomixHeader;
  private final StateMachineAdapter.InMemorySnapshot capturedState;

  /** Captures the service's state. Must be called on the state machine's thread. */
  AtomixServiceSnapshot(
      RaftServiceContext service, StateMachineAdapter replica, Snapshot snapshot) {
    try (HeapBuffer buffer = HeapBuffer.allocate(4096, Integer.MAX_VALUE)) {
      // Do not close this writer, because that would finalise the snapshot file.
      SnapshotWriter writer = new SnapshotWriter(buffer, snapshot);
      writer.writeLong(service.serviceId().id());
      writer.writeString(service.serviceType().name());
      writer.writeString(service.serviceName());
      byte[] config =
          Serializer.using(service.serviceType().namespace()).encode(service.serviceConfig());
      writer.writeInt(config.length);
      writer.writeBytes(config);
      capturedState = replica.captureStateForSnapshot(() -> service.takeSnapshot(writer));
      atomixHeader = new byte[buffer.position()];
      buffer.flip().read(atomixHeader);
    }
  }

  /** Writes the captured state with a length prefix. May be called from any thread. */
  void writeTo(Buffer to) {
    int start = to.position();
    to.writeInt(0);
    to.write(atomixHeader);
    capturedState.writeTo(to);
    to.writeInt(start, to.position() - start - Integer.BYTES);
  }
}
