package io.ssyncd.source.pair;

import java.time.Duration;

/**
 * Measures how long the legacy master has been unreachable. A connection that closes again quickly
 * does not reset the timer.
 *
 * <p>Times come from {@link System#nanoTime}. Not thread-safe.
 */
final class LegacyMasterOutageTimer {
  private final long minStableNanos;
  private long outageStartNanos;
  private long connectedNanos;
  private boolean connected;
  private boolean lastConnectionStable;

  /**
   * Starts the timer.
   *
   * @param minStableTime how long a connection must stay open to reset the timer
   */
  LegacyMasterOutageTimer(Duration minStableTime, long nowNanos) {
    this.minStableNanos = minStableTime.toNanos();
    this.outageStartNanos = nowNanos;
  }

  void onConnected(long nowNanos) {
    connected = true;
    connectedNanos = nowNanos;
  }

  boolean isConnected() {
    return connected;
  }

  /** Records that the connection was lost or that a connection attempt failed. */
  void onDisconnected(long nowNanos) {
    lastConnectionStable = connected && nowNanos - connectedNanos >= minStableNanos;
    connected = false;
    if (lastConnectionStable) {
      outageStartNanos = nowNanos;
    }
  }

  boolean wasLastConnectionStable() {
    return lastConnectionStable;
  }

  boolean isOutageLongerThan(Duration timeout, long nowNanos) {
    return !connected && nowNanos - outageStartNanos > timeout.toNanos();
  }
}
