package io.ssyncd.daemon.control.api;

/**
 * The exit codes of {@code ssyncdctl} and {@code ssyncd}. Codes from 64 upwards follow sysexits.h.
 * Codes below 64 report the cluster's health, or that a search found nothing.
 */
public final class ExitCode {
  /** The command succeeded. For {@code status} and {@code health}, the cluster is healthy. */
  public static final int OK = 0;

  /**
   * No record matches the given key or address. Like grep, {@code find} and {@code history} then
   * exit with 1.
   */
  public static final int NOT_FOUND = 1;

  /**
   * Returned by {@code status} and {@code health} if the cluster has a quorum but is not healthy,
   * and by a {@code drill} that failed.
   */
  public static final int DEGRADED = 1;

  /** Returned by {@code status} and {@code health} if no quorum is reachable. */
  public static final int NO_QUORUM = 2;

  /** Returned by {@code status} and {@code health} if the daemon is not running. */
  public static final int NOT_RUNNING = 3;

  /**
   * Returned by {@code status} and {@code health} if the status request failed, for example by
   * timeout or denied permission.
   */
  public static final int UNKNOWN = 4;

  /** The command line or request is invalid (EX_USAGE). */
  public static final int USAGE = 64;

  /** The request or some records were refused, or a comparison found differences (EX_DATAERR). */
  public static final int REFUSED = 65;

  /** A file cannot be read (EX_NOINPUT). */
  public static final int NO_INPUT = 66;

  /** The daemon is not running (EX_UNAVAILABLE). */
  public static final int ABSENT = 69;

  /** An internal error occurred (EX_SOFTWARE). */
  public static final int INTERNAL = 70;

  /** The output file already exists or cannot be created (EX_CANTCREAT). */
  public static final int CANNOT_CREATE = 73;

  /**
   * A temporary failure occurred, such as no quorum or a conflicting operation in progress
   * (EX_TEMPFAIL).
   */
  public static final int TRY_AGAIN = 75;

  /** The user lacks permission for the control socket, command or file (EX_NOPERM). */
  public static final int NO_PERMISSION = 77;

  /** The configuration is invalid or does not allow the operation (EX_CONFIG). */
  public static final int CONFIGURATION = 78;

  private ExitCode() {}
}
