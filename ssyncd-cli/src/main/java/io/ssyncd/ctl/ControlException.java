package io.ssyncd.ctl;

/** Thrown if the daemon does not respond to a request or rejects it. */
final class ControlException extends Exception {
  private static final long serialVersionUID = 1L;

  /** The error code for a control socket on which no daemon listens. */
  static final String NOT_RUNNING = "not-running";

  /** The error code for a request that the daemon rejected. */
  static final String REFUSED = "refused";

  private final int exit;
  private final String code;

  ControlException(int exit, String code, String message) {
    super(message);
    this.exit = exit;
    this.code = code;
  }

  int exit() {
    return exit;
  }

  /** Returns the machine-readable error code for the JSON output. */
  String code() {
    return code;
  }
}
