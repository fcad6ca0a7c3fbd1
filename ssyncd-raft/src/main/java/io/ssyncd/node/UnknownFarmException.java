package io.ssyncd.node;

/**
 * Thrown when a command names a farm that is not configured, was never started or stopped, and has
 * no sessions.
 */
public final class UnknownFarmException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates the exception with a message that names the unknown farm and lists the known ones. */
  public UnknownFarmException(String message) {
    super(message);
  }
}
