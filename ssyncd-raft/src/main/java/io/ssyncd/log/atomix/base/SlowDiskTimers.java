package io.ssyncd.log.atomix.base;

import java.time.Duration;

/**
 * Decides how much longer Raft's timeouts must be, given the measured disk flushes. With healthy
 * disks, no timeout changes. The time after which a follower replaces a silent leader never does.
 *
 * <p>A commit needs two flushes on the leader and on a follower. An election needs three on the
 * candidate, and then three on each voter. The flush time is that of the longest running flush, or
 * of the second-longest in the last 15 s, so a single slow flush counts only while it runs. At most
 * 2 s count per flush, and hung disks are ignored. Above 25 ms, these timeouts are extended:
 *
 * <ul>
 *   <li>A Raft request, and a member's wait for a running election: Six times the longest flush
 *       time of any reachable member.
 *   <li>A candidate's election, a proposal and a leadership transfer: Twelve times that time.
 *   <li>{@code promotion.deadline}, for the track file: The wait for the term's first entry, up to
 *       twelve times that time.
 *   <li>The leader's wait for a quorum's response: Six times the longest flush time of a reachable
 *       follower.
 *   <li>A follower's wait for a heartbeat before it starts an election: None, so a crash is
 *       detected as soon as with healthy disks.
 * </ul>
 *
 * @param ownFlush this member's longest running flush, or its second-longest recent one if that is
 *     longer
 * @param peerFlush the longest such flush that another reachable member reports
 */
public record SlowDiskTimers(Duration ownFlush, Duration peerFlush) {
  /**
   * A flush that is still running after this time means that the disk hangs. Waiting would not
   * help, so such a disk extends no timeout, and a leader with such a disk is replaced.
   */
  public static final Duration HUNG_FLUSH = Duration.ofSeconds(2);

  /** Shorter flushes fit into the configured timeouts. */
  private static final Duration HEALTHY_FLUSH = Duration.ofMillis(25);

  /**
   * The most flushes that one request waits for. An append can wait for a running log sync and then
   * for its own. Each takes two flushes, and two more when it covers a new log segment.
   */
  private static final int FLUSHES_PER_REQUEST = 6;

  /** Returns the time to add to the timeout of one request, whichever member's disk delays it. */
  public Duration allowance() {
    return allowanceFor(ownFlush.compareTo(peerFlush) > 0 ? ownFlush : peerFlush);
  }

  /** Returns how long this member's flushes can block its Raft thread. */
  public Duration ownAllowance() {
    return allowanceFor(ownFlush);
  }

  /** Returns how long another member's flushes can keep it from responding. */
  public Duration peerAllowance() {
    return allowanceFor(peerFlush);
  }

  /**
   * Returns the time to add to the timeout of several consecutive requests, such as an election and
   * its first commit, or a proposal and its retry.
   */
  public Duration operationAllowance() {
    return Duration.ofNanos(2 * allowance().toNanos());
  }

  private static Duration allowanceFor(Duration flush) {
    if (flush.compareTo(HEALTHY_FLUSH) <= 0) {
      return Duration.ZERO;
    }
    return (flush.compareTo(HUNG_FLUSH) < 0 ? flush : HUNG_FLUSH).multipliedBy(FLUSHES_PER_REQUEST);
  }
}
