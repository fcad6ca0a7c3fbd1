package io.ssyncd.directories.replica;

/** Stops the replication of a directory, until {@link SharedDirectory} has opened it again. */
final class StopException extends RuntimeException {
  private static final long serialVersionUID = 1;

  enum Cause {
    MARKER_MISSING,
    /** The index does not describe the tree or the cluster any more, and must be rebuilt. */
    REJOIN,
    /** Like REJOIN, because the marker does not match the index. */
    MARKER_DIFFERS,
    INDEX_DISK_FULL,
    /** The directory has been closed, or must only be opened again. */
    CLOSED
  }

  final Cause kind;

  StopException(Cause kind, String reason) {
    super(reason);
    this.kind = kind;
  }
}
