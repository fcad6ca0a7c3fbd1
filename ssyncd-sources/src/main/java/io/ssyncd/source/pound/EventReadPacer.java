package io.ssyncd.source.pound;

import java.util.concurrent.TimeUnit;

/**
 * Decides how long the reader pauses after a read from Pound's session socket. Pound sends each
 * event separately, and waking up for each one costs more CPU time than processing it.
 *
 * <p>Pound blocks its clients while the socket is full, which takes about 270 events with Linux's
 * default buffer size. The pause is therefore sized for {@link #EVENTS_PER_READ} at the latest
 * event rate. There is no pause after an isolated event, or while a backlog is being read. Not
 * thread-safe.
 */
final class EventReadPacer {
  static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(4);
  static final int EVENTS_PER_READ = 32;

  private long lastReadNanos;

  EventReadPacer(long nowNanos) {
    lastReadNanos = nowNanos;
  }

  /** Returns the pause in nanoseconds after a read that returned the given number of events. */
  long pauseAfterRead(int events, long nowNanos) {
    long elapsed = nowNanos - lastReadNanos;
    lastReadNanos = nowNanos;
    if (events == 0 || events > 2 * EVENTS_PER_READ) {
      return 0;
    }
    long nanosPerEvent = elapsed / events;
    return nanosPerEvent > MAX_PAUSE_NANOS
        ? 0
        : Math.min(MAX_PAUSE_NANOS, nanosPerEvent * EVENTS_PER_READ);
  }
}
