package io.ssyncd.pound.standin;

import java.util.function.LongSupplier;

/**
 * A clock in Unix seconds that a test can freeze and shift. It initially follows the system time.
 * Thread-safe.
 */
public final class AdjustableClock implements LongSupplier {
  private long offset;
  private long fixed = Long.MIN_VALUE;

  @Override
  public synchronized long getAsLong() {
    return fixed != Long.MIN_VALUE ? fixed : System.currentTimeMillis() / 1000 + offset;
  }

  /** Freezes the clock at the given time. */
  public synchronized void set(long unixSeconds) {
    fixed = unixSeconds;
  }

  /** Shifts the clock forward, or backward if negative. A frozen clock stays frozen. */
  public synchronized void advance(long seconds) {
    if (fixed != Long.MIN_VALUE) {
      fixed += seconds;
    } else {
      offset += seconds;
    }
  }

  public synchronized void resetToSystemTime() {
    fixed = Long.MIN_VALUE;
    offset = 0;
  }
}
