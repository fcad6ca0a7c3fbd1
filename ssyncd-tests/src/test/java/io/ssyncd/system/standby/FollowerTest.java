package io.ssyncd.system.standby;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a follower keeps its state across a restart and can write the replicated sessions to
 * its Pound.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("failover")
class FollowerTest {

  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private static TestClusterMember leader;

  @BeforeAll
  static void start() {
    cluster = ClusterSpec.inDirectory(dir).addFarm("f1", Farms.THREE_SERVICES).build();
    leader = cluster.startPounds().start().awaitLeader();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  void restartedFollowerKeepsItsState() {
    TestClusterMember follower = cluster.followers().get(1);
    int held = leader.pound("f1").sessions().size();
    leader.pound("f1").simulateClientRequests("restart-", 100);
    cluster.awaitSessionCount("f1", held + 100);
    JsonNode before = cluster.awaitReplicatedStateConvergence();

    assertThat(follower.stop()).as("a JVM that was told to end").isEqualTo(143);
    assertThat(follower.controlSocket()).doesNotExist();
    follower.start();

    JsonNode after = cluster.awaitReplicatedStateConvergence();
    assertThat(after.path("sessions")).isEqualTo(before.path("sessions"));
    assertThat(after.path("digest")).isEqualTo(before.path("digest"));
    assertThat(cluster.awaitLeader()).isSameAs(leader);
  }

  @Test
  void writeCommandRestoresAllSessionsToFollowerPound() {
    TestClusterMember follower = cluster.followers().get(0);
    leader.pound("f1").simulateClientRequests("write-", 500);
    int all = leader.pound("f1").sessions().size();
    cluster.awaitSessionCount("f1", all);

    var result = follower.runCtl("write", "http").assertSuccess();

    assertThat(result.stdout()).isEqualTo("http session data written correclty\n");
    assertThat(follower.pound("f1").sessions()).isEqualTo(leader.pound("f1").sessions());
    assertThat(follower.pound("f1").sessions()).hasSize(all);
  }
}
