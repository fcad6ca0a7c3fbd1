package io.ssyncd.log.atomix.base;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the monotonic time of the last Raft contact with each member, and of the last commit. A
 * contact is a request from the leader, or a follower's response in the same term as the request.
 * Thread-safe.
 */
public final class LastContactTracker {
  private final Map<String, Long> lastContactNanos = new ConcurrentHashMap<>();
  private final LongSupplier nanoTime;
  private long term;
  private long commitIndex;
  private boolean hasCommittedInTerm;
  private long lastCommitNanos;

  public LastContactTracker() {
    this(System::nanoTime);
  }

  /** Creates a tracker with an injectable clock for tests. */
  public LastContactTracker(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  public void recordContact(String member) {
    lastContactNanos.put(member, nanoTime.getAsLong());
  }

  /** Returns the time since the last contact with a member, or null if there was none. */
  public @Nullable Duration timeSinceContact(String member) {
    Long at = lastContactNanos.get(member);
    return at == null ? null : Duration.ofNanos(nanoTime.getAsLong() - at);
  }

  public boolean hadContactWithin(String member, Duration window) {
    Long at = lastContactNanos.get(member);
    return at != null && nanoTime.getAsLong() - at <= window.toNanos();
  }

  /**
   * Returns whether this member had contact with a majority of the voters within the given time.
   * This member itself always counts.
   */
  public boolean hadQuorumContactWithin(List<String> voters, String self, Duration window) {
    int contactedVoters = 0;
    for (String voter : voters) {
      if (voter.equals(self) || hadContactWithin(voter, window)) {
        contactedVoters++;
      }
    }
    return contactedVoters > voters.size() / 2;
  }

  /**
   * Records the commit index of a term's leader, which may be this member. A leader makes progress
   * if its commit index grows, or if it has nothing left to commit. The first index of a term does
   * not count as growth, because the leader may have inherited it from an earlier term.
   *
   * @param nothingPending whether the leader has committed an entry in its own term, and all
   *     entries that it has replicated so far are committed
   */
  public synchronized void recordLeaderCommitIndex(
      long leaderTerm, long index, boolean nothingPending) {
    boolean isNewTerm = leaderTerm > term;
    if (!isNewTerm && (leaderTerm < term || (index <= commitIndex && !nothingPending))) {
      return;
    }
    term = leaderTerm;
    commitIndex = isNewTerm ? index : Math.max(commitIndex, index);
    hasCommittedInTerm = !isNewTerm || nothingPending;
    lastCommitNanos = nanoTime.getAsLong();
  }

  /**
   * Returns whether, within the given time, the leader of a term committed an entry or had none
   * pending. The result is false for a leader that sends heartbeats but cannot commit.
   */
  public synchronized boolean hadCommitProgressWithin(long leaderTerm, Duration window) {
    return hasCommittedInTerm
        && leaderTerm == term
        && nanoTime.getAsLong() - lastCommitNanos <= window.toNanos();
  }
}
