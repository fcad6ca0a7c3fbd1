package io.ssyncd.system.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the replication of real xt_recent tables on an unpatched kernel, with three balancers in
 * separate network namespaces.
 */
@Tag("xt-recent")
@ExtendWith(ShowsLogsOnFailure.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class KernelTablesTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int MANY = 80;

  @TempDir static Path dir;
  private static BalancerNetwork network;
  private static DaemonCluster cluster;
  private TestClusterMember leader;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.createRecentTable("T4", false);
      balancer.createRecentTable("T6", true);
    }
    cluster =
        ClusterSpec.inDirectory(dir)
            .disableStandbySync()
            .onHosts(network.hosts())
            .enableXtRecentReplication()
            .build();
  }

  /** Starts any stopped daemons and empties all xt_recent tables. */
  @BeforeEach
  void clear() {
    leader = cluster.start().awaitLeader();
    cluster.awaitReplicatedStateConvergence();
    leader.runCtl("clear", "recent").assertSuccess();
    cluster.awaitRecordCount("recent", "T4", 0);
    cluster.awaitRecordCount("recent", "T6", 0);
    for (String table : List.of("T4", "T6")) {
      cluster.awaitThat(
          "empty kernels",
          () ->
              network.namespaces().stream()
                  .allMatch(balancer -> addresses(balancer, table).isEmpty()));
    }
  }

  @AfterAll
  static void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  @Test
  void xtRecentEntriesSurviveFailover() throws Exception {
    NetworkNamespace kernel = network.namespaceOf(leader);
    kernel.addLoopbackAddress("198.51.100.7");
    kernel.addLoopbackAddress("2001:db8::7");
    kernel.sendUdpPacketsToSelf("198.51.100.7", 2);
    kernel.sendUdpPacketsToSelf("2001:db8::7", 1);
    for (int i = 1; i <= MANY; i++) {
      Files.writeString(kernel.recentTablesDirectory().resolve("T4"), "+203.0.113." + i);
    }
    cluster.awaitRecordCount("recent", "T4", MANY + 1);
    cluster.awaitRecordCount("recent", "T6", 1);
    List<String> v4 = addresses(kernel, "T4");

    leader.kill();

    TestClusterMember successor = cluster.awaitLeader();
    NetworkNamespace successorKernel = network.namespaceOf(successor);
    assertThat(addresses(successorKernel, "T4")).containsExactlyInAnyOrderElementsOf(v4);
    assertThat(addresses(successorKernel, "T6"))
        .containsExactly("2001:0db8:0000:0000:0000:0000:0000:0007");
    assertThat(successor.status().orElseThrow().path("state").asText()).isEqualTo("INGESTING");
    cluster.awaitRecordCount("recent", "T4", MANY + 1);
    Files.writeString(successorKernel.recentTablesDirectory().resolve("T4"), "+203.0.113.200");
    cluster.awaitRecordCount("recent", "T4", MANY + 2);
  }

  @Test
  void writeCommandKeepsExistingXtRecentEntriesOnUnpatchedKernel() throws Exception {
    Files.writeString(
        network.namespaceOf(leader).recentTablesDirectory().resolve("T4"), "+203.0.113.1");
    cluster.awaitRecordCount("recent", "T4", 1);
    TestClusterMember follower = cluster.followers().get(0);
    NetworkNamespace kernel = network.namespaceOf(follower);
    Files.writeString(kernel.recentTablesDirectory().resolve("T4"), "+192.0.2.99");
    Files.writeString(kernel.recentTablesDirectory().resolve("T6"), "+2001:db8::99");

    ExternalCommand.ExitCodeAndOutput result = follower.runCtl("write", "recent").assertSuccess();

    assertThat(result.stdout()).isEqualTo("writing datarecent data written correclty\n");
    assertThat(addresses(kernel, "T4")).contains("203.0.113.1", "192.0.2.99");
    assertThat(addresses(kernel, "T6")).hasSize(1);
  }

  /**
   * The test deletes one replicated entry from the follower's kernel table and adds one
   * unreplicated entry.
   */
  @Test
  void writeCommandRestoresEntryMissingFromFollowersKernel() throws Exception {
    for (int i = 1; i <= MANY; i++) {
      Files.writeString(
          network.namespaceOf(leader).recentTablesDirectory().resolve("T4"),
          "+203.0.113." + i + "\n");
    }
    cluster.awaitRecordCount("recent", "T4", MANY);
    TestClusterMember follower = cluster.followers().get(0);
    follower.runCtl("write", "recent").assertSuccess();
    Path table = network.namespaceOf(follower).recentTablesDirectory().resolve("T4");
    Files.writeString(table, "-203.0.113.7\n");
    Files.writeString(table, "+192.0.2.99\n");

    JsonNode dry =
        reportForTableT4(
            follower.runCtl("-o", "json", "write", "--dry-run", "recent").assertSuccess());
    assertThat(addresses(network.namespaceOf(follower), "T4")).doesNotContain("203.0.113.7");
    JsonNode written =
        reportForTableT4(follower.runCtl("-o", "json", "write", "recent").assertSuccess());
    JsonNode again =
        reportForTableT4(follower.runCtl("-o", "json", "write", "recent").assertSuccess());

    assertThat(dry.path("applied").asInt()).isEqualTo(1);
    assertThat(dry.path("unchanged").asInt()).isEqualTo(MANY - 1);
    assertThat(dry.path("extra").asInt()).isEqualTo(1);
    assertThat(written.path("applied").asInt()).isEqualTo(1);
    assertThat(written.path("mismatched").asInt()).isZero();
    assertThat(addresses(network.namespaceOf(follower), "T4"))
        .hasSize(MANY + 1)
        .contains("203.0.113.7", "192.0.2.99");
    assertThat(again.path("applied").asInt()).isZero();
    assertThat(again.path("unchanged").asInt()).isEqualTo(MANY);
    assertThat(again.path("removed").asInt()).isZero();
  }

  private static JsonNode reportForTableT4(ExternalCommand.ExitCodeAndOutput result)
      throws IOException {
    for (JsonNode scope : JSON.readTree(result.stdout()).path("scopes")) {
      if (scope.path("scope").asText().equals("T4")) {
        return scope;
      }
    }
    throw new AssertionError("no T4 in " + result.stdout());
  }

  /** Runs last, because its extra table would record the packets of the other tests. */
  @Test
  @Order(Integer.MAX_VALUE)
  void writeCommandReportsMissingKernelTableAndWritesTheOthers() throws Exception {
    TestClusterMember follower = cluster.followers().get(0);
    network.namespaceOf(leader).createRecentTable("OnlyHere", false);
    Files.writeString(
        network.namespaceOf(leader).recentTablesDirectory().resolve("OnlyHere"), "+203.0.113.1");
    Files.writeString(
        network.namespaceOf(leader).recentTablesDirectory().resolve("T4"), "+203.0.113.2");
    cluster.awaitRecordCount("recent", "OnlyHere", 1);
    cluster.awaitRecordCount("recent", "T4", 1);

    ExternalCommand.ExitCodeAndOutput text = follower.runCtl("write", "recent");
    ExternalCommand.ExitCodeAndOutput json = follower.runCtl("-o", "json", "write", "recent");

    assertThat(text.exitCode()).isEqualTo(65);
    assertThat(text.stdout()).isEqualTo("writing dataerror writing recent data\n");
    assertThat(text.stderr()).contains("OnlyHere").contains("table-missing");
    JsonNode report = JSON.readTree(json.stdout());
    assertThat(report.path("result").asText()).isEqualTo("partial");
    for (JsonNode scope : report.path("scopes")) {
      boolean missing = scope.path("scope").asText().equals("OnlyHere");
      assertThat(scope.path("reasons").path("table-missing").asInt()).isEqualTo(missing ? 1 : 0);
    }
    assertThat(addresses(network.namespaceOf(follower), "T4")).containsExactly("203.0.113.2");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void clearCommandResetsHitCountAcrossTheCluster(boolean onTheLeader) throws Exception {
    NetworkNamespace kernel = network.namespaceOf(leader);
    kernel.addLoopbackAddress("198.51.100.7");
    kernel.sendUdpPacketsToSelf("198.51.100.7", 5);
    cluster.awaitRecordCount("recent", "T4", 1);
    TestClusterMember follower = cluster.followers().get(0);
    follower.runCtl("write", "recent").assertSuccess();

    ExternalCommand.ExitCodeAndOutput result =
        onTheLeader
            ? leader.runCtl("clear", "recent", "table", "T4").assertSuccess()
            : follower.runCtl("clear", "recent").assertSuccess();

    assertThat(result.stderr()).contains("table T4: 1 entries removed");
    cluster.awaitThat(
        "empty kernels",
        () ->
            network.namespaces().stream()
                .allMatch(balancer -> addresses(balancer, "T4").isEmpty()));
    cluster.awaitRecordCount("recent", "T4", 0);

    kernel.sendUdpPacketsToSelf("198.51.100.7", 1);
    cluster.awaitRecordCount("recent", "T4", 1);
    assertThat(hitCount(follower)).isEqualTo(1);

    leader.kill();
    TestClusterMember successor = cluster.awaitLeader();
    cluster.awaitRecordCount("recent", "T4", 1);
    assertThat(hitCount(successor)).isEqualTo(1);
  }

  /** Returns the number of packet timestamps in the only replicated xt_recent entry. */
  private static int hitCount(TestClusterMember member) throws IOException {
    JsonNode shown =
        JSON.readTree(member.runCtl("-o", "json", "show", "recent").assertSuccess().stdout());
    return shown.findValue("stampsMs").size();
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
