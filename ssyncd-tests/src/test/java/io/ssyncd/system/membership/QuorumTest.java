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
@Tag("long")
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
}
