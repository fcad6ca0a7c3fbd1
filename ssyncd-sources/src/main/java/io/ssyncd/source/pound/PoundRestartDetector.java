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
   * Chooses the baseline Pound process. From now on, seeing any other process means that Pound was
   * restarted. Called when this member starts to replicate Pound's sessions.
   *
   * @param connectedProcess the currently connected Pound process, or null
   * @param lastWrittenProcess the Pound process to which ssyncd last wrote the replicated sessions,
   *     or null
   */
  void chooseExpectedPoundProcess(
      @Nullable PeerProcess connectedProcess, @Nullable PeerProcess lastWrittenProcess) {
    // Normally expect the Pound process to which ssyncd last wrote the replicated sessions. The
    // exception is a new process whose restart was already reported. Expect that process even if
    // writing to it failed, so that the same restart is not reported twice.
    boolean alreadyReported =
        connectedProcess != null && connectedProcess.equals(reportedAsReplacement);
    bound = lastWrittenProcess == null || alreadyReported ? connectedProcess : lastWrittenProcess;
  }

  /**
   * Returns whether the given Pound process is the expected one, as chosen by {@link
   * #chooseExpectedPoundProcess}. A different process means that Pound was restarted. This method
   * then remembers the new process, and the caller must report the restart.
   */
  boolean checkIsExpectedProcess(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
