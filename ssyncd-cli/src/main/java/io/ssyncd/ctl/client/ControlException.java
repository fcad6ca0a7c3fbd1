package io.ssyncd.ctl.client;

/** Thrown if the daemon does not respond to a request or rejects it. */
public final class ControlException extends Exception {
  private static final long serialVersionUID = 1L;

  /** The error code for a control socket on which no daemon listens. */
  static final String NOT_RUNNING = "not-running";

  /** The error code for a request that the daemon rejected. */
  public static final String REFUSED = "refused";

  private final int exitCode;
  private final String code;

  public ControlException(int exitCode, String code, String message) {
    super(message);
    this.exitCode = exitCode;
    this.code = code;
  }

  public int exitCode() {
    return exitCode;
  }

  public String errorCode() {
    return code;
  }
}
