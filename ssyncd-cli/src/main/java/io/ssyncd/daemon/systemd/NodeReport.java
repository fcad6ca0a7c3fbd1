package io.ssyncd.daemon.systemd;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * What systemd hears of a node. It is ready when it hears a leader; where there is none it is ready
 * too, for who waits for it may be what clients come by, such as keepalived.
 */
public final class NodeReport implements Supplier<Systemd.Report> {
  /** By then a member that was started has heard of a leader, if there is one. */
  private static final Duration TO_HEAR = Duration.ofSeconds(5);

  /** A thread that takes longer over something that takes milliseconds hangs. */
  private static final Duration MOST_STALLED = Duration.ofSeconds(20);

  private final Supplier<NodeStatus> status;
  private final Supplier<Duration> stalled;
  private final Supplier<Duration> running;

  /**
   * @param stalled for how long one of the node's threads has made no progress
   * @param running for how long the node has run
   */
  NodeReport(Supplier<NodeStatus> status, Supplier<Duration> stalled, Supplier<Duration> running) {
    this.status = status;
    this.stalled = stalled;
    this.running = running;
  }

  /** Of a node that was started a moment ago. */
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
