package io.ssyncd.system.membership;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests clusters of two balancers, with and without a witness. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("cluster")
class SmallClustersTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir Path dir;

  @Test
  void survivorOfTwoMemberClusterRestoresSessionsWithoutQuorum() throws IOException {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2")
            .addFarm("f1", Farms.ONE_SERVICE)
            .build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      assertThat(leader.hasWarning("two-nodes")).isTrue();
      leader.pound("f1").simulateClientRequests("client-", 100);
      cluster.awaitSessionCount("f1", 100);
      final List<String> sessions = leader.pound("f1").sessions();
      cluster.awaitThat("two nodes are healthy", () -> leader.runCtl("status").exitCode() == 0);
      TestClusterMember survivor = cluster.followers().get(0);
      leader.kill();
      cluster.awaitThat("no quorum", () -> survivor.runCtl("status").exitCode() == 2);

      assertThat(survivor.runCtl("count", "http").assertSuccess().stdout()).contains("100");
      assertThat(survivor.runCtl("write", "http").exitCode()).isEqualTo(75);
      JsonNode written =
          JSON.readTree(
              survivor
                  .runCtl("-o", "json", "write", "--last-known", "http")
                  .assertSuccess()
                  .stdout());
      assertThat(written.path("lastKnown").asBoolean()).isTrue();
      assertThat(survivor.pound("f1").sessions()).isEqualTo(sessions);
      leader.start();
      cluster.awaitSessionCount("f1", 100);
    }
  }

  @Test
  void witnessIsReportedAsWitnessAndDoesNotBecomeLeader() throws IOException {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2", "w1")
            .markAsWitness("w1")
            .addFarm("f1", Farms.ONE_SERVICE)
            .build()) {
      cluster.member("lb1").pound("f1").start();
      cluster.member("lb2").pound("f1").start();
      TestClusterMember leader = cluster.start().awaitLeader();
      TestClusterMember witness = cluster.member("w1");
      assertThat(leader).isNotSameAs(witness);
      assertThat(witness.status().orElseThrow().path("role").asText()).isEqualTo("witness");
      assertThat(witness.runCtl("show", "mode").stdout()).isEqualTo("backup\n");
      JsonNode members =
          JSON.readTree(leader.runCtl("-o", "json", "members").assertSuccess().stdout());
      assertThat(members.path("members").path(2).path("witness").asBoolean()).isTrue();
      assertThat(witness.runCtl("switch", "backup").exitCode()).isZero();
      leader.pound("f1").simulateClientRequests("client-", 50);
      cluster.awaitSessionCount("f1", 50);

      leader.kill();
      TestClusterMember successor = cluster.awaitLeader();
      assertThat(successor).isNotSameAs(witness);
      assertThat(successor.hasWarning("two-nodes")).isFalse();
      cluster.awaitSessionCount("f1", 50);
    }
  }
}
