package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.UnknownServerRecovery;
import io.ssyncd.node.Warning;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.HaproxyWarning;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Decides whether a failed connection to HAProxy is a reload or a fault. Thread-safe. */
final class ConnectionHealth {
  /** A reload interrupts the connection, so a shorter interruption is no fault. */
  static final Duration GRACE = Duration.ofSeconds(1);

  /** How long a reload may take, including the first write, before it affects readiness. */
  static final Duration RELOAD_TIME = Duration.ofSeconds(2);

  final UnknownServerRecovery recovery = new UnknownServerRecovery();
  final UpdateLimit updateLimit = new UpdateLimit();
  final AtomicLong connections = new AtomicLong();
  final AtomicLong malformed = new AtomicLong();
  volatile @Nullable Warning problem;

  /** Whether the peer socket has refused the last connection. */
  volatile boolean refused;

  private final MemberRuntime runtime;

  /** The number of tables that the previous connection's HAProxy shared. */
  private volatile int tableCount;

  private volatile long reloadDeadlineNanos;
  private volatile long lostNanos;

  ConnectionHealth(MemberRuntime runtime) {
    this.runtime = runtime;
    this.reloadDeadlineNanos = runtime.nanoTime();
    this.lostNanos = runtime.nanoTime();
  }

  void onDisconnected(LocalTables lost) {
    tableCount = lost.sharedNames().size();
    if (problem == null) {
      // The connection may have ended at the start of a pause, which must not extend the grace.
      lostNanos = runtime.nanoTime() - ReadPacing.FLOOD_PAUSE_NANOS;
      if (lost.isWritten()) {
        reloadDeadlineNanos = lostNanos + RELOAD_TIME.toNanos();
      }
    }
  }

  boolean mustReportFailure(Duration grace) {
    return problem != null || runtime.nanoTime() - lostNanos >= grace.toNanos();
  }

  boolean mayBeReloading() {
    return problem == null && runtime.nanoTime() - reloadDeadlineNanos < 0;
  }

  @Nullable Warning warning() {
    Warning warning = updateLimit.warning();
    warning = warning == null ? problem : warning;
    return warning != null || !recovery.isFailing()
        ? warning
        : HaproxyWarning.HAPROXY_MALFORMED.createWarning(
            "HAProxy keeps omitting the name of a server, so that server's entries are not"
                + " replicated. ssyncd keeps reconnecting. "
                + UpdateLimit.adviseOnFullBuffer(tableCount));
  }
}
