package io.ssyncd.log.atomix.base;

import java.time.Duration;

/**
 * Detects that a peer has been out of contact for longer than a timeout. The timer restarts if the
 * thread that checks it was itself stalled, such as while the log is replayed at startup. Messages
 * may then be waiting in that thread's queue, so a stall is no evidence of lost contact.
 *
 * <p>Not thread-safe.
 */
public final class ContactTimer {
  private final long timeoutNanos;
  private final long maxCheckGapNanos;
  private long startNanos;
  private long lastCheckNanos;

  /**
   * Starts the timer.
   *
   * @param timeout the time without contact after which the timer expires
   * @param maxCheckGap the gap between two checks above which the checking thread counts as stalled
   * @param nowNanos the current {@link System#nanoTime}
   */
  public ContactTimer(Duration timeout, Duration maxCheckGap, long nowNanos) {
    this.timeoutNanos = timeout.toNanos();
    this.maxCheckGapNanos = maxCheckGap.toNanos();
    this.startNanos = nowNanos;
    this.lastCheckNanos = nowNanos;
  }

  /**
   * Updates the timer.
   *
   * @param hadContact whether there was recent contact, which restarts the timer
   * @return whether the time without contact exceeds the timeout
   */
  public boolean updateAndCheckExpired(boolean hadContact, long nowNanos) {
    if (hadContact || nowNanos - lastCheckNanos > maxCheckGapNanos) {
      startNanos = nowNanos;
    }
    lastCheckNanos = nowNanos;
    return nowNanos - startNanos > timeoutNanos;
  }

  public void restart(long nowNanos) {
    startNanos = nowNanos;
  }
}
