package io.ssyncd.node.feed;

import java.time.Duration;

/**
 * Limits how often the leader writes forwarded sessions to its Pound while clients keep that Pound
 * busy. Each write makes Pound send its whole session table, and doing that repeatedly under load
 * has crashed Pound.
 *
 * <p>The limit applies only while the VIP's location is unknown. A standby normally forwards
 * sessions only while it holds the VIP. Without that information, it also forwards the steady
 * stream of sessions that health checks create.
 *
 * <p>Not thread-safe.
 */
final class ForwardedSessionWriteThrottle {
  /**
   * The length of the time window in which the leader may write sessions from standbys to its busy
   * Pound. At most one window opens per {@link #PERIOD}. One window is enough for all sessions that
   * standbys create during a handover.
   */
  static final Duration WINDOW = Duration.ofSeconds(10);

  /**
   * The minimum time between the starts of two windows in which forwarded sessions may be written
   * to a busy Pound; see {@link #WINDOW}.
   */
  static final Duration PERIOD = Duration.ofMinutes(10);

  /**
   * Pound counts as busy when clients cause at least this many session changes per second. Only
   * writes to a busy Pound are throttled.
   */
  private static final int BUSY_EVENTS_PER_SECOND = 10;

  private static final Duration MIN_SAMPLE = Duration.ofSeconds(1);

  private long sampledNanos;
  private long sampledEvents;
  private boolean busy;
  private long windowNanos;

  ForwardedSessionWriteThrottle(long events, long nowNanos) {
    this.sampledEvents = events;
    this.sampledNanos = nowNanos;
    this.windowNanos = nowNanos - PERIOD.toNanos();
  }

  /**
   * Returns whether forwarded sessions may be written to Pound now.
   *
   * @param clientEventCount the total number of session changes that clients have caused in this
   *     Pound
   */
  boolean mayWriteNow(long clientEventCount, long nowNanos) {
    Duration sample = Duration.ofNanos(nowNanos - sampledNanos);
    if (sample.compareTo(MIN_SAMPLE) >= 0) {
      busy = clientEventCount - sampledEvents >= BUSY_EVENTS_PER_SECOND * sample.toSeconds();
      sampledEvents = clientEventCount;
      sampledNanos = nowNanos;
    }
    if (busy && nowNanos - windowNanos >= PERIOD.toNanos()) {
      windowNanos = nowNanos;
    }
    return !busy || nowNanos - windowNanos < WINDOW.toNanos();
  }
}
