package io.ssyncd.daemon.systemd;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Supplies the member's status for systemd. The daemon is ready once it has contact with a leader.
 * It also becomes ready after a timeout without a leader, because dependent units such as
 * keepalived may be needed to serve clients.
 */
public final class NodeReport implements Supplier<Systemd.Report> {
  /** Time after startup at which the daemon reports readiness even if it has found no leader. */
  private static final Duration TO_HEAR = Duration.ofSeconds(5);

  /** A thread that makes no progress for longer than this is considered hung. */
  private static final Duration MOST_STALLED = Duration.ofSeconds(20);

  private final Supplier<NodeStatus> status;
  private final Supplier<Duration> stalled;
  private final Supplier<Duration> running;

  /**
   * @param stalled supplies how long one of the member's threads has made no progress
   * @param running supplies the time since the member started
   */
  NodeReport(Supplier<NodeStatus> status, Supplier<Duration> stalled, Supplier<Duration> running) {
    this.status = status;
    this.stalled = stalled;
    this.running = running;
  }

  /** Creates a supplier for a member that has just started. Uptime is measured from this call. */
  public static NodeReport of(SyncNode node) {
    long startedNanos = System.nanoTime();
    return new NodeReport(
        node::status, node::stalled, () -> Duration.ofNanos(System.nanoTime() - startedNanos));
  }

  @Override
  public Systemd.Report get() {
    Duration still = stalled.get();
    if (still.compareTo(MOST_STALLED) > 0) {
      return Systemd.Report.stalled(
          "Unresponsive for "
              + still.toSeconds()
              + " s; waiting for the watchdog to restart the daemon");
    }
    NodeStatus now = status.get();
    boolean ready = now.quorum() || running.get().compareTo(TO_HEAR) >= 0;
    return ready ? Systemd.Report.running(text(now)) : Systemd.Report.starting(text(now));
  }

  private static String text(NodeStatus now) {
    String leader = now.leader();
    String warnings =
        now.warnings().stream().map(Warning::code).distinct().collect(Collectors.joining(", "));
    return (!now.quorum() || leader == null
            ? "No quorum"
            : leader.equals(now.node())
                ? "Leader, in state " + now.state()
                : "Follower of " + leader)
        + (warnings.isEmpty() ? "" : "; warnings (see ssyncdctl status): " + warnings);
  }
}
