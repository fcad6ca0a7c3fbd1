package io.ssyncd.log.concurrent;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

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

  /** Restarts the period, for a condition that counts from the last time it was absent. */
  public void restart(long nowNanos) {
    running = true;
    sinceNanos = nowNanos;
  }

  /** Ends the period early, for a condition that is too severe to tolerate. */
  public void expire(long nowNanos) {
    restart(nowNanos - periodNanos);
  }

  /** Returns whether the condition held at the last update, and began at least a period ago. */
  public boolean hasExpired(long nowNanos) {
    return running && nowNanos - sinceNanos >= periodNanos;
  }

  /** Returns whether the period has begun and has not expired yet. */
  public boolean isTolerating(long nowNanos) {
    return running && !hasExpired(nowNanos);
  }

  /** Records that the condition has ended. */
  public void reset() {
    running = false;
  }

  /** One grace period for each key, such as a backend or a member. Not thread-safe. */
  public static final class PerKey<K> {
    private final Duration period;
    private final Map<K, GracePeriod> periods = new HashMap<>();

    public PerKey(Duration period) {
      this.period = period;
    }

    /** Takes the keys whose condition holds now, and removes those that are still tolerated. */
    public void retainExpired(Set<K> holding, long nowNanos) {
      periods.keySet().retainAll(holding);
      holding.removeIf(
          key ->
              !periods
                  .computeIfAbsent(key, unused -> new GracePeriod(period))
                  .update(/* holds= */ true, nowNanos));
    }
  }
}
