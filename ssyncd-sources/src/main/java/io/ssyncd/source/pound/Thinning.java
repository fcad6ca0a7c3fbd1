package io.ssyncd.source.pound;

import java.time.Duration;

/**
 * Throttles the replication of a session's last-access time to one update per interval. Without
 * throttling, 100,000 busy sessions would cause 100,000 changes per second.
 *
 * <p>The interval is a fraction of the service's TTL, which is precise enough for stickiness. It is
 * raised to {@code least}, but not beyond half of the TTL or one second, whichever is longer. With
 * a longer interval, the replicated time could become so old that a new leader would expire a busy
 * session.
 *
 * @param least the minimum interval between replicated updates of a session
 * @param fraction the divisor of the TTL that gives the interval, such as 20 for one twentieth; at
 *     least 2
 * @param unknownTtl the interval for a service whose TTL is unknown
 */
public record Thinning(Duration least, int fraction, Duration unknownTtl) {
  /**
   * The default throttling. A session's last-access time is replicated at most once per twentieth
   * of its TTL, and at most once per second. If the TTL is unknown, the interval is 5 s.
   */
  public static final Thinning DEFAULT =
      new Thinning(Duration.ofSeconds(1), 20, Duration.ofSeconds(5));

  /**
   * Pound's timestamps have one-second resolution, and Pound reports a session at most once per
   * second.
   */
  private static final long POUND_TICK_MS = 1_000;

  public Thinning {
    if (least.isNegative() || unknownTtl.isNegative()) {
      throw new IllegalArgumentException(
          "thinning intervals (the minimum time between replicated refreshes of a session) must not"
              + " be negative");
    }
    if (fraction < 2) {
      throw new IllegalArgumentException("thinning.fraction must be at least 2, not " + fraction);
    }
  }

  /**
   * Returns the minimum time in milliseconds between replicated updates of a session.
   *
   * @param ttlMs the service's TTL in milliseconds, or 0 or less if it is unknown
   */
  public long intervalMs(long ttlMs) {
    if (ttlMs <= 0) {
      return Math.max(least.toMillis(), unknownTtl.toMillis());
    }
    long maxIntervalMs = Math.max(POUND_TICK_MS, ttlMs / 2);
    return Math.min(maxIntervalMs, Math.max(least.toMillis(), ttlMs / fraction));
  }
}
