package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.daemon.DivergingStateDaemon;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code ssyncdctl diff} with a member whose replica has diverged. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
class MemberDiffTest {
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir Path dir;

  /**
   * Returns JVM options that run {@link DivergingStateDaemon}. The name of the real main class then
   * becomes an ordinary argument.
   */
  private static String divergingDaemonJavaOptions() throws Exception {
    Path lib =
        UnpackedDistribution.currentBuild().ssyncdctlPath().resolveSibling("../lib").normalize();
    Path tests =
        Path.of(
            DivergingStateDaemon.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    return "-cp " + lib + "/*:" + tests + " " + DivergingStateDaemon.class.getName();
  }

  private static int sessions(TestClusterMember member) {
    return member.status().orElseThrow().at("/sessions/http/f1").asInt();
  }

  @Test
  void diffListsDivergentRecordsWhenRunOnAnyMember() throws Exception {
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .addFarm("f1", Farms.LONG_TTL)
            .addConfigLine("cluster.digest-interval = 1 s")
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", divergingDaemonJavaOptions());
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      TestClusterMember good = cluster.followers().get(0);
      TestClusterMember bad = cluster.followers().get(1);
      leader.pound("f1").simulateClientRequests("client-", 500);
      cluster.awaitSessionCount("f1", 500);
      assertThat(good.runCtl("diff", leader.name(), bad.name()).exitCode()).isZero();

      Path garble = Files.createFile(bad.dataDirectory().resolveSibling("garble"));
      leader.pound("f1").simulateClientRequests("differs-", 2);
      cluster.awaitThat(
          "all have two more, though not the same",
          () -> cluster.members().stream().allMatch(member -> sessions(member) == 502));
      Files.delete(garble);

      for (TestClusterMember queried : cluster.members()) {
        ExternalCommand.ExitCodeAndOutput text = queried.runCtl("diff", leader.name(), bad.name());
        assertThat(text.exitCode()).as("%s", text).isEqualTo(65);
        assertThat(text.stdout()).contains("http f1", "differs-", "last access", "502");
        assertThat(text.stdout()).doesNotContain("client-");
      }
      ExternalCommand.ExitCodeAndOutput json =
          good.runCtl("-o", "json", "diff", "--limit", "1", leader.name(), bad.name());
      JsonNode diff = JSON.readTree(json.stdout());
      assertThat(diff.path("result").asText()).isEqualTo("differs");
      assertThat(diff.path("records")).hasSize(1);
      assertThat(diff.path("more").asBoolean()).isTrue();
      JsonNode record = diff.path("records").path(0);
      assertThat(record.at("/second/lastAccessMs").asLong())
          .isEqualTo(record.at("/first/lastAccessMs").asLong() + 1000);

      assertThat(bad.runCtl("diff", leader.name(), good.name()).exitCode()).isZero();
      ExternalCommand.ExitCodeAndOutput digest = good.runCtl("digest");
      assertThat(digest.exitCode()).isEqualTo(65);
      assertThat(digest.stdout().lines())
          .anyMatch(line -> line.startsWith("http") && line.contains("differs"));
      cluster.awaitThat("status says so", () -> leader.hasWarning("digest-differs"));
      assertThat(leader.runCtl("status").stdout()).contains("NOT IN SYNC");

      assertThat(good.runCtl("diff", leader.name(), "nobody").exitCode()).isEqualTo(64);
      bad.kill();
      ExternalCommand.ExitCodeAndOutput away = good.runCtl("diff", leader.name(), bad.name());
      assertThat(away.exitCode()).as("%s", away).isEqualTo(75);
      assertThat(away.stderr()).contains(bad.name());
    }
  }
}
