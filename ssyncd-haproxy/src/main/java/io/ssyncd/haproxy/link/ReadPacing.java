package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.log.concurrent.GracePeriod;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the link's thread reads the socket, and notices when the daemon was paused. A
 * wake-up costs more than an update, so the thread pauses while updates follow each other closely.
 * Has no clock and does no I/O. Guarded by the connection's lock.
 */
final class ReadPacing {
  static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** A pause after this many bytes could fill the socket's buffer. */
  private static final int MAX_BYTES_BEFORE_PAUSE = PeerProtocol.MAX_MESSAGE_BYTES;

  /** Covers reading the updates that the socket has buffered during a pause of the daemon. */
  private final GracePeriod backlog = new GracePeriod(Duration.ofMillis(100));

  /** The threads that wait for a response, which a pause would delay. */
  int waiters;

  private long lastUpdateNanos;
  private boolean paused;
  private long lastExchangeMs;

  ReadPacing(long nowNanos, long nowMs) {
    lastUpdateNanos = nowNanos - 2 * PAUSE_NANOS;
    lastExchangeMs = nowMs;
  }

  /** Returns whether to pause after a read of this many bytes. */
  boolean shouldPause(int bytes, long nowNanos) {
    long gapNanos = nowNanos - lastUpdateNanos - (paused ? PAUSE_NANOS : 0);
    // Heartbeats and the confirmations of barriers do not count.
    boolean updates = bytes > 2 * Short.BYTES;
    lastUpdateNanos = updates ? nowNanos : lastUpdateNanos;
    paused =
        updates && waiters == 0 && bytes < MAX_BYTES_BEFORE_PAUSE && gapNanos < PAUSE_NANOS / 2;
    return paused;
  }

  /**
   * Returns the earliest time of the buffered updates after a pause of the daemon, or null.
   *
   * @param overdue whether the link's thread has missed a whole tick
   */
  @Nullable Long findPause(
      @Nullable Long pausedAtMs, boolean overdue, boolean reading, long nowNanos, long nowMs) {
    long previousMs = lastExchangeMs;
    lastExchangeMs = nowMs;
    if (overdue) {
      backlog.restart(nowNanos);
      return pausedAtMs == null ? Long.valueOf(previousMs) : pausedAtMs;
    }
    // HAProxy repeats its unacknowledged updates at the end of a read.
    return backlog.isTolerating(nowNanos) || reading ? pausedAtMs : null;
  }
}
