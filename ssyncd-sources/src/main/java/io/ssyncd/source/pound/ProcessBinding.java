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
  void selectProcessToReplicate(@Nullable PeerProcess connected, @Nullable PeerProcess written) {
    // Normally, select the Pound process that received the replicated sessions. If the connected
    // process was already reported as a restarted Pound, select that process, even if writing to it
    // failed. This avoids reporting the same restart twice.
    boolean alreadyReported = connected != null && connected.equals(reportedAsReplacement);
    bound = written == null || alreadyReported ? connected : written;
  }

  /**
   * Returns whether the given Pound process is the one that {@link #selectProcessToReplicate}
   * selected for replication. False means that Pound was restarted. This method then remembers the
   * new process, and the caller must report the restart.
   */
  boolean checkProcessAndRememberRestart(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
