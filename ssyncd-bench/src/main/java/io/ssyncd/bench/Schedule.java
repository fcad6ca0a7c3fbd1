package io.ssyncd.bench;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Evenly spaced deadlines. A late event does not delay the later ones, so a slow product cannot
 * reduce its own load.
 *
 * @param startNanos the {@link System#nanoTime} at which event 0 is due
 */
record Schedule(long startNanos, long intervalNanos) {
  static Schedule perSecond(int events) {
    return new Schedule(System.nanoTime(), TimeUnit.SECONDS.toNanos(1) / events);
  }

  static Schedule everySeconds(int seconds) {
    return new Schedule(System.nanoTime(), TimeUnit.SECONDS.toNanos(seconds));
  }

  long dueNanos(int event) {
    return startNanos + event * intervalNanos;
  }

  void awaitDue(int event) throws InterruptedException {
    while (dueNanos(event) - System.nanoTime() > 0) {
      LockSupport.parkNanos(dueNanos(event) - System.nanoTime());
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
    }
  }
}
