package io.ssyncd.log.atomix;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * When each member was last heard in a leader's traffic: what it answered, in the term in which it
 * was asked, and what it sent as leader; and when anything was committed last. By the monotonic
 * clock. Thread-safe.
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

  /** With a clock that a test moves. */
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

  /** Whether a majority of the voters was heard within a time, a member itself always. */
  boolean majorityWithin(List<String> voters, String self, Duration time) {
    long heardOf =
        voters.stream().filter(voter -> voter.equals(self) || within(voter, time)).count();
    return heardOf > voters.size() / 2;
  }

  /**
   * The leader of a term says that all up to an index is committed.
   *
   * @param ofTerm whether that is known to hold an entry of the term: a member that was away need
   *     not wait for the next one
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
   * Whether the leader of a term committed anything within a time. That members answer it does not
   * say so. Where nobody proposes anything the members' sessions are kept alive through the log.
   */
  synchronized boolean committedWithin(long itsTerm, Duration time) {
    return commits && itsTerm == term && nanoTime.getAsLong() - committedAt <= time.toNanos();
  }
}
