package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests the basic failover: after the leader and its Pound are killed, the new leader's Pound holds
 * all sessions.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("failover")
@Tag("short")
class KilledLeaderTest {
  private static final Logger log = LoggerFactory.getLogger(KilledLeaderTest.class);
  private static final int SESSIONS = 10_000;

  @TempDir Path dir;

  @Test
  void failoverPreservesTenThousandPoundSessions() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .useProductionElectionTimeout()
            .addFarm("f1", Farms.THREE_SERVICES)
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "")
            .build()) {
      cluster.startPounds().start();
      TestClusterMember leader = cluster.awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", SESSIONS);
      cluster.awaitSessionCount("f1", SESSIONS);
      List<String> before = leader.pound("f1").sessions();

      final long killed = System.nanoTime();
      leader.kill();
      leader.pound("f1").kill();
      TestClusterMember successor = cluster.awaitLeader();
      cluster.awaitThat(
          SESSIONS + " sessions in its Pound",
          () -> successor.pound("f1").sessionCount() >= SESSIONS);
      log.info(
          "kill -9 to {} sessions in the Pound of {}: {} ms",
          SESSIONS,
          successor.name(),
          (System.nanoTime() - killed) / 1_000_000);

      assertThat(successor.pound("f1").sessions()).isEqualTo(before);
      cluster.awaitSessionCount("f1", SESSIONS);
      assertThat(successor.runCtl("show", "mode").stdout()).isEqualTo("master\n");
      assertOldLeaderRejoinsAsFollower(cluster, leader);
    }
  }

  private static void assertOldLeaderRejoinsAsFollower(
      DaemonCluster cluster, TestClusterMember old) {
    old.pound("f1").start();
    old.start();
    cluster.await(
        "the old leader follows",
        () -> old.status().filter(s -> s.path("role").asText().equals("follower")));
    cluster.awaitSessionCount("f1", SESSIONS);
    assertThat(old.runCtl("show", "mode").stdout()).isEqualTo("backup\n");
  }
}
