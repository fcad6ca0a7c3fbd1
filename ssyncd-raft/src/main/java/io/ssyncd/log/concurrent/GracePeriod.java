package io.ssyncd.log.concurrent;

import java.time.Duration;

/**
 * Tolerates a condition until it has lasted for a period without interruption. Times are monotonic
 * and in nanoseconds. Not thread-safe.
 */
public final class GracePeriod {
  private final long periodNanos;
  private boolean running;
  private long sinceNanos;

  public GracePeriod(Duration period) {
    this.periodNanos = period.toNanos();
  }

  /** Records whether the condition holds now, and returns whether it has outlasted the period. */
  public boolean update(boolean holds, long nowNanos) {
    if (holds && !running) {
      sinceNanos = nowNanos;
    }
    running = holds;
    return hasExpired(nowNanos);
  }

  /** Returns whether the condition held at the last update, and began at least a period ago. */
  public boolean hasExpired(long nowNanos) {
    return running && nowNanos - sinceNanos >= periodNanos;
  }

  /** Returns whether the condition held at the last update. */
  public boolean isRunning() {
    return running;
  }

  /** Records that the condition has ended. */
  public void reset() {
    running = false;
  }
}
