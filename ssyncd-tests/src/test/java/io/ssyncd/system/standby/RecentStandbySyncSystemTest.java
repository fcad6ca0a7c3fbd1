package io.ssyncd.system.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.FarmStatusJson;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.WriteReportJson;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests standby sync for xt_recent ({@code recent.materialise = continuous}): followers' kernel
 * tables are updated automatically.
 */
@Tag("xt-recent")
@ExtendWith(ShowsLogsOnFailure.class)
class RecentStandbySyncSystemTest {
  private static final int MANY = 60;

  @TempDir Path dir;
  private BalancerNetwork network;
  private DaemonCluster cluster;
  private TestClusterMember leader;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.createRecentTable("T4", false);
      balancer.createRecentTable("T6", true);
    }
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(network.hosts())
            .enableXtRecentReplication()
            .addConfigLine("recent.materialise = continuous")
            .addConfigLine("recent.materialise-interval = 100 ms")
            .addConfigLine("follower.cpu-percent = 30")
            .build();
    leader = cluster.start().awaitLeader();
  }

  @AfterEach
  void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  @Test
  void followersKeepTheirXtRecentTablesUpToDate() throws Exception {
    NetworkNamespace kernel = network.namespaceOf(leader);
    kernel.addLoopbackAddress("198.51.100.7");
    kernel.sendUdpPacketsToSelf("198.51.100.7", 2);
    for (int i = 1; i <= MANY; i++) {
      writeToRecentTable(kernel, "+203.0.113." + i);
    }
    awaitInEveryKernel(MANY + 1);

    for (int i = 1; i <= 20; i++) {
      writeToRecentTable(kernel, "-203.0.113." + i);
    }
    awaitInEveryKernel(MANY + 1 - 20);
    assertThat(addresses(kernel, "T4")).contains("198.51.100.7").doesNotContain("203.0.113.1");

    TestClusterMember follower = cluster.followers().get(0);
    writeToRecentTable(network.namespaceOf(follower), "+192.0.2.99");
    // Retry, because standby sync's once-a-minute scan may restore the deleted entry before the dry
    // run sees it.
    JsonNode dry =
        cluster.await(
            "a row that a hand took out", () -> deleteEntryAndDryRun(follower, "203.0.113.30"));
    assertThat(dry.path("extra").asInt()).as("put in by hand").isEqualTo(1);
    assertThat(dry.path("planned"))
        .extracting(JsonNode::asText)
        .containsExactly(
            "write 203.0.113.30: the entry is missing from the kernel table",
            "leave 192.0.2.99: the entry is not in the replicated state");
    follower.runCtl("write", "recent").assertSuccess();
    JsonNode again =
        WriteReportJson.of(follower.runCtl("-o", "json", "write", "recent", "T4").assertSuccess());
    assertThat(again.path("applied").asInt()).isZero();

    cluster.awaitThat("nothing is left to do", () -> lag(follower) == 0);
    follower.runCtl("switch", "master").assertSuccess();
    cluster.awaitThat(
        "it collects", () -> FarmStatusJson.of(follower, "*").path("ingesting").asBoolean());
    JsonNode sink = follower.status().orElseThrow().path("sinks").path(0);
    for (JsonNode report : sink.path("lastReport")) {
      assertThat(report.path("applied").asInt()).as("of %s", report).isZero();
      assertThat(report.path("refused").asInt()).as("of %s", report).isZero();
    }
    writeToRecentTable(network.namespaceOf(follower), "+203.0.113.200");
    cluster.awaitThat(
        "the old leader follows",
        () -> addresses(network.namespaceOf(leader), "T4").contains("203.0.113.200"));
  }

  private Optional<JsonNode> deleteEntryAndDryRun(TestClusterMember follower, String address) {
    try {
      writeToRecentTable(network.namespaceOf(follower), "-" + address);
      JsonNode dry =
          WriteReportJson.of(follower.runCtl("-o", "json", "write", "--dry-run", "recent", "T4"));
      return dry.path("applied").asInt() == 1 ? Optional.of(dry) : Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void awaitInEveryKernel(int entries) {
    cluster.awaitRecordCount("recent", "T4", entries);
    cluster.awaitThat(
        "the same in every kernel",
        () ->
            network.namespaces().stream()
                .allMatch(
                    each ->
                        new TreeSet<>(addresses(each, "T4"))
                            .equals(new TreeSet<>(addresses(network.namespaceOf(leader), "T4")))));
  }

  private static int lag(TestClusterMember member) {
    JsonNode standbySync = member.status().orElseThrow().path("materialise");
    return standbySync.path("sinks").path(0).path("lagEntries").asInt(-1);
  }

  private static void writeToRecentTable(NetworkNamespace kernel, String command)
      throws IOException {
    Files.writeString(kernel.recentTablesDirectory().resolve("T4"), command);
  }

  private static List<String> addresses(NetworkNamespace kernel, String table) {
    try {
      return Files.readAllLines(kernel.recentTablesDirectory().resolve(table)).stream()
          .map(row -> row.split(" ")[0].substring("src=".length()))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
