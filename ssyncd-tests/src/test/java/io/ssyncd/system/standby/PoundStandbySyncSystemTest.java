package io.ssyncd.system.standby;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.FarmStatusJson;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests standby sync for Pound ({@code http.materialise = continuous}): followers' Pounds receive
 * the replicated sessions, whether or not they serve clients themselves.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("pound")
class PoundStandbySyncSystemTest {
  private static final int FIRST = 500;
  private static final int MORE = 50;
  private static final int FOLLOWER_SESSIONS = 20;

  @TempDir Path dir;

  private static JsonNode standbySyncStatus(TestClusterMember member) {
    JsonNode all = member.status().orElseThrow().path("materialise").path("sinks");
    return all.path(0);
  }

  @Test
  void sessionsCreatedOnLeaderOrFollowerReachEveryPound() {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .addFarm("f1", Farms.LONG_TTL)
            .addConfigLine("http.farms.f1.materialise = continuous")
            .addConfigLine("http.materialise-interval = 5 s");
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      TestClusterMember idle = cluster.followers().get(0);
      TestClusterMember followerWithTraffic = cluster.followers().get(1);
      leader.pound("f1").simulateClientRequests("first-", FIRST);
      cluster.awaitThat("an idle Pound has them", () -> idle.pound("f1").sessionCount() >= FIRST);
      cluster.awaitThat(
          "the other one as well", () -> followerWithTraffic.pound("f1").sessionCount() >= FIRST);

      followerWithTraffic.pound("f1").simulateClientRequests("astray-", FOLLOWER_SESSIONS);
      leader.pound("f1").simulateClientRequests("more-", MORE);
      int all = FIRST + FOLLOWER_SESSIONS + MORE;
      cluster.awaitSessionCount("f1", all);
      for (TestClusterMember member : cluster.members()) {
        cluster.awaitThat("every Pound has all", () -> member.pound("f1").sessionCount() >= all);
      }
      assertThat(followerWithTraffic.hasWarning("not-kept-current")).isFalse();

      cluster.awaitThat(
          "nothing is left to do", () -> standbySyncStatus(idle).path("lagEntries").asInt() == 0);
      assertThat(idle.hasWarning("follower-traffic")).as("our own writes are no traffic").isFalse();
      leader.kill();
      cluster.awaitLeader();
      cluster.awaitThat("it leads", () -> idle.runCtl("switch", "master").exitCode() == 0);
      cluster.awaitThat(
          "it collects", () -> FarmStatusJson.of(idle, "f1").path("ingesting").asBoolean());
      JsonNode report =
          idle.status().orElseThrow().path("sinks").path(0).path("lastReport").path(0);
      assertThat(report.path("applied").asInt()).as("of %s", report).isLessThanOrEqualTo(5);
      assertThat(report.path("unchanged").asInt()).isGreaterThanOrEqualTo(FIRST + MORE);
    }
  }

  @Test
  void followerRefillsItsRestartedPoundEvenIfClusterIsIdle() {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.LONG_TTL).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      TestClusterMember idle = cluster.followers().get(0);
      leader.pound("f1").simulateClientRequests("first-", FIRST);
      cluster.awaitSessionCount("f1", FIRST);
      cluster.awaitThat("an idle Pound has them", () -> idle.pound("f1").sessionCount() >= FIRST);
      cluster.awaitThat(
          "that is known", () -> standbySyncStatus(idle).path("lagEntries").asInt(-1) == 0);

      idle.pound("f1").kill();
      idle.pound("f1").start();
      cluster.awaitThat("it has them again", () -> idle.pound("f1").sessionCount() >= FIRST);
      cluster.awaitThat(
          "that is known", () -> standbySyncStatus(idle).path("lagEntries").asInt(-1) == 0);
      long writes = standbySyncStatus(idle).path("writes").asLong();
      leader.pound("f1").simulateClientRequests("more-", 1);
      cluster.awaitThat("the next is written", () -> idle.pound("f1").sessionCount() > FIRST);
      assertThat(standbySyncStatus(idle).path("writes").asLong())
          .as("no endless writes")
          .isLessThan(writes + 5);
    }
  }
}
