package io.ssyncd.system.membership;

import static java.util.concurrent.CompletableFuture.supplyAsync;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the exit codes of {@code status} as members fail, and the commands that still work without
 * a quorum.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("cluster")
class QuorumTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir Path dir;

  @Test
  void manualSessionRestoreWorksAfterQuorumLoss() throws IOException {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", 100);
      cluster.awaitSessionCount("f1", 100);
      List<String> sessions = leader.pound("f1").sessions();
      TestClusterMember survivor = cluster.followers().get(0);
      TestClusterMember other = cluster.followers().get(1);
      cluster.awaitThat("status says healthy", () -> survivor.runCtl("status").exitCode() == 0);

      other.kill();
      cluster.awaitThat("status says degraded", () -> survivor.runCtl("status").exitCode() == 1);
      leader.kill();
      cluster.awaitThat("status says no quorum", () -> survivor.runCtl("status").exitCode() == 2);
      assertThat(survivor.runCtl("health").exitCode()).isEqualTo(2);

      // Run the commands concurrently, because each waits for a quorum until its timeout.
      var refused = supplyAsync(() -> survivor.runCtl("-o", "json", "write", "http"));
      var cleared = supplyAsync(() -> survivor.runCtl("clear", "http"));
      ExternalCommand.ExitCodeAndOutput alone = survivor.runCtl("switch", "master");
      assertThat(refused.join().exitCode()).isEqualTo(75);
      assertThat(JSON.readTree(refused.join().stdout()).path("result").asText())
          .isEqualTo("unavailable");
      assertThat(cleared.join().exitCode()).isEqualTo(75);
      assertThat(alone.exitCode()).isEqualTo(75);
      assertThat(alone.stderr()).contains("did not become leader").doesNotContain("Exception");

      JsonNode written =
          JSON.readTree(
              survivor
                  .runCtl("-o", "json", "write", "--last-known", "http")
                  .assertSuccess()
                  .stdout());
      assertThat(written.path("lastKnown").asBoolean()).isTrue();
      assertThat(written.path("stateAgeMs").asLong()).isPositive();
      assertThat(survivor.pound("f1").sessions()).isEqualTo(sessions);
    }
  }

  @Test
  void readCommandsWarnAfterARestartWithoutQuorumAndFailOnARemovedMember() throws IOException {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", 3);
      cluster.awaitSessionCount("f1", 3);
      TestClusterMember removed = cluster.followers().get(0);
      ExternalCommand.ExitCodeAndOutput before = leader.runCtl("show", "http").assertSuccess();
      assertThat(before.stderr()).isEmpty();

      leader.runCtl("member", "remove", removed.name()).assertSuccess();
      cluster.awaitThat("count fails", () -> removed.runCtl("count", "http").exitCode() == 75);
      assertThat(removed.runCtl("find", "client-1").stderr()).contains("no longer part of");

      cluster.killAll();
      leader.start();
      cluster.awaitThat("the daemon responds", () -> leader.status().isPresent());
      ExternalCommand.ExitCodeAndOutput shown = leader.runCtl("show", "http").assertSuccess();
      assertThat(shown.stdout()).isEqualTo(before.stdout());
      assertThat(shown.stderr()).contains("may be behind");
      assertThat(leader.runCtl("count", "http").assertSuccess().stderr()).contains("may be behind");
      ExternalCommand.ExitCodeAndOutput found =
          leader.runCtl("-o", "json", "find", "client-1").assertSuccess();
      assertThat(found.stderr()).contains("may be behind");
      assertThat(JSON.readTree(found.stdout()).fieldNames())
          .toIterable()
          .containsExactly("version", "matches", "log", "counters", "more");
      assertThat(leader.runCtl("status").exitCode()).isEqualTo(2);
    }
  }
}
