package io.ssyncd.system.commands;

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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code ssyncdctl digest} with equal replicas, with an unreachable member, and without a
 * quorum.
 */
@ExtendWith(ShowsLogsOnFailure.class)
class DigestTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir Path dir;

  @Tag("commands")
  @Test
  void comparesMemberDigestsAndReportsUnreachableMembers() throws IOException {
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir).addFarm("f1", Farms.ONE_SERVICE).build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      leader.pound("f1").simulateClientRequests("client-", 100);
      cluster.awaitSessionCount("f1", 100);
      TestClusterMember follower = cluster.followers().get(0);
      TestClusterMember other = cluster.followers().get(1);

      ExternalCommand.ExitCodeAndOutput text = follower.runCtl("digest").assertSuccess();
      assertThat(text.stdout()).contains("lb1").contains("lb2").contains("lb3").contains("http");
      JsonNode report =
          JSON.readTree(leader.runCtl("-o", "json", "digest").assertSuccess().stdout());
      assertThat(report.path("version").asInt()).isEqualTo(1);
      assertThat(report.path("result").asText()).isEqualTo("equal");
      assertThat(report.path("members")).hasSize(3);
      assertThat(report.path("scopes").path(0).findValuesAsText("records"))
          .containsExactly("100", "100", "100");

      // A killed member is reported as unreachable, and takes part in the comparison again after
      // its restart.
      other.kill();
      cluster.awaitThat(
          "the dead one is named",
          () -> follower.runCtl("digest").stdout().contains("unreachable"));
      assertThat(follower.runCtl("digest").exitCode()).isEqualTo(75);
      other.start();
      cluster.awaitThat("all are equal again", () -> follower.runCtl("digest").exitCode() == 0);

      other.kill();
      leader.kill();
      assertThat(follower.runCtl("digest").exitCode()).isEqualTo(75);
    }
  }
}
