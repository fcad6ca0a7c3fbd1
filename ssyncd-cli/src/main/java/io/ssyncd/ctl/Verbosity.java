package io.ssyncd.ctl;

/** How much detail the text of {@code status} contains. */
enum Verbosity {
  NORMAL,
  /** Adds Raft positions, internal states and write counts. */
  VERBOSE
}
