package io.ssyncd.daemon.pair;

import io.ssyncd.daemon.control.Exit;
import io.ssyncd.log.io.DiskErrors;

/** Thrown when a member cannot start in pair mode. The message tells the operator what to fix. */
public final class StartRefused extends Exception {
  private static final long serialVersionUID = 1L;

  private final int exit;

  StartRefused(int exit, String message) {
    super(message);
    this.exit = exit;
  }

  /**
   * If the cause is a disk error, the exit code becomes {@link Exit#TRY_AGAIN}, because a later
   * start can succeed.
   */
  StartRefused(int exit, String message, Throwable cause) {
    super(message, cause);
    this.exit = DiskErrors.isCauseOf(cause) ? Exit.TRY_AGAIN : exit;
  }

  public int exit() {
    return exit;
  }
}
