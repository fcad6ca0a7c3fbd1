package io.ssyncd.source.polled;

import java.time.Duration;

/**
 * Rate-limits requests to write records back to the kernel, so that a table that is emptied
 * repeatedly does not cause constant writes. One instance is shared across restarts of a poller.
 * Thread-safe.
 *
 * <p>This type is internal. It stays public for compatibility, and new programs should not use it.
 */
public final class WriteBack {
  /** The minimum interval between two write-back requests. */
  public static final Duration PAUSE = Duration.ofSeconds(10);

  private boolean requested;
  private long lastNanos;

  /**
   * Returns true, and starts a new interval, if a write-back request is allowed at {@code now} (in
   * nanoseconds).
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
