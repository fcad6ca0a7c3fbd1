package io.ssyncd.source.pound;

import java.time.Duration;

/**
 * Settings that thin out (throttle) the updates of a session's last-access time, so that only one
 * update per interval is replicated. Without throttling, 100,000 busy sessions would cause 100,000
 * changes per second.
 *
 * <p>The interval is the service's TTL divided by {@code fraction}, which is precise enough for
 * stickiness. If that is shorter than {@code least}, the interval is {@code least}.
 *
 * <p>Finally, the interval is capped at half of the TTL, or at one second for a TTL below 2 s.
 * Without this cap, the replicated last-access time could become so old that a new leader would
 * expire a busy session.
 *
 * @param least the minimum interval between replicated updates of a session
 * @param fraction the divisor of the TTL, such as 20 for one twentieth; at least 2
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
   * The resolution of Pound's timestamps. Pound also reports a session at most once in this time.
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
