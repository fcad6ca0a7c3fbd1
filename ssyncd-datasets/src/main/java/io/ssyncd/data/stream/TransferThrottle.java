package io.ssyncd.data.stream;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Limits the number of concurrent dataset transfers and, with a token bucket, their total rate.
 * Thread-safe.
 */
public final class TransferThrottle {
  /** The size of the token bucket, expressed as time at the configured rate. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  final Semaphore streams;
  private final long bytesPerSecond;
  private long paidUntilNanos = System.nanoTime();

  /**
   * @param bytesPerSecond the rate limit; 0 for no limit
   */
  public TransferThrottle(int streams, long bytesPerSecond) {
    this.streams = new Semaphore(streams, true);
    this.bytesPerSecond = bytesPerSecond;
  }

  /**
   * Accounts for received bytes, and returns how many nanoseconds the caller must sleep to respect
   * the rate limit.
   */
  synchronized long reserveAndGetDelayNanos(int bytes, long nowNanos) {
    if (bytesPerSecond == 0) {
      return 0;
    }
    long delayNanos =
        Math.max(paidUntilNanos - nowNanos, -BURST_NANOS)
            + TimeUnit.SECONDS.toNanos(bytes) / bytesPerSecond;
    paidUntilNanos = nowNanos + delayNanos;
    return Math.max(0, delayNanos);
  }
}
