package io.ssyncd.ctl.view;

/** How much detail the text of {@code status} contains. */
public enum Verbosity {
  NORMAL,
  /** Also shows Raft log indexes, internal states and write counts in the status output. */
  VERBOSE
}
