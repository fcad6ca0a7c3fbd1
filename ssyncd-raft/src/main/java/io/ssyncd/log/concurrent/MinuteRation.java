package io.ssyncd.log.concurrent;

import java.time.Duration;
import java.util.OptionalLong;

/**
 * A rate limiter that rations log messages to a fixed number per minute, and counts the suppressed
 * ones. It is meant for messages that remote peers can trigger. For a message that is always the
 * same, use {@link RepeatedFailure}. Thread-safe.
 */
public final class MinuteRation {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final int maxPerMinute;
  private boolean windowStarted;
  private long windowStartNanos;
  private int loggedCount;
  private long suppressedCount;

  /**
   * Creates a rate limiter for log messages.
   *
   * @param maxPerMinute the maximum number of messages per minute
   */
  public MinuteRation(int maxPerMinute) {
    this.maxPerMinute = maxPerMinute;
  }

  /**
   * Records one event, and decides whether to "say" (log) its message.
   *
   * @param nowNanos the current {@link System#nanoTime}
   * @return empty if the message must be suppressed; otherwise the number of messages suppressed
   *     since the last logged one
   */
  public synchronized OptionalLong toSay(long nowNanos) {
    if (!windowStarted || nowNanos - windowStartNanos >= MINUTE.toNanos()) {
      windowStarted = true;
      windowStartNanos = nowNanos;
      loggedCount = 0;
    }
    if (loggedCount >= maxPerMinute) {
      suppressedCount++;
      return OptionalLong.empty();
    }
    loggedCount++;
    long before = suppressedCount;
    suppressedCount = 0;
    return OptionalLong.of(before);
  }
}
