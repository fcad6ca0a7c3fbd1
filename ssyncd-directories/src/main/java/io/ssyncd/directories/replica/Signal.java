package io.ssyncd.directories.replica;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Wakes one waiting thread. If no thread is waiting, the next wait returns at once. Thread-safe.
 */
final class Signal {
  private final Semaphore raised = new Semaphore(0);

  void raise() {
    if (raised.availablePermits() == 0) {
      raised.release();
    }
  }

  /** Returns whether the signal was raised before the timeout. */
  boolean await(long timeoutMs) {
    try {
      return raised.tryAcquire(timeoutMs, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  /** Waits on a monitor that the caller holds, for at least one millisecond. */
  @SuppressWarnings("WaitNotInLoop") // Every caller checks its condition in a loop.
  static void waitOn(Object monitor, long timeoutMs) {
    try {
      monitor.wait(Math.max(1, timeoutMs));
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  static void pause(long ms) {
    try {
      Thread.sleep(Math.max(0, ms));
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  private static StopException interrupted() {
    Thread.currentThread().interrupt();
    return new StopException(StopException.Cause.CLOSED, "the thread was interrupted");
  }
}
