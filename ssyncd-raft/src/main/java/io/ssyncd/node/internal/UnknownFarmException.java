package io.ssyncd.node.internal;

/**
 * Thrown when a command names an unknown farm. A farm is unknown if it is not configured, has no
 * sessions, and no operator has ever started or stopped its replication.
 */
public final class UnknownFarmException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates the exception with a message that names the unknown farm and lists the known ones. */
  public UnknownFarmException(String message) {
    super(message);
  }
}
