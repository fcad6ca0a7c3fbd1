package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Backoff;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Rate-limits the reconnections that are needed after another program connects to Pound's session
 * socket. Each reconnection starts with a session dump, and repeated dumps under load have crashed
 * Pound. Not thread-safe.
 */
final class PoundReconnectRateLimiter {
  private static final Duration FIRST_PAUSE = Duration.ofSeconds(2);
  private static final Duration MAX_PAUSE = Duration.ofMinutes(5);
  private static final long BACKOFF_RESET_NANOS = TimeUnit.MINUTES.toNanos(10);

  private final Backoff backoff = new Backoff(FIRST_PAUSE, MAX_PAUSE);
  private long lastNanos;

  /**
   * How long after the last reconnection the next one is allowed. Zero before the first
   * reconnection.
   */
  private long pauseNanos;

  /**
   * Returns whether a reconnection is allowed now. Each allowed reconnection doubles the minimum
   * delay before the next one. The delay is reset after a long period without reconnections.
   */
  boolean tryAcquireReconnectPermit(long nowNanos) {
    long sinceNanos = nowNanos - lastNanos;
    if (pauseNanos == 0 || sinceNanos >= BACKOFF_RESET_NANOS) {
      backoff.reset();
    } else if (sinceNanos < pauseNanos) {
      return false;
    }
    pauseNanos = backoff.nextDelay().toNanos();
    lastNanos = nowNanos;
    return true;
  }
}
