package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.source.start.ProxyStart;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Knows when the local HAProxy last started with empty tables; see {@link
 * io.ssyncd.table.Staleness#PROVISIONAL}. A reload transfers the tables, so the new process
 * inherits the start of the old one. Thread-safe.
 *
 * <p>The host's boot counts as the start if the daemon starts more than 5 s after HAProxy without
 * the admin socket, or after a reload. In a container, that is the boot of the container's host.
 */
public final class ProcessStart {
  /**
   * A younger process may still be receiving the tables of a reload. If it started empty instead,
   * it asks for a resync during its first five seconds.
   */
  private static final Duration MIN_UPTIME = Duration.ofSeconds(3);

  private final HaproxyConfig config;
  private final ProxyStart.Factory starts;
  private volatile ProxyStart start;

  /** The start of a process that had neither inherited nor been given entries when it was found. */
  private volatile @Nullable ProxyStart provenEmpty;

  ProcessStart(MemberRuntime runtime, HaproxyConfig config) {
    this.config = config;
    this.starts = new ProxyStart.Factory(config.clock(), config::nowMs);
    this.start = starts.atBoot(runtime);
  }

  public ProxyStart current() {
    return start;
  }

  /** Call when HAProxy asks for a resync. */
  void onStartedEmpty() {
    start = starts.ago(0);
  }

  /** Dates a HAProxy that may have started before the daemon, or while the daemon was paused. */
  void onUnknownProcess(boolean filled, AdminSocket.PeersSection peers, Duration uptime) {
    provenEmpty = null;
    if (filled) {
      start = starts.none();
    } else if (!peers.transferComplete() && uptime.compareTo(MIN_UPTIME) >= 0) {
      start = starts.ago(uptime.toMillis());
      provenEmpty = peers.transferStarted() || peers.remotePeers() > 1 ? null : start;
    }
  }

  /** Unlike {@link #current}, this is never an estimate. */
  @Nullable ProxyStart provenEmpty() {
    return provenEmpty;
  }

  /** See {@link Reconciler.Facts#isProvisional}. */
  boolean isProvisional(StickEntry local, @Nullable StickEntry replicated) {
    long nowMs = config.nowMs();
    long usedMs = local.usedMs() == StickEntry.UNKNOWN_TIME ? nowMs : local.usedMs();
    if (replicated == null) {
      return start.isProvisional(usedMs, Long.MAX_VALUE);
    }
    // An entry that looked expired to a restore without a quorum counts as newer than its replica.
    long correctionMs = start.correctionSinceLocalRestoreMs();
    return start.isProvisional(
        usedMs,
        replicated.isExpiredAt(nowMs + correctionMs)
            ? Long.MAX_VALUE
            : replicated.usedMs() - correctionMs);
  }
}
