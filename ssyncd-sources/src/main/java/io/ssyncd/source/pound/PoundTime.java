package io.ssyncd.source.pound;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.HttpSession;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Converts between Pound's timestamps, which follow this host's wall clock, and {@linkplain
 * HostClock#clusterMillis cluster time}. Sessions are converted when they are read from or written
 * to Pound's socket, so all other code sees only cluster time. Thread-safe.
 */
public final class PoundTime {
  /** The maximum number of past clock offsets to remember. The smallest offset is evicted first. */
  private static final int MAX_PAST_OFFSETS = 8;

  /**
   * The smallest difference between the wall clock and cluster time that is corrected. A session
   * timestamp that is ahead by less than this tolerance does not count as being in the future.
   */
  private static final long TOLERANCE_MS = HostClock.LEAST_JUMP.toMillis();

  private final HostClock clock;
  private final FarmFile farm;

  /**
   * Past offsets of the wall clock from cluster time, in milliseconds. Pound may still hold
   * timestamps that were taken at any of them.
   */
  private final NavigableSet<Long> pastOffsetsMs = new TreeSet<>();

  /**
   * The smallest offset of the wall clock from cluster time since ssyncd last rewrote all sessions
   * to Pound. The current offset minus this value is how far the clock has stepped forward.
   */
  private long lowestOffsetMs;

  PoundTime(HostClock clock, FarmFile farm) {
    this.clock = clock;
    this.farm = farm;
    this.lowestOffsetMs = clock.errorMillis();
    pastOffsetsMs.add(lowestOffsetMs);
  }

  /**
   * Returns the wall clock's current offset from the cluster's time ({@link
   * HostClock#errorMillis}), and remembers the offset for later conversions.
   */
  public synchronized long clockOffsetMs() {
    long error = clock.errorMillis();
    lowestOffsetMs = Math.min(lowestOffsetMs, error);
    if (pastOffsetsMs.add(error) && pastOffsetsMs.size() > MAX_PAST_OFFSETS) {
      pastOffsetsMs.pollFirst();
    }
    return error;
  }

  /**
   * Converts a session's timestamp from Pound's clock to cluster time, normally with the current
   * clock offset. If the result would lie in the future, Pound took the timestamp before the clock
   * stepped back. A remembered earlier offset is then used instead.
   */
  synchronized HttpSession toClusterTime(HttpSession session) {
    long error = clockOffsetMs();
    long leastPossibleError = session.lastAccessMs() - clock.clusterMillis() - TOLERANCE_MS;
    Long earlier = error < leastPossibleError ? pastOffsetsMs.ceiling(leastPossibleError) : null;
    return shiftLastAccess(session, -(earlier == null ? error : earlier));
  }

  /**
   * Caps a session's timestamp at the current time before replication. Pound may hold future
   * timestamps from before this daemon started, and those would win every comparison.
   */
  HttpSession capTimestampAtNow(HttpSession session) {
    long aheadMs = session.lastAccessMs() - clock.clusterMillis() / 1000 * 1000;
    return aheadMs > TOLERANCE_MS ? shiftLastAccess(session, -aheadMs) : session;
  }

  /** Converts a session's timestamp from cluster time to Pound's clock. */
  public HttpSession toPoundTime(HttpSession session) {
    return shiftLastAccess(session, clockOffsetMs());
  }

  /**
   * Returns whether the clock has stepped forward so far that Pound will expire sessions more than
   * a quarter of their TTL early, unless they are rewritten. A smaller step does not justify
   * rewriting a Pound that serves traffic.
   */
  public boolean needsSessionRewriteAfterClockStep() {
    return forwardClockStepRequiringRewriteMs() > 0;
  }

  /**
   * Returns the session with its last-access time moved back by the size of the wall clock's
   * forward step. After such a step, Pound sees its sessions as older by that amount. The time is
   * unchanged if the step is too small for {@link #needsSessionRewriteAfterClockStep}.
   */
  public HttpSession backdateByForwardClockStep(HttpSession session) {
    return shiftLastAccess(session, -forwardClockStepRequiringRewriteMs());
  }

  private long forwardClockStepRequiringRewriteMs() {
    long stepMs = forwardClockStepSinceRewriteMs();
    PoundFarm known = stepMs == 0 ? null : farm.farm();
    return known != null && stepMs > known.shortestTtlMs() / 4 ? stepMs : 0;
  }

  private synchronized long forwardClockStepSinceRewriteMs() {
    long error = clockOffsetMs();
    return error - lowestOffsetMs;
  }

  /**
   * Records that all sessions were rewritten to Pound.
   *
   * @param errorAtStartMs the value of {@link #clockOffsetMs} before the write, so that a clock
   *     step during the write is detected
   */
  public synchronized void markSessionsRewritten(long errorAtStartMs) {
    lowestOffsetMs = errorAtStartMs;
  }

  private static HttpSession shiftLastAccess(HttpSession session, long byMs) {
    return byMs == 0
        ? session
        : new HttpSession(
            session.key(),
            session.backend(),
            session.address(),
            Math.max(0, session.lastAccessMs() + byMs));
  }
}
