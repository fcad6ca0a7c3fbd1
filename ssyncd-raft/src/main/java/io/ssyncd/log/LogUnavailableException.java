package io.ssyncd.log;

/**
 * Signals that a proposal or read barrier did not complete in time, for example without a quorum. A
 * proposal that fails with this exception <b>may still be committed later</b>. The caller can
 * propose the same bytes again, and rely on the state machine to reject a duplicate.
 */
public final class LogUnavailableException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates an exception whose message describes the failed request. */
  public LogUnavailableException(String message) {
    super(message);
  }

  /** Creates an exception with a description of the failed request and its cause. */
  public LogUnavailableException(String message, Throwable cause) {
    super(message, cause);
  }
}
