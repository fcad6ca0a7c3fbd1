package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.pound.standin.SimulatedSession;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** All hosts lose power, and their empty Pounds serve known clients before the daemons start. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("failover")
class BootingTogetherTest {
  private static final int CLIENTS = 200;

  @TempDir Path dir;

  /** Returns Pound's sessions without their last access. */
  private static List<String> assignments(TestClusterMember member) {
    return member.pound("f1").sessions().stream()
        .map(SimulatedSession::parse)
        .map(session -> session.keyText() + " " + session.service() + " " + session.backend())
        .sorted()
        .toList();
  }

  @Test
  void knownClientsReturnToTheirBackendsOnTheLeaderAndOnTheFollowers() throws Exception {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.LONG_TTL).build()) {
      TestClusterMember first = cluster.startPounds().start().awaitLeader();
      first.pound("f1").simulateClientRequests("known-", CLIENTS);
      cluster.awaitSessionCount("f1", CLIENTS);
      List<String> before = assignments(first);

      cluster.members().forEach(TestClusterMember::simulatePowerLoss);
      cluster.startPounds();
      for (TestClusterMember member : cluster.members()) {
        // Another client comes first, so that the simulator does not repeat its earlier choices.
        member.pound("f1").simulateClientRequests("new-" + member.name(), 1);
        member.pound("f1").simulateClientRequests("known-", CLIENTS);
        assertThat(assignments(member)).isNotEmpty().doesNotContainSequence(before);
      }
      cluster.start().awaitLeader();

      for (TestClusterMember member : cluster.members()) {
        cluster.awaitThat(
            member.name() + " has the original backends",
            () -> assignments(member).containsAll(before));
      }
    }
  }
}
