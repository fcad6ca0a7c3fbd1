package io.ssyncd.ctl.view;

/** How much detail the text of {@code status} contains. */
public enum Verbosity {
  NORMAL,
  /** Adds Raft positions, internal states and write counts. */
  VERBOSE
}
