package io.ssyncd.daemon.systemd;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Supplies the member's status for systemd. The daemon reports readiness once it has contact with a
 * leader. If it finds no leader, it reports readiness after a timeout. systemd would otherwise
 * delay dependent units such as keepalived, which may be needed to serve clients.
 */
public final class SystemdStatusSupplier implements Supplier<SystemdNotifier.DaemonStatusReport> {
  /** Time after startup at which the daemon reports readiness even if it has found no leader. */
  private static final Duration LEADER_DISCOVERY_TIMEOUT = Duration.ofSeconds(5);

  /** A thread that makes no progress for longer than this is considered hung. */
  private static final Duration MAX_STALL = Duration.ofSeconds(20);

  private final Supplier<NodeStatus> status;
  private final Supplier<Duration> stalled;
  private final Supplier<Duration> uptime;

  /**
   * @param stalled supplies the time for which a thread of this member has been stuck
   * @param uptime supplies the time since the member started
   */
  SystemdStatusSupplier(
      Supplier<NodeStatus> status, Supplier<Duration> stalled, Supplier<Duration> uptime) {
    this.status = status;
    this.stalled = stalled;
    this.uptime = uptime;
  }

  /** Uptime is measured from this call. */
  public static SystemdStatusSupplier of(SyncNode node) {
    long startedNanos = System.nanoTime();
    return new SystemdStatusSupplier(
        node::status, node::stalled, () -> Duration.ofNanos(System.nanoTime() - startedNanos));
  }

  @Override
  public SystemdNotifier.DaemonStatusReport get() {
    Duration stallTime = stalled.get();
    if (stallTime.compareTo(MAX_STALL) > 0) {
      return SystemdNotifier.DaemonStatusReport.stalled(
          "Unresponsive for "
              + stallTime.toSeconds()
              + " s; waiting for the watchdog to restart the daemon");
    }
    NodeStatus now = status.get();
    boolean ready = now.quorum() || uptime.get().compareTo(LEADER_DISCOVERY_TIMEOUT) >= 0;
    return ready
        ? SystemdNotifier.DaemonStatusReport.running(statusLine(now))
        : SystemdNotifier.DaemonStatusReport.starting(statusLine(now));
  }

  private static String statusLine(NodeStatus nodeStatus) {
    String leader = nodeStatus.leader();
    String warnings =
        nodeStatus.warnings().stream()
            .map(Warning::code)
            .distinct()
            .collect(Collectors.joining(", "));
    return (!nodeStatus.quorum() || leader == null
            ? "No quorum"
            : leader.equals(nodeStatus.node())
                ? "Leader, in state " + nodeStatus.state()
                : "Follower of " + leader)
        + (warnings.isEmpty() ? "" : "; warnings (see ssyncdctl status): " + warnings);
  }
}
