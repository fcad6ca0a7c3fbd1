package io.ssyncd.log.concurrent;

import java.time.Duration;

/**
 * Computes retry delays that double up to a maximum. The caller does the waiting, and adds jitter
 * if it needs any.
 *
 * <p>Not thread-safe: confine an instance to one thread, or guard it with its owner's lock.
 */
public final class Backoff {
  private final Duration initial;
  private final Duration max;
  private final Duration increment;
  private Duration current;

  /**
   * Creates a backoff whose delay doubles at each increase.
   *
   * @param initial the first delay; it is used as given, even if it exceeds {@code max}
   * @param max the upper limit for all later delays
   */
  public Backoff(Duration initial, Duration max) {
    this(initial, max, Duration.ZERO);
  }

  /**
   * Creates a backoff that adds {@code increment} after each doubling, so that the delay grows even
   * if {@code initial} is zero.
   */
  public Backoff(Duration initial, Duration max, Duration increment) {
    this.initial = initial;
    this.max = max;
    this.increment = increment;
    this.current = initial;
  }

  /** Returns the delay to wait now, and increases the delay for the next attempt. */
  public Duration nextDelay() {
    Duration delay = current;
    increase();
    return delay;
  }

  /** Returns the current delay without increasing it. */
  public Duration currentDelay() {
    return current;
  }

  /** Doubles the delay and adds the increment, up to the maximum. */
  public void increase() {
    Duration increased = current.multipliedBy(2).plus(increment);
    current = increased.compareTo(max) > 0 ? max : increased;
  }

  public void reset() {
    current = initial;
  }
}
