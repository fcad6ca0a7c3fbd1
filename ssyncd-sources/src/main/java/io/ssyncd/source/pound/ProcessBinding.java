package io.ssyncd.source.pound;

import org.jspecify.annotations.Nullable;

/**
 * Tracks the Pound process whose sessions may be replicated, which is the process to which ssyncd
 * wrote the replicated sessions. A restarted Pound lacks those sessions. Not thread-safe.
 */
final class ProcessBinding {
  private @Nullable PeerProcess bound;
  private @Nullable PeerProcess reportedAsReplacement;

  /**
   * Selects the Pound process when this member starts to replicate its sessions.
   *
   * @param connected the currently connected process, or null
   * @param written the process to which sessions were last written, or null
   */
  void bind(@Nullable PeerProcess connected, @Nullable PeerProcess written) {
    // Accept the connected Pound if its restart was already reported, even though writing the
    // sessions to it failed. Otherwise the same restart would be reported twice.
    boolean alreadyReported = connected != null && connected.equals(reportedAsReplacement);
    bound = written == null || alreadyReported ? connected : written;
  }

  /**
   * Returns whether the process is the one that {@link #bind} selected. Any other process is
   * remembered as a restarted Pound, which the caller must report.
   */
  boolean accepts(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
