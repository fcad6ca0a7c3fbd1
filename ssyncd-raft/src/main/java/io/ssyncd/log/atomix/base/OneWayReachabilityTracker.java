package io.ssyncd.log.atomix.base;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the successful probes in one direction between two members. Times are {@link
 * System#nanoTime} values. Not thread-safe.
 */
public final class OneWayReachabilityTracker {
  /**
   * How long one direction of a link counts as working after a successful probe in that direction.
   * It covers one probe interval and a pause of one second.
   */
  static final long RECENT_NANOS = Duration.ofMillis(1750).toNanos();

  /**
   * How long probes must succeed in only one direction before the link is reported as one-way.
   * After a partition heals, one direction may need two connection attempts of one second each to
   * recover. The delay prevents a false report during that time.
   */
  private static final long ONE_WAY_NANOS = Duration.ofMillis(2500).toNanos();

  private boolean hasSucceeded;
  private long lastSuccessNanos;
  private long workingSinceNanos;

  public void recordSuccess(long now) {
    if (!hasRecentSuccessfulProbe(now)) {
      workingSinceNanos = now;
    }
    hasSucceeded = true;
    lastSuccessNanos = now;
  }

  public boolean hasRecentSuccessfulProbe(long now) {
    return hasSucceeded && now - lastSuccessNanos <= RECENT_NANOS;
  }

  /** Returns the time since the last successful probe, or null if no probe has succeeded. */
  public @Nullable Duration timeSinceLastSuccess(long now) {
    return hasSucceeded ? Duration.ofNanos(now - lastSuccessNanos) : null;
  }

  /**
   * Returns whether the link has been one-way for at least {@link #ONE_WAY_NANOS}. During that
   * time, probes must have succeeded in this tracker's direction and failed in the {@code opposite}
   * direction.
   */
  public boolean isLinkOneWay(OneWayReachabilityTracker opposite, long now) {
    return hasRecentSuccessfulProbe(now)
        && lastSuccessNanos - workingSinceNanos >= ONE_WAY_NANOS
        && (!opposite.hasSucceeded
            || lastSuccessNanos - opposite.lastSuccessNanos >= ONE_WAY_NANOS);
  }
}
