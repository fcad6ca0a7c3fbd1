package io.ssyncd.log.atomix.statemachine;

/** Thrown while a snapshot is written, if the state exceeds the size that Atomix can store. */
public final class SnapshotTooLargeException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  SnapshotTooLargeException() {
    super(
        "the replicated state exceeds the snapshot limit of "
            + (SnapshotFrame.MAX_PAYLOAD_BYTES >> 20)
            + " MiB");
  }
}
