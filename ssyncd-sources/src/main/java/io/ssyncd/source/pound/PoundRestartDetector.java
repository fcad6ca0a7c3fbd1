package io.ssyncd.source.pound;

import org.jspecify.annotations.Nullable;

/**
 * Tracks the Pound process whose sessions may be replicated, which is the process to which ssyncd
 * wrote the replicated sessions. A restarted Pound lacks those sessions. Not thread-safe.
 */
final class PoundRestartDetector {
  private @Nullable PeerProcess bound;
  private @Nullable PeerProcess reportedAsReplacement;

  /**
   * Selects the Pound process when this member starts to replicate its sessions.
   *
   * @param connectedProcess the currently connected process, or null
   * @param lastWrittenProcess the process to which sessions were last written, or null
   */
  void selectProcessToReplicate(
      @Nullable PeerProcess connectedProcess, @Nullable PeerProcess lastWrittenProcess) {
    // Normally, select the Pound process to which ssyncd wrote the replicated sessions. The
    // exception is a connected process whose restart has already been reported. Select that process
    // even if the write to it failed, so that its restart is not reported a second time.
    boolean alreadyReported =
        connectedProcess != null && connectedProcess.equals(reportedAsReplacement);
    bound = lastWrittenProcess == null || alreadyReported ? connectedProcess : lastWrittenProcess;
  }

  /**
   * Returns whether the given Pound process is the one whose sessions are being replicated, as
   * chosen by {@link #selectProcessToReplicate}. Any other process means that Pound was restarted.
   * In that case, this method remembers the new process and returns false, and the caller must
   * report the restart.
   */
  boolean isSameProcessElseRecordRestart(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
