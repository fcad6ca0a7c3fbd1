package io.ssyncd.daemon.systemd;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.DigestReport;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SystemdStatusSupplierTest {
  private static final Duration MOMENT = Duration.ofMillis(50);
  private static final Duration LONG = Duration.ofMinutes(1);

  @Test
  void reportsReadyWhenALeaderIsKnown() {
    assertThat(report("lb1", true, MOMENT, MOMENT))
        .isEqualTo(new SystemdNotifier.DaemonStatusReport(true, true, "Follower of lb1"));
    assertThat(report("lb2", true, MOMENT, MOMENT))
        .isEqualTo(
            new SystemdNotifier.DaemonStatusReport(true, true, "Leader, in state INGESTING"));
    assertThat(report(null, false, MOMENT, MOMENT).ready()).isFalse();
  }

  /**
   * keepalived may wait for ssyncd to be ready, so waiting indefinitely for a leader would block
   * client traffic.
   */
  @Test
  void reportsReadyWithoutLeaderAfterGracePeriod() {
    assertThat(report(null, false, MOMENT, LONG, "no-quorum", "lag", "lag"))
        .isEqualTo(
            new SystemdNotifier.DaemonStatusReport(
                true, true, "No quorum; warnings (see ssyncdctl status): no-quorum, lag"));
  }

  @Test
  void reportsLivenessFailureWhenThreadsStall() {
    SystemdNotifier.DaemonStatusReport report = report("lb1", true, LONG, LONG);
    assertThat(report.alive()).isFalse();
    assertThat(report.text()).contains("60 s");
  }

  private static SystemdNotifier.DaemonStatusReport report(
      @Nullable String leader,
      boolean quorum,
      Duration stalled,
      Duration running,
      String... warnings) {
    NodeStatus status =
        new NodeStatus(
            "lb2",
            "follower",
            NodeState.INGESTING,
            Instant.EPOCH,
            leader,
            1,
            1,
            quorum,
            true,
            10,
            10,
            "0",
            new DigestReport(0, null, List.of(), List.of()),
            List.of(),
            new NodeStatus.AddressStatus(
                null, null, "unwatched", new TreeMap<>(), 0, 0, 0, null, null),
            new TreeMap<>(),
            List.of(),
            List.of(),
            List.of(warnings).stream().map(code -> new Warning(code, "why")).toList(),
            List.of(),
            List.of(),
            6);
    return new SystemdStatusSupplier(() -> status, () -> stalled, () -> running).get();
  }
}
