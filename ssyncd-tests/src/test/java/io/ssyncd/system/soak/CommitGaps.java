package io.ssyncd.system.soak;

import java.time.Duration;

/**
 * Derives the periods without a commit under one leader from the members' statuses. Such a period
 * starts at a commit, or when the term's leader first ingests. It ends at the term's next commit,
 * even if the leader did not respond meanwhile. If the term has no further commit, the period ends
 * when its leader was last seen to ingest. Not thread-safe.
 */
final class CommitGaps {
  private long term;
  private long commitIndex;
  private boolean promoted;
  private long startNanos;
  private long ingestingNanos;

  /** Returns the length of the period that this status ends, or zero. */
  Duration observe(long statusTerm, long statusCommitIndex, boolean ingesting, long nowNanos) {
    Duration ended = Duration.ZERO;
    if (statusTerm > term) {
      ended = current();
      term = statusTerm;
      promoted = false;
    }
    if (statusCommitIndex > commitIndex) {
      commitIndex = statusCommitIndex;
      ended = promoted ? Duration.ofNanos(nowNanos - startNanos) : ended;
      startNanos = nowNanos;
    }
    if (ingesting && statusTerm == term) {
      startNanos = promoted ? startNanos : nowNanos;
      promoted = true;
      ingestingNanos = nowNanos;
    }
    return ended;
  }

  /** Returns the length so far of the period that has not ended. */
  Duration current() {
    return Duration.ofNanos(promoted ? Math.max(0, ingestingNanos - startNanos) : 0);
  }
}
