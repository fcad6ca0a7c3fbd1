package io.ssyncd.daemon.pair;

import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.io.DiskErrors;

/**
 * Thrown when a member cannot start in pair mode (two members without a configuration file). The
 * message tells the operator what to fix.
 */
public final class PairModeStartupException extends Exception {
  private static final long serialVersionUID = 1L;

  private final int exitCode;

  PairModeStartupException(int exitCode, String message) {
    super(message);
    this.exitCode = exitCode;
  }

  /**
   * Creates an exception with the given exit code. If the cause is a disk error, {@link
   * ExitCode#TRY_AGAIN} is used instead, because a later start can succeed.
   */
  PairModeStartupException(int exitCode, String message, Throwable cause) {
    super(message, cause);
    this.exitCode = DiskErrors.isCausedByDiskError(cause) ? ExitCode.TRY_AGAIN : exitCode;
  }

  public int exitCode() {
    return exitCode;
  }
}
