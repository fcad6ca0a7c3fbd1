package io.ssyncd.source.pound;

/**
 * Thrown if a pound.cfg is unreadable or invalid. The message has the form {@code file:line:
 * problem}.
 */
public final class FarmConfigException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates an exception whose message gives the file, the line and the problem. */
  public FarmConfigException(String message) {
    super(message);
  }
}
