package io.ssyncd.source.polled;

import java.time.Duration;

/**
 * Rate-limits requests to write records back to the kernel, so that a table that is emptied
 * repeatedly does not cause constant writes. One instance is shared across restarts of a poller.
 * Thread-safe.
 */
public final class WriteBack {
  /**
   * The minimum interval between two requests to write the replicated records back to the kernel.
   */
  public static final Duration PAUSE = Duration.ofSeconds(10);

  private boolean requested;
  private long lastNanos;

  /**
   * Returns whether the replicated records may be written back to the kernel now. After a call that
   * returns true, all calls return false for the duration of {@link #PAUSE}.
   *
   * @param now the current time in nanoseconds
   */
  public synchronized boolean request(long now) {
    if (requested && now - lastNanos < PAUSE.toNanos()) {
      return false;
    }
    requested = true;
    lastNanos = now;
    return true;
  }
}
