package io.ssyncd.log.atomix.base;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the successful probes in one direction between two members. Times are {@link
 * System#nanoTime} values. Not thread-safe.
 */
public final class LinkDirectionProbeTracker {
  /**
   * After a successful probe from one member to another, that direction of the network link counts
   * as working for this long.
   */
  private static final long RECENT_NANOS = Duration.ofMillis(1500).toNanos();

  /**
   * How long probes must succeed in only one direction before the link is reported as one-way. The
   * delay avoids false reports after a partition heals, when reconnecting can take two attempts of
   * one second each.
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
   * Returns whether the link has been one-way for at least {@link #ONE_WAY_NANOS}: the probes in
   * this history succeed, and the probes in the {@code opposite} direction fail.
   */
  public boolean isOnlyWorkingDirection(LinkDirectionProbeTracker opposite, long now) {
    return hasRecentSuccessfulProbe(now)
        && lastSuccessNanos - workingSinceNanos >= ONE_WAY_NANOS
        && (!opposite.hasSucceeded
            || lastSuccessNanos - opposite.lastSuccessNanos >= ONE_WAY_NANOS);
  }
}
