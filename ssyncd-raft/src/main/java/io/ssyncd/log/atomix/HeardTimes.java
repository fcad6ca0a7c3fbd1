package io.ssyncd.log.atomix;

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
final class HeardTimes {
  private final Map<String, Long> heard = new ConcurrentHashMap<>();
  private final LongSupplier nanoTime;
  private long term;
  private long commitIndex;
  private boolean commits;
  private long committedAt;

  HeardTimes() {
    this(System::nanoTime);
  }

  /** Creates a tracker with an injectable clock for tests. */
  HeardTimes(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  void hear(String member) {
    heard.put(member, nanoTime.getAsLong());
  }

  boolean within(String member, Duration time) {
    Long at = heard.get(member);
    return at != null && nanoTime.getAsLong() - at <= time.toNanos();
  }

  /**
   * Returns whether this member had contact with a majority of the voters within the given time.
   * This member itself always counts.
   */
  boolean majorityWithin(List<String> voters, String self, Duration time) {
    long heardOf =
        voters.stream().filter(voter -> voter.equals(self) || within(voter, time)).count();
    return heardOf > voters.size() / 2;
  }

  /**
   * Records the commit index reported by the leader of a term.
   *
   * @param ofTerm whether an entry of that term is known to be committed; a reconnected member can
   *     then report a quorum without waiting for the next commit
   */
  synchronized void committed(long itsTerm, long index, boolean ofTerm) {
    boolean first = itsTerm > term;
    if (!first && (itsTerm < term || index <= commitIndex)) {
      return;
    }
    term = itsTerm;
    commitIndex = index;
    commits = !first || ofTerm;
    committedAt = nanoTime.getAsLong();
  }

  /**
   * Records this leader's own commit index. The first index of a term may stem from an earlier
   * term, so it does not count as a commit in this one.
   */
  void leaderCommitted(long leaderTerm, long index) {
    committed(leaderTerm, index, /* ofTerm= */ false);
  }

  /**
   * Returns whether the leader of the given term committed an entry within the given time.
   * Heartbeat responses alone do not prove such progress. An idle cluster still commits the
   * keep-alive entries of the Raft client sessions.
   */
  synchronized boolean committedWithin(long itsTerm, Duration time) {
    return commits && itsTerm == term && nanoTime.getAsLong() - committedAt <= time.toNanos();
  }
}
