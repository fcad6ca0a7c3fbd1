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
    // Normally, select the Pound process to which the sessions were written. Select the connected
    // process instead if the caller has already reported it as a restarted Pound, even if writing
    // to it failed. Otherwise the same restart would be reported twice.
    boolean alreadyReported = connected != null && connected.equals(reportedAsReplacement);
    bound = written == null || alreadyReported ? connected : written;
  }

  /**
   * Returns whether the given Pound process is the one whose sessions may be replicated, as
   * selected by {@link #bind}. A false result means that Pound was restarted; this method remembers
   * the new process, and the caller must report the restart.
   */
  boolean accepts(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
