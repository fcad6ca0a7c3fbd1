package io.ssyncd.log.atomix.base;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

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

  public boolean hadContactWithin(String member, Duration window) {
    Long at = lastContactNanos.get(member);
    return at != null && nanoTime.getAsLong() - at <= window.toNanos();
  }

  /**
   * Returns whether this member had contact with a majority of the voters within the given time.
   * This member itself always counts.
   */
  public boolean hadQuorumContactWithin(List<String> voters, String self, Duration window) {
    long contactedVoters =
        voters.stream()
            .filter(voter -> voter.equals(self) || hadContactWithin(voter, window))
            .count();
    return contactedVoters > voters.size() / 2;
  }

  /**
   * Records the commit index that the leader of a term has reported. A higher index counts as a new
   * commit, which shows that the leader has a quorum.
   *
   * <p>The first index reported in a term proves nothing by itself, because the leader may have
   * inherited it from an earlier term. It counts as a new commit only if {@code
   * leaderCommittedInOwnTerm} is true. With that flag, a member that has just reconnected can
   * report a quorum without waiting for the next commit.
   *
   * @param leaderCommittedInOwnTerm whether the leader is known to have committed an entry in its
   *     own term
   */
  public synchronized void recordLeaderCommitIndex(
      long leaderTerm, long index, boolean leaderCommittedInOwnTerm) {
    boolean isNewTerm = leaderTerm > term;
    if (!isNewTerm && (leaderTerm < term || index <= commitIndex)) {
      return;
    }
    term = leaderTerm;
    commitIndex = index;
    hasCommittedInTerm = !isNewTerm || leaderCommittedInOwnTerm;
    lastCommitNanos = nanoTime.getAsLong();
  }

  /**
   * Records this member's commit index while it is the leader. The first value in a term does not
   * count as commit progress, because a new leader inherits that index from an earlier term. Only a
   * later increase counts.
   */
  public void recordLocalCommitIndexAsLeader(long leaderTerm, long index) {
    recordLeaderCommitIndex(leaderTerm, index, /* leaderCommittedInOwnTerm= */ false);
  }

  /**
   * Returns whether the leader of the given term committed an entry within the given time.
   * Heartbeats alone do not prove that a leader can commit. This check also works in an idle
   * cluster, because Raft client sessions regularly commit keep-alive entries.
   */
  public synchronized boolean hasLeaderCommittedEntryWithin(long leaderTerm, Duration window) {
    return hasCommittedInTerm
        && leaderTerm == term
        && nanoTime.getAsLong() - lastCommitNanos <= window.toNanos();
  }
}
