package io.ssyncd.system.membership;

import static java.util.concurrent.CompletableFuture.supplyAsync;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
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

/**
 * Tests that a leader whose followers all hang stops ingesting, reports the lost quorum, and loses
 * no session.
 */
@Tag("cluster")
@ExtendWith(ShowsLogsOnFailure.class)
class LostMajorityTest {
  @TempDir Path dir;

  @Test
  void leaderPausesReplicationUntilQuorumReturns() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("before-", 100);
      cluster.awaitSessionCount("f1", 100);
      List<TestClusterMember> followers = cluster.followers();

      followers.forEach(follower -> follower.daemonProcess().suspend());
      try {
        cluster.awaitThat(
            "the leader says that it has no majority",
            () -> leader.status().filter(s -> !s.path("quorum").asBoolean()).isPresent());
        cluster.awaitThat(
            "it no longer collects",
            () ->
                leader
                    .status()
                    .filter(s -> !s.path("state").asText().equals("INGESTING"))
                    .isPresent());
        assertThat(leader.runCtl("health").exitCode()).isEqualTo(2);
        JsonNode status = leader.status().orElseThrow();
        assertThat(status.path("warnings").findValuesAsText("code")).contains("no-quorum");
        leader.pound("f1").simulateClientRequests("meanwhile-", 50);
        var written = supplyAsync(() -> leader.runCtl("write", "http"));
        assertThat(leader.runCtl("digest").exitCode())
            .as("a comparison has no barrier")
            .isEqualTo(75);
        assertThat(written.join().exitCode()).as("nor has a write").isEqualTo(75);
        assertThat(leader.status().orElseThrow().path("sessions").path("http").path("f1").asInt())
            .isEqualTo(100);
      } finally {
        followers.forEach(follower -> follower.daemonProcess().resume());
      }

      TestClusterMember next = cluster.awaitLeader();
      if (next != leader) {
        leader.runCtl("switch", "master").assertSuccess();
        assertThat(cluster.awaitLeader()).isSameAs(leader);
      }
      cluster.awaitSessionCount("f1", 150);
      assertThat(leader.runCtl("digest").exitCode()).isZero();
    }
  }
}
