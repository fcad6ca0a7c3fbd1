package io.ssyncd.daemon.control.api;

/**
 * Thrown when a control socket client lacks permission for its request. The client exits with
 * {@link ExitCode#NO_PERMISSION}.
 */
public final class NotPermittedException extends Exception {
  private static final long serialVersionUID = 1;

  /** The message should name the users who have the permission. */
  public NotPermittedException(String message) {
    super(message);
  }
}
