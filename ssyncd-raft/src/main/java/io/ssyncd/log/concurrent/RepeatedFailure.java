package io.ssyncd.log.concurrent;

import java.time.Duration;

/**
 * Throttles the logging of a recurring failure, so that it cannot flood the log. The first failure
 * is logged, and then at most one per minute with a count. Thread-safe.
 */
public final class RepeatedFailure {
  private static final Duration LOG_INTERVAL = Duration.ofMinutes(1);

  private boolean hasLogged;
  private long lastLoggedNanos;
  private long failuresSinceLogged;

  /** Creates a throttle with no recorded failures. */
  public RepeatedFailure() {}

  /**
   * Records one failure, and decides whether to "say" (log) it.
   *
   * @param nowNanos the current {@link System#nanoTime}
   * @return 0 if the message must be suppressed; otherwise the number of failures since the last
   *     logged one, including this one
   */
  public synchronized long toSay(long nowNanos) {
    failuresSinceLogged++;
    if (hasLogged && nowNanos - lastLoggedNanos < LOG_INTERVAL.toNanos()) {
      return 0;
    }
    hasLogged = true;
    lastLoggedNanos = nowNanos;
    long count = failuresSinceLogged;
    failuresSinceLogged = 0;
    return count;
  }
}
