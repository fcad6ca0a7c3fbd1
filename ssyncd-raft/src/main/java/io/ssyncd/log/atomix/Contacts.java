package io.ssyncd.log.atomix;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the successful probes in one direction between two members. Times are {@link
 * System#nanoTime} values. Not thread-safe.
 */
final class Contacts {
  /** One direction of a link counts as working for this long after a successful probe. */
  private static final long CURRENT_NANOS = Duration.ofMillis(1500).toNanos();

  /**
   * How long only one direction must work before the link is reported as one-way. After a partition
   * heals, a direction can need two connection attempts of a second each.
   */
  private static final long ONE_WAY_NANOS = Duration.ofMillis(2500).toNanos();

  private boolean any;
  private long last;
  private long unbrokenSince;

  void add(long now) {
    if (!isCurrent(now)) {
      unbrokenSince = now;
    }
    any = true;
    last = now;
  }

  boolean isCurrent(long now) {
    return any && now - last <= CURRENT_NANOS;
  }

  /** Returns the time since the last successful probe, or null if no probe has succeeded. */
  @Nullable Duration sinceLast(long now) {
    return any ? Duration.ofNanos(now - last) : null;
  }

  /**
   * Returns whether probes have succeeded in this direction, but not in the opposite one, for at
   * least {@link #ONE_WAY_NANOS}.
   */
  boolean worksWithout(Contacts opposite, long now) {
    return isCurrent(now)
        && last - unbrokenSince >= ONE_WAY_NANOS
        && (!opposite.any || last - opposite.last >= ONE_WAY_NANOS);
  }
}
