package io.ssyncd.source.pound;

import org.jspecify.annotations.Nullable;

/**
 * Detects a restart of Pound, by remembering the Pound process to which ssyncd wrote the replicated
 * sessions. A restarted Pound has lost those sessions, and that loss must not be replicated to the
 * cluster. Not thread-safe.
 */
final class PoundRestartDetector {
  private @Nullable PeerProcess bound;
  private @Nullable PeerProcess reportedAsReplacement;

  /**
   * Remembers which Pound process is expected, so that any other process later counts as a restart.
   * Called when this member starts to replicate Pound's sessions.
   *
   * @param connectedProcess the currently connected Pound process, or null
   * @param lastWrittenProcess the Pound process to which ssyncd last wrote the replicated sessions,
   *     or null
   */
  void setBaselineProcessForRestartDetection(
      @Nullable PeerProcess connectedProcess, @Nullable PeerProcess lastWrittenProcess) {
    // Normally, expect the Pound process to which ssyncd last wrote the replicated sessions. But if
    // a restart was already reported for the connected process, expect that process, even if
    // writing to it failed. This avoids reporting the same restart twice.
    boolean alreadyReported =
        connectedProcess != null && connectedProcess.equals(reportedAsReplacement);
    bound = lastWrittenProcess == null || alreadyReported ? connectedProcess : lastWrittenProcess;
  }

  /**
   * Returns whether the given Pound process is the one whose sessions are being replicated, as
   * chosen by {@link #setBaselineProcessForRestartDetection}. Any other process means that Pound
   * was restarted. In that case, this method remembers the new process and returns false, and the
   * caller must report the restart.
   */
  boolean checkSameProcessOrRecordRestart(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
