package io.ssyncd.source.pair;

import java.time.Duration;

/**
 * Measures how long the legacy master has been unreachable. A connection that closes again quickly
 * does not reset the timer.
 *
 * <p>Times come from {@link System#nanoTime}. Not thread-safe.
 */
final class Absence {
  private final long lastingNanos;
  private long sinceNanos;
  private long connectedNanos;
  private boolean connected;
  private boolean lasted;

  /**
   * Starts the timer.
   *
   * @param lasting how long a connection must stay open to reset the timer
   */
  Absence(Duration lasting, long nowNanos) {
    this.lastingNanos = lasting.toNanos();
    this.sinceNanos = nowNanos;
  }

  void connected(long nowNanos) {
    connected = true;
    connectedNanos = nowNanos;
  }

  boolean isConnected() {
    return connected;
  }

  /** Records that the connection was lost or that a connection attempt failed. */
  void lost(long nowNanos) {
    lasted = connected && nowNanos - connectedNanos >= lastingNanos;
    connected = false;
    if (lasted) {
      sinceNanos = nowNanos;
    }
  }

  boolean lasted() {
    return lasted;
  }

  boolean isLonger(Duration patience, long nowNanos) {
    return !connected && nowNanos - sinceNanos > patience.toNanos();
  }
}
