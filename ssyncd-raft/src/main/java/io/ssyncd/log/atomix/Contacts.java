package io.ssyncd.log.atomix;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The probes that got through in one direction between two members. Times are those of {@link
 * System#nanoTime}. Not thread-safe.
 */
final class Contacts {
  /** A direction counts as working for this long after a probe got through. */
  private static final long CURRENT_NANOS = Duration.ofMillis(1500).toNanos();

  /** After a partition heals, one direction can need two connection attempts of a second each. */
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

  /** Returns the time since the last probe got through, or null if none ever did. */
  @Nullable Duration sinceLast(long now) {
    return any ? Duration.ofNanos(now - last) : null;
  }

  /** Whether this direction has kept working for a while in which the opposite one has not. */
  boolean worksWithout(Contacts opposite, long now) {
    return isCurrent(now)
        && last - unbrokenSince >= ONE_WAY_NANOS
        && (!opposite.any || last - opposite.last >= ONE_WAY_NANOS);
  }
}
