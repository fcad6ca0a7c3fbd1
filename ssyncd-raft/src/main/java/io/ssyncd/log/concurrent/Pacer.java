package io.ssyncd.log.concurrent;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Computes the pause after recurring work from its cost, so that the work takes a bounded share of
 * the time however large a table grows.
 *
 * @param pausePerCost the ratio of the pause to the cost; 99 limits the work to 1% of the time
 */
public record Pacer(double pausePerCost, Duration minPause, Duration maxPause) {
  private static final Duration UNLIMITED = Duration.ofNanos(Long.MAX_VALUE);

  /** Creates a pacer without an upper limit. */
  public Pacer(double pausePerCost, Duration minPause) {
    this(pausePerCost, minPause, UNLIMITED);
  }

  public long pauseNanos(long costNanos) {
    long pause = (long) (costNanos * pausePerCost);
    return Math.min(maxPause.toNanos(), Math.max(minPause.toNanos(), pause));
  }

  public long pauseMillis(long costMillis) {
    return TimeUnit.NANOSECONDS.toMillis(pauseNanos(TimeUnit.MILLISECONDS.toNanos(costMillis)));
  }
}
