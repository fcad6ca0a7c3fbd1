package io.ssyncd.source.pound;

import java.util.concurrent.TimeUnit;

/**
 * Spaces out the reconnections that other programs cause, because each one starts with a dump and
 * repeated dumps under load have crashed Pound. Not thread-safe.
 */
final class ReconnectLimit {
  private static final long FIRST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long MAX_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(5);
  private static final long BACKOFF_RESET_NANOS = TimeUnit.MINUTES.toNanos(10);

  private long lastNanos;

  /** Zero before the first reconnection. */
  private long pauseNanos;

  /** Returns whether to reconnect now, and if so doubles the pause before the next time. */
  boolean tryAcquire(long nowNanos) {
    long sinceNanos = nowNanos - lastNanos;
    if (pauseNanos == 0 || sinceNanos >= BACKOFF_RESET_NANOS) {
      pauseNanos = FIRST_PAUSE_NANOS;
    } else if (sinceNanos >= pauseNanos) {
      pauseNanos = Math.min(2 * pauseNanos, MAX_PAUSE_NANOS);
    } else {
      return false;
    }
    lastNanos = nowNanos;
    return true;
  }
}
