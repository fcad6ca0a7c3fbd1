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
  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /**
   * A flood's entries wait for their commit anyway. This pause also delays bans and other tables.
   */
  static final long FLOOD_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** A pause after this many bytes could fill the socket's buffer. */
  private static final int MAX_BYTES_BEFORE_PAUSE = PeerProtocol.MAX_MESSAGE_BYTES;

  /** Covers reading the updates that the socket has buffered during a pause of the daemon. */
  private final GracePeriod backlog = new GracePeriod(Duration.ofMillis(100));

  /** The threads that wait for a response, which a pause would delay. */
  int waiters;

  private long lastUpdateNanos;
  private long pauseNanos;
  private long lastExchangeMs;

  ReadPacing(long nowNanos, long nowMs) {
    lastUpdateNanos = nowNanos - 2 * PAUSE_NANOS;
    lastExchangeMs = nowMs;
  }

  /** Returns how long to pause after a read of this many bytes, or 0. */
  long pauseAfter(int bytes, boolean flood, long nowNanos) {
    long gapNanos = nowNanos - lastUpdateNanos - pauseNanos;
    // Heartbeats and the confirmations of barriers do not count.
    boolean updates = bytes > 2 * Short.BYTES;
    lastUpdateNanos = updates ? nowNanos : lastUpdateNanos;
    if (!updates || waiters > 0 || bytes >= MAX_BYTES_BEFORE_PAUSE) {
      pauseNanos = 0;
    } else {
      pauseNanos = flood ? FLOOD_PAUSE_NANOS : gapNanos < PAUSE_NANOS / 2 ? PAUSE_NANOS : 0;
    }
    return pauseNanos;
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
