package io.ssyncd.system.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.L4Farm;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests the {@code ssyncdctl} commands for nftables maps against the real kernel. */
@Tag("nftables")
@ExtendWith(ShowsLogsOnFailure.class)
class NftOperatorTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String MAP = "inet shop clients4";

  /** An nftables set with slashes in its name, like those that kube-proxy creates. */
  private static final String SET = "ip kube affinity-X/shop/tcp";

  @TempDir static Path dir;
  private static BalancerNetwork network;
  private static DaemonCluster cluster;
  private static TestClusterMember leader;
  private static TestClusterMember follower;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      L4Farm.loadNftRules(balancer, NftExample.RULES);
      balancer.run("nft", "add table ip kube");
      balancer.run("nft", "add set", SET, "{ type ipv4_addr; flags dynamic,timeout; timeout 3h; }");
      balancer.run("nft", "add chain ip kube in { type filter hook input priority 0; }");
      balancer.run("nft", "add rule ip kube in ip saddr @" + SET.split(" ")[2] + " accept");
      balancer.run("sysctl", "-qw", "net.ipv4.ip_forward=1");
    }
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(network.hosts())
            .setEnvironmentVariable(
                "SSYNCD_JAVA_OPTS", "-XX:TieredStopAtLevel=1 -Dssyncd.log.segment-bytes=1048576")
            .addConfigLine(NftExample.section())
            .addConfigLine("nft.maps = [\"inet shop clients*\", \"ip kube affinity-*\"]")
            .addConfigLine("nft.materialise = on-promotion")
            .build();
    leader = cluster.start().awaitLeader();
    follower = cluster.followers().get(0);
  }

  @BeforeEach
  void addClientElements() throws Exception {
    leader.runCtl("clear", "nft", "--yes").assertSuccess();
    network
        .namespaceOf(leader)
        .run("nft", "add element", MAP, "{ 10.9.1.1 : 0x200, 10.9.1.2 : 0x201 }");
    network.namespaceOf(leader).run("nft", "add element", SET, "{ 10.9.1.1 }");
    cluster.awaitRecordCount("nft", MAP, 2);
    cluster.awaitRecordCount("nft", SET, 1);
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
  void inspectionCommandsShowNftablesElements() throws IOException {
    assertThat(follower.runCtl("count", "nft").assertSuccess().stdout())
        .isEqualTo("# " + MAP + ": 2\n# " + SET + ": 1\n\n");
    assertThat(follower.runCtl("show", "nft", "inet", "shop", "clients4").assertSuccess().stdout())
        .matches(
            "# inet shop clients4\n"
                + " 10\\.9\\.1\\.1 -> 0x200, 5\\d\\d s left\n"
                + " 10\\.9\\.1\\.2 -> 0x201, 5\\d\\d s left\n\n");
    assertThat(follower.runCtl("show", "nft", SET).assertSuccess().stdout())
        .matches("# " + SET + "\n 10\\.9\\.1\\.1: 10\\d\\d\\d s left\n\n");
    assertThat(follower.runCtl("find", "10.9.1.1").assertSuccess().stdout())
        .contains("nft " + MAP + ", key 10.9.1.1\n  -> 0x200, ")
        .contains("nft " + SET + ", key 10.9.1.1\n")
        .contains("  assigned at log index ");
    assertThat(follower.runCtl("history", "10.9.1.2").assertSuccess().stdout())
        .contains("  put     -> 0x201, ");
    assertThat(follower.runCtl("diff", leader.name(), follower.name()).assertSuccess().stdout())
        .contains(MAP);
    assertThat(follower.runCtl("top", "--once").assertSuccess().stdout())
        .contains("nft " + MAP)
        .containsPattern("(?m)^inet shop clients4 .* 0x200 +1$");
    assertThat(follower.runCtl("status").assertSuccess().stdout())
        .contains("nft (all maps)", "nft " + MAP);
  }

  @Test
  void allMembersWarnWhenOneStandbyLosesItsNftablesRules() throws Exception {
    network.namespaceOf(follower).run("nft", "flush table inet shop");
    try {
      for (TestClusterMember member : cluster.members()) {
        cluster.awaitThat(
            member.name() + " reports it",
            () ->
                member
                    .runCtl("-o", "json", "status")
                    .stdout()
                    .contains("no active rule uses the map " + MAP));
      }
      assertThat(leader.runCtl("health").exitCode()).isEqualTo(1);
    } finally {
      L4Farm.loadNftRules(network.namespaceOf(follower), NftExample.RULES);
    }
    for (TestClusterMember member : cluster.members()) {
      cluster.awaitThat(
          member.name() + " is healthy", () -> member.runCtl("health").exitCode() == 0);
    }
  }

  @Test
  void showAndCountReportNoRecordsForUnknownMap() {
    for (String command : List.of("show", "count")) {
      assertThat(follower.runCtl(command, "nft", MAP).assertSuccess().stderr()).isEmpty();
      assertThat(follower.runCtl(command, "nft", "inet shop typo").assertSuccess().stderr())
          .contains("no records", "inet shop typo");
    }
  }

  @Test
  void nftJsonOutputMatchesTheDocumentedSchema() throws IOException {
    assertThat(runAndCheckSchema("show nft", "show", "nft").path("items")).hasSize(3);
    runAndCheckSchema("count", "count", "nft");
    runAndCheckSchema("find", "find", "10.9.1.1");
    runAndCheckSchema("history", "history", "10.9.1.1");
    runAndCheckSchema("diff", "diff", leader.name(), follower.name());
    runAndCheckSchema("top", "top", "--once");
    runAndCheckSchema("status", "status");
    runAndCheckSchema("write", "write", "nft", "--dry-run");
    runAndCheckSchema("purge", "purge", "--address", "10.9.1.2", "--yes");
    runAndCheckSchema("clear", "clear", "nft", "--yes");
  }

  private JsonNode runAndCheckSchema(String section, String... command) throws IOException {
    List<String> arguments = new ArrayList<>(List.of("-o", "json"));
    arguments.addAll(List.of(command));
    ExternalCommand.ExitCodeAndOutput result =
        follower.runCtl(arguments.toArray(String[]::new)).assertSuccess();
    JsonNode document = JSON.readTree(result.stdout());
    JsonSchema.of(section).assertValid(document);
    return document;
  }

  @Test
  void purgeAndClearRemoveElementsFromEveryKernel() {
    follower.runCtl("write", "nft").assertSuccess();
    cluster.awaitThat("in the follower's kernel", () -> kernelHasClient(follower, "10.9.1.1"));

    assertThat(follower.runCtl("purge", "--address", "10.9.1.1", "--yes").assertSuccess().stdout())
        .startsWith("purged 2 records: ")
        .doesNotContain("NOT");
    cluster.awaitThat(
        "out of all kernels",
        () -> cluster.members().stream().noneMatch(m -> kernelHasClient(m, "10.9.1.1")));
    assertThat(kernelHasClient(leader, "10.9.1.2")).isTrue();

    assertThat(leader.runCtl("clear", "nft", MAP, "--yes").assertSuccess().stderr())
        .contains("map " + MAP + ": 1 elements removed");
    cluster.awaitThat(
        "all maps are empty",
        () -> cluster.members().stream().noneMatch(m -> kernelHasClient(m, "10.9.1.2")));
    cluster.awaitRecordCount("nft", MAP, 0);
  }

  @Test
  void dryRunReportsPendingWritesWithoutChangingTheKernel() throws Exception {
    assertThat(follower.runCtl("write", "nft", MAP, "--dry-run").assertSuccess().stderr())
        .contains("nft " + MAP + ": 2 to write", "would write ");
    assertThat(kernelHasClient(follower, "10.9.1.1")).isFalse();

    assertThat(follower.runCtl("write", "nft").assertSuccess().stdout())
        .isEqualTo("nft data written\n");
    assertThat(kernelHasClient(follower, "10.9.1.1")).isTrue();
  }

  @Test
  void replicatesElementsAddedDuringPauseWhenReplicationResumes() throws Exception {
    assertThat(leader.runCtl("stop", "nft").assertSuccess().stdout())
        .isEqualTo("stopping nft sync service\n\n");
    network.namespaceOf(leader).run("nft", "add element", MAP, "{ 10.9.1.3 : 0x200 }");
    cluster.awaitThat(
        "who takes over does not write them", () -> follower.hasWarning("not-written"));
    cluster.awaitThat("the stop is a fault", () -> leader.hasWarning("stopped-but-serving"));
    cluster.awaitThat("it shows on a follower", () -> follower.runCtl("health").exitCode() == 1);

    leader.runCtl("start", "nft").assertSuccess();
    cluster.awaitRecordCount("nft", MAP, 3);
    assertThat(follower.hasWarning("not-written")).isFalse();
    cluster.awaitThat("the fault has cleared", () -> follower.runCtl("health").exitCode() == 0);
  }

  private static boolean kernelHasClient(TestClusterMember member, String client) {
    try {
      return network.namespaceOf(member).run("nft", "list ruleset").contains(client + " expires");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }
}
