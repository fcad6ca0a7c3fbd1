package io.ssyncd.source.pound;

import io.ssyncd.node.HostClock;
import io.ssyncd.session.HttpSession;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Translates between Pound's timestamps, which follow this host's wall clock, and {@linkplain
 * HostClock#clusterMillis cluster time}. Sessions are translated where they cross the socket, so
 * all other code sees cluster time only. Thread-safe.
 */
public final class PoundTime {
  /** How many earlier clock errors are remembered; the smallest is forgotten first. */
  private static final int MAX_EARLIER_ERRORS = 8;

  /** Clocks that differ by less are not corrected, so such a timestamp is not in the future. */
  private static final long TOLERANCE_MS = HostClock.LEAST_JUMP.toMillis();

  private final HostClock clock;
  private final FarmFile farm;

  /** The clock errors under which Pound may have stamped sessions that it still holds. */
  private final NavigableSet<Long> errors = new TreeSet<>();

  /** The smallest clock error since Pound's sessions were last rewritten. */
  private long lowestErrorMs;

  PoundTime(HostClock clock, FarmFile farm) {
    this.clock = clock;
    this.farm = farm;
    this.lowestErrorMs = clock.errorMillis();
    errors.add(lowestErrorMs);
  }

  /** The current {@link HostClock#errorMillis}. */
  public synchronized long errorMs() {
    long error = clock.errorMillis();
    lowestErrorMs = Math.min(lowestErrorMs, error);
    if (errors.add(error) && errors.size() > MAX_EARLIER_ERRORS) {
      errors.pollFirst();
    }
    return error;
  }

  /**
   * A session that Pound reported, in cluster time. A timestamp that would lie in the future was
   * taken before the clock stepped back, and is translated with the error of that period.
   */
  synchronized HttpSession toCluster(HttpSession session) {
    long error = errorMs();
    long leastPossibleError = session.lastAccessMs() - clock.clusterMillis() - TOLERANCE_MS;
    Long earlier = error < leastPossibleError ? errors.ceiling(leastPossibleError) : null;
    return shifted(session, -(earlier == null ? error : earlier));
  }

  /**
   * Limits the timestamp of a session that is to be replicated to the present. Pound may hold later
   * ones from before this daemon started, and they would win every comparison.
   */
  HttpSession notInFuture(HttpSession session) {
    long aheadMs = session.lastAccessMs() - clock.clusterMillis() / 1000 * 1000;
    return aheadMs > TOLERANCE_MS ? shifted(session, -aheadMs) : session;
  }

  /** Converts a session's timestamp from cluster time to Pound's clock. */
  public HttpSession toPound(HttpSession session) {
    return shifted(session, errorMs());
  }

  /**
   * Whether the clock has stepped forward so far that Pound will expire sessions more than a
   * quarter of their TTL early, unless they are rewritten. A smaller step does not justify
   * rewriting a Pound that serves traffic.
   */
  public boolean needsRewrite() {
    return agedByMs() > 0;
  }

  /** Backdates a session to the age that Pound may assume for it while {@link #needsRewrite}. */
  public HttpSession withPoundAge(HttpSession session) {
    return shifted(session, -agedByMs());
  }

  private long agedByMs() {
    long stepMs = stepMs();
    PoundFarm known = stepMs == 0 ? null : farm.farm();
    return known != null && stepMs > known.shortestTtlMs() / 4 ? stepMs : 0;
  }

  private synchronized long stepMs() {
    long error = errorMs();
    return error - lowestErrorMs;
  }

  /**
   * All sessions were rewritten.
   *
   * @param errorAtStartMs {@link #errorMs} before the write, so that a step during it is noticed
   */
  public synchronized void rewritten(long errorAtStartMs) {
    lowestErrorMs = errorAtStartMs;
  }

  private static HttpSession shifted(HttpSession session, long byMs) {
    return byMs == 0
        ? session
        : new HttpSession(
            session.key(),
            session.backend(),
            session.address(),
            Math.max(0, session.lastAccessMs() + byMs));
  }
}
