package io.ssyncd.node.warning;

import java.util.Locale;

/** How a warning affects the exit code of {@code status} and {@code health}. */
public enum Severity {
  /**
   * The warning is informational. It does not affect replication or the exit code of {@code
   * ssyncdctl status}.
   */
  NOTICE,
  /** The warning makes {@code ssyncdctl status} exit with at least 1. */
  DEGRADED,
  /**
   * The warning means that this member replicates nothing. {@code ssyncdctl status} exits with at
   * least 1, and with 2 if there is no quorum.
   */
  CRITICAL;

  /** Returns the name in JSON and metrics. */
  public String lowerCaseName() {
    return name().toLowerCase(Locale.ROOT);
  }

  public boolean makesMemberUnhealthy() {
    return this != NOTICE;
  }
}
