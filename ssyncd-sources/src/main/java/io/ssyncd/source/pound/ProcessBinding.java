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
    // Normally, select the Pound process to which ssyncd wrote the replicated sessions. The
    // exception is a connected process whose restart has already been reported. Select that process
    // even if the write to it failed, so that its restart is not reported a second time.
    boolean alreadyReported = connected != null && connected.equals(reportedAsReplacement);
    bound = written == null || alreadyReported ? connected : written;
  }

  /**
   * Returns whether the given Pound process is the one whose sessions are being replicated, as
   * chosen by {@link #selectProcessToReplicate}. Any other process means that Pound was restarted.
   * In that case, this method remembers the new process and returns false, and the caller must
   * report the restart.
   */
  boolean checkProcessAndRememberRestart(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
