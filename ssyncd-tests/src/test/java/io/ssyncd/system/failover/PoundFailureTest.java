package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a killed, restarted or emptied Pound never causes replicated sessions to be deleted.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("pound")
class PoundFailureTest {
  private static final int SESSIONS = 1_000;

  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private static int expectedSessions;
  private TestClusterMember leader;

  @BeforeAll
  static void start() {
    cluster =
        ClusterSpec.inDirectory(dir)
            .addFarm("f1", Farms.THREE_SERVICES)
            .addFarm("f2", Farms.THREE_SERVICES)
            .build();
    TestClusterMember leader = cluster.startPounds().start().awaitLeader();
    leader.pound("f1").simulateClientRequests("client-", SESSIONS);
    expectedSessions = SESSIONS;
  }

  @BeforeEach
  void awaitConvergence() {
    leader = cluster.awaitLeader();
    cluster.awaitSessionCount("f1", expectedSessions);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @Test
  void restoresSessionsIntoTheLeadersRestartedPound() {
    List<String> before = leader.pound("f1").sessions();

    // Kill every Pound, because leadership would otherwise move to a member whose Pound still runs.
    cluster.members().forEach(member -> member.pound("f1").kill());
    cluster.awaitThat(
        "the leader says that its Pound is away",
        () -> leader.status().filter(s -> !isPoundConnected(s)).isPresent());
    cluster.awaitSessionCount("f1", expectedSessions);
    leader.pound("f1").start();

    cluster.awaitThat(
        "the new Pound holds all", () -> leader.pound("f1").sessionCount() >= expectedSessions);
    assertThat(leader.pound("f1").sessions()).isEqualTo(before);
    leader.pound("f1").simulateClientRequests("after-", 10);
    expectedSessions += 10;
    cluster.awaitSessionCount("f1", expectedSessions);
    assertThat(cluster.awaitLeader()).isSameAs(leader);
    cluster.startPounds();
  }

  @Test
  void restoresSessionsAfterAllPoundsAndDaemonsRestart() {
    List<String> before = leader.pound("f1").sessions();
    cluster.members().forEach(member -> member.pound("f1").kill());
    cluster.killAll();

    cluster.startPounds().start();

    TestClusterMember now = cluster.awaitLeader();
    cluster.awaitThat(
        "the leader's Pound holds all", () -> now.pound("f1").sessionCount() >= expectedSessions);
    assertThat(now.pound("f1").sessions()).isEqualTo(before);
    cluster.awaitSessionCount("f1", expectedSessions);
  }

  /** Regression test for a defect in which only 2 of 31 sessions were replicated. */
  @Test
  void addingSessionToEmptyServiceDoesNotAffectOtherServices() {
    for (int i = 0; i < 30; i++) {
      leader.pound("f2").runSimulatorCommand("request 0/0 of-service-0-" + i);
    }
    cluster.awaitSessionCount("f2", 30);

    leader.pound("f2").runSimulatorCommand("request 0/1 first-of-service-1");
    leader.pound("f2").runSimulatorCommand("request 1/0 first-of-listener-1");

    cluster.awaitSessionCount("f2", 32);
    assertThat(leader.pound("f2").sessions()).hasSize(32);
  }

  private static boolean isPoundConnected(com.fasterxml.jackson.databind.JsonNode status) {
    return status.path("sources").path(0).path("connected").asBoolean();
  }
}
