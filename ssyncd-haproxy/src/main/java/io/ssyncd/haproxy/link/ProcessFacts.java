package io.ssyncd.haproxy.link;

import io.ssyncd.session.Bytes;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** What one connection has learned about its HAProxy process. Guarded by the connection's lock. */
final class ProcessFacts {
  final long connectedNanos;

  /** When HAProxy last sent anything. Data that was buffered during a pause does not count. */
  long lastContactNanos;

  /** Identifies the process; null if the admin socket failed. */
  @Nullable Instant started;

  /**
   * Whether HAProxy has asked for a resync, which only a process without inherited entries does.
   */
  volatile boolean startedEmpty;

  /**
   * Whether the admin socket showed a new process without a complete transfer at connection time.
   */
  boolean lackedTransfer;

  /** Whether ssyncd itself closed the previous connection. Set before the first read. */
  boolean reconnected;

  /**
   * Whether the peer socket refused a later connection. The process has then exited, because a
   * listener remains open throughout a reload.
   */
  volatile boolean connectionRefused;

  /** When the connection ended. */
  long closedNanos;

  ProcessFacts(long nowNanos) {
    connectedNanos = nowNanos;
    lastContactNanos = nowNanos;
  }

  /** Returns bytes that identify the process to a later daemon, or none. */
  Bytes identity() {
    return started == null ? Bytes.EMPTY : Bytes.utf8(started.toString());
  }
}
