package io.ssyncd.node.feed;

import java.time.Duration;

/**
 * Limits how often the leader writes sessions forwarded by standbys to its busy Pound while the
 * VIP's location is unknown. In that situation, standbys cannot tell health checks from clients,
 * and forward sessions continuously. Each write makes Pound dump all its sessions, and repeated
 * dumps under load have crashed Pound. Not thread-safe.
 */
final class MergeThrottle {
  /**
   * The length of one write window, during which forwarded sessions may be written to a busy Pound.
   * The window is long enough for all sessions that are forwarded during a handover.
   */
  static final Duration WINDOW = Duration.ofSeconds(10);

  /**
   * The shortest time between the starts of two windows in which forwarded sessions may be written
   * to a busy Pound.
   */
  static final Duration PERIOD = Duration.ofMinutes(10);

  /**
   * The rate of client events per second from which a proxy counts as busy. Only writes to a busy
   * proxy are throttled.
   */
  private static final int BUSY_EVENTS_PER_SECOND = 10;

  private static final Duration MIN_SAMPLE = Duration.ofSeconds(1);

  private long sampledNanos;
  private long sampledEvents;
  private boolean busy;
  private long windowNanos;

  MergeThrottle(long events, long nowNanos) {
    this.sampledEvents = events;
    this.sampledNanos = nowNanos;
    this.windowNanos = nowNanos - PERIOD.toNanos();
  }

  /**
   * Returns whether a write may start now.
   *
   * @param events the proxy's total number of client events
   */
  boolean allowsWrite(long events, long nowNanos) {
    Duration sample = Duration.ofNanos(nowNanos - sampledNanos);
    if (sample.compareTo(MIN_SAMPLE) >= 0) {
      busy = events - sampledEvents >= BUSY_EVENTS_PER_SECOND * sample.toSeconds();
      sampledEvents = events;
      sampledNanos = nowNanos;
    }
    if (busy && nowNanos - windowNanos >= PERIOD.toNanos()) {
      windowNanos = nowNanos;
    }
    return !busy || nowNanos - windowNanos < WINDOW.toNanos();
  }
}
