package io.ssyncd.source.pound;

import org.jspecify.annotations.Nullable;

/**
 * Tracks the Pound process whose sessions may be ingested, which is the process that received the
 * replicated sessions. A restarted Pound lacks those sessions. Not thread-safe.
 */
final class ProcessBinding {
  private @Nullable PeerProcess bound;
  private @Nullable PeerProcess reportedAsReplacement;

  /**
   * Selects the Pound process when ingest starts.
   *
   * @param connected the currently connected process, or null
   * @param written the process to which sessions were last written, or null
   */
  void bind(@Nullable PeerProcess connected, @Nullable PeerProcess written) {
    // Accept a restarted Pound that was already reported but could not be written to, so that the
    // restart is not reported twice.
    boolean alreadyReported = connected != null && connected.equals(reportedAsReplacement);
    bound = written == null || alreadyReported ? connected : written;
  }

  /**
   * Returns whether the process is the bound one. If not, records that the caller is now reporting
   * it as a restarted Pound.
   */
  boolean accepts(PeerProcess process) {
    if (process.equals(bound)) {
      return true;
    }
    reportedAsReplacement = process;
    return false;
  }
}
