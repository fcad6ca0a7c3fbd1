package io.ssyncd.log.atomix.base;

import java.time.Duration;

/**
 * Detects that a peer has been out of contact for longer than a timeout.
 *
 * <p>The timer restarts if the thread that polls the timer was stalled, for example by the log
 * replay at startup. The peer's messages may have been waiting unprocessed during the stall, so the
 * stall does not prove that contact was lost.
 *
 * <p>Not thread-safe.
 */
public final class PeerTimeoutDetector {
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
  public PeerTimeoutDetector(Duration timeout, Duration maxCheckGap, long nowNanos) {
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
  public boolean updateAndCheckIfExpired(boolean hadContact, long nowNanos) {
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
