package io.ssyncd.log;

/**
 * Thrown when the log cannot start because its directory, address or cluster is unusable or does
 * not match the configuration. The message gives the cause and the remedy. A retry fails until the
 * cause is fixed.
 */
public final class LogRefusedException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates an exception whose message gives the problem and the remedy. */
  public LogRefusedException(String message) {
    super(message);
  }

  /** Creates an exception with a cause and a message that gives the problem and the remedy. */
  public LogRefusedException(String message, Throwable cause) {
    super(message, cause);
  }
}
