package io.ssyncd.log.atomix;

import java.time.Duration;

/**
 * Measures the time without contact, and restarts when the checking thread itself was stalled.
 * After a stall, such as while the log is replayed at startup, messages may be waiting in the
 * thread's queue. The stall is therefore no evidence of lost contact.
 *
 * <p>Not thread-safe.
 */
final class Silence {
  private final long patienceNanos;
  private final long standstillNanos;
  private long since;
  private long lookedAt;

  /**
   * Starts the timer.
   *
   * @param patience the time without contact after which the timer expires
   * @param standstill the gap between two checks above which the checking thread counts as stalled
   * @param now the current {@link System#nanoTime}
   */
  Silence(Duration patience, Duration standstill, long now) {
    this.patienceNanos = patience.toNanos();
    this.standstillNanos = standstill.toNanos();
    this.since = now;
    this.lookedAt = now;
  }

  /**
   * Updates the timer.
   *
   * @param heard whether there was recent contact, which restarts the timer
   * @return whether the time without contact exceeds the timeout
   */
  boolean tooLong(boolean heard, long now) {
    if (heard || now - lookedAt > standstillNanos) {
      since = now;
    }
    lookedAt = now;
    return now - since > patienceNanos;
  }

  void beginAnew(long now) {
    since = now;
  }
}
