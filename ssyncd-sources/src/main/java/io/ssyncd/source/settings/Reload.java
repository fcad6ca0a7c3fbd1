package io.ssyncd.source.settings;

/** Names the part of the daemon that applies a changed setting on {@code ssyncdctl reload}. */
public enum Reload {
  /** A change needs a restart. */
  NONE,
  HOOKS,
  CONTROL_SOCKET,
  METRICS,
  REPLICATION,
  /** Applies only to a file set that was configured when the daemon started. */
  FILE_SET
}
