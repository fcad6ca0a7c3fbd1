package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kills the leader repeatedly under client traffic and checks that no replicated session is lost.
 */
@Tag("failover")
@ExtendWith(ShowsLogsOnFailure.class)
class RepeatedLeaderKillsTest {
  private static final int ROUNDS = 8;
  private static final int SESSIONS = 2_000;

  @TempDir Path dir;

  @Test
  void replicatedSessionsSurviveRepeatedLeaderKills() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.THREE_SERVICES).build()) {
      cluster.startPounds().start();
      Set<String> replicatedSessions = new HashSet<>();
      for (int round = 0; round < ROUNDS; round++) {
        TestClusterMember leader = cluster.awaitLeader();
        leader.pound("f1").simulateClientRequests("round-" + round + "-", SESSIONS);
        cluster.awaitReplicatedStateConvergence();
        cluster.awaitThat(
            "all of this round is held",
            () ->
                leader.status().orElseThrow().path("sessions").path("http").path("f1").asInt()
                    == leader.pound("f1").sessions().size());
        replicatedSessions.addAll(keys(leader));
        leader.pound("f1").runSimulatorCommand("rate 2000 30 live-" + round + "-");

        leader.kill();
        leader.pound("f1").kill();

        TestClusterMember successor = cluster.awaitLeader();
        Set<String> lost = new HashSet<>(replicatedSessions);
        keys(successor).forEach(lost::remove);
        assertThat(lost).as("sessions lost in round %d", round).isEmpty();
        leader.pound("f1").start();
        leader.start();
        cluster.awaitReplicatedStateConvergence();
      }
    }
  }

  /**
   * Returns the sessions in the member's Pound without their last-access time, which changes under
   * traffic.
   */
  private static List<String> keys(TestClusterMember member) {
    return member.pound("f1").sessions().stream()
        .map(line -> line.substring(0, line.lastIndexOf(' ')))
        .toList();
  }
}
