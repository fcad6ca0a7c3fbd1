package io.ssyncd.log.atomix.catchup;

import java.util.concurrent.TimeUnit;

/**
 * Decides how many bytes may be in flight to a follower that is catching up. The window grows while
 * responses stay as quick as the quickest one, and shrinks when requests queue up. It thus fills a
 * long link, but causes no timeouts on a narrow one. Not thread-safe.
 */
final class SendWindow {
  static final int MIN_BYTES = 32 * 1024;

  /** Atomix has two appends in flight, and both must fit into the transport's send buffer. */
  static final int MAX_BYTES = 1536 * 1024;

  /** Heartbeats share the connection, so the queue must stay well below an election timeout. */
  private static final long MAX_QUEUE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private int bytes = MIN_BYTES;
  private long minLatencyNanos = Long.MAX_VALUE;

  int bytes() {
    return bytes;
  }

  void onAcknowledged(int sentBytes, long latencyNanos) {
    minLatencyNanos = Math.min(minLatencyNanos, latencyNanos);
    bytes += latencyNanos - minLatencyNanos < MAX_QUEUE_NANOS ? sentBytes / 2 : -sentBytes / 4;
    bytes = Math.min(bytes, MAX_BYTES);
    if (bytes < MIN_BYTES) {
      // The link or the disk has become slower, so the former latency no longer applies.
      reset();
    }
  }

  void reset() {
    bytes = MIN_BYTES;
    minLatencyNanos = Long.MAX_VALUE;
  }
}
