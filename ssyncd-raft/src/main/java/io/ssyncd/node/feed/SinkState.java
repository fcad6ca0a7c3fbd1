package io.ssyncd.node.feed;

/**
 * The state of the writes to a proxy or to kernel tables. The names are part of the output of
 * {@code status -o json}.
 */
public enum SinkState {
  /**
   * Nothing has been written since the daemon started, or the last write was cancelled, or its
   * result is obsolete.
   */
  IDLE,
  /**
   * This member is a new leader and is restoring the replicated records to the proxy or the kernel.
   */
  WRITING,
  /** All records were written and verified by reading them back. */
  VERIFIED,
  /** The write completed, but some records were refused or differed when read back. */
  PARTIAL,
  /** The last write failed, so the sink's contents are unknown. */
  FAILED
}
