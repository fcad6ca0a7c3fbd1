package io.ssyncd.data.stream;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** How many streams a member pulls at once, and how fast: a token bucket. Thread-safe. */
public final class Throttle {
  /** So much time that was not used can be made up for. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  final Semaphore streams;
  private final long bytesPerSecond;
  private long paidUntilNanos = System.nanoTime();

  /** With 0 bytes a second as fast as it goes. */
  public Throttle(int streams, long bytesPerSecond) {
    this.streams = new Semaphore(streams, true);
    this.bytesPerSecond = bytesPerSecond;
  }

  /** For how many nanoseconds who has read so much has to pause. */
  synchronized long pause(int bytes, long nowNanos) {
    if (bytesPerSecond == 0) {
      return 0;
    }
    long owed =
        Math.max(paidUntilNanos - nowNanos, -BURST_NANOS)
            + TimeUnit.SECONDS.toNanos(bytes) / bytesPerSecond;
    paidUntilNanos = nowNanos + owed;
    return Math.max(0, owed);
  }
}
