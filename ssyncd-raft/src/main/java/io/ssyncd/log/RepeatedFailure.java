package io.ssyncd.log;

import java.time.Duration;

/**
 * Throttles the logging of a recurring failure, so that it cannot flood the log. The first failure
 * is logged, and then at most one per minute with a count. Thread-safe.
 *
 * <p>This type is internal. It stays public for compatibility, and new programs should not use it.
 */
public final class RepeatedFailure {
  private static final Duration EVERY = Duration.ofMinutes(1);

  private boolean said;
  private long saidNanos;
  private long since;

  /** Creates a throttle with no recorded failures. */
  public RepeatedFailure() {}

  /**
   * Records a failure and decides whether to log it.
   *
   * @param nowNanos the current {@link System#nanoTime}
   * @return 0 if the message must be suppressed; otherwise the number of failures since the last
   *     logged one, including this one
   */
  public synchronized long toSay(long nowNanos) {
    since++;
    if (said && nowNanos - saidNanos < EVERY.toNanos()) {
      return 0;
    }
    said = true;
    saidNanos = nowNanos;
    long count = since;
    since = 0;
    return count;
  }
}
