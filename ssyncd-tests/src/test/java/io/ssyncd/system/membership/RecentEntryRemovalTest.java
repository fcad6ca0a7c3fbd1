package io.ssyncd.system.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.FarmStatusJson;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests that an address removed from an xt_recent table stays removed on all members, even if the
 * table becomes empty. The scenarios are a fail2ban unban and port knocking.
 */
@Tag("xt-recent")
@ExtendWith(ShowsLogsOnFailure.class)
class RecentEntryRemovalTest {
  private static final String CLIENT = "198.51.100.7";
  private static final Logger log = LoggerFactory.getLogger(RecentEntryRemovalTest.class);

  @TempDir static Path dir;
  private static BalancerNetwork network;
  private static DaemonCluster cluster;
  private TestClusterMember leader;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.addLoopbackAddress(CLIENT);
      addIptablesRule(
          balancer, "-p tcp --dport 8001 -m recent --update --seconds 3600 --name BANNED -j DROP");
      addIptablesRule(balancer, "-p udp --dport 4107 -m recent --set --name OPEN -j DROP");
      addIptablesRule(balancer, "-p udp --dport 4108 -m recent --remove --name OPEN -j DROP");
      addIptablesRule(
          balancer, "-p tcp --dport 2222 -m recent --rcheck --seconds 3600 --name OPEN -j ACCEPT");
      addIptablesRule(balancer, "-p tcp --dport 2222 -j DROP");
    }
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(network.hosts())
            .enableXtRecentReplication()
            .addConfigLine("recent.materialise = continuous")
            .addConfigLine("recent.materialise-interval = 100 ms")
            .addConfigLine("follower.cpu-percent = 30")
            .build();
  }

  private static void addIptablesRule(NetworkNamespace balancer, String rule) throws Exception {
    balancer.run("bash", "-c", "iptables-legacy -w -A INPUT " + rule);
  }

  @BeforeEach
  void startAllMembers() {
    leader = cluster.start().awaitLeader();
    cluster.awaitReplicatedStateConvergence();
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
  void unbannedClientStaysUnbannedOnAllMembers() throws Exception {
    assertUnbanPersists(Duration.ofSeconds(1));
  }

  @Test
  void portClosedByPortKnockingStaysClosedOnAllMembers() throws Exception {
    assertClosedPortPersists(Duration.ofSeconds(1));
  }

  @Test
  void deletedFirewallEntriesDoNotReappearWithinOneMinute() throws Exception {
    assertUnbanPersists(Duration.ofMinutes(1));
    assertClosedPortPersists(Duration.ofMinutes(1));
  }

  private void assertUnbanPersists(Duration time) throws Exception {
    assertThat(isDropped(leader, 8001)).isFalse();
    writeToBannedTable(leader, "+" + CLIENT);
    awaitEverywhere("BANNED", true);
    assertThat(isDropped(leader, 8001)).isTrue();

    writeToBannedTable(leader, "-" + CLIENT);

    assertClientStaysAbsent("BANNED", time);
    for (TestClusterMember member : cluster.members()) {
      assertThat(isDropped(member, 8001)).as("on %s", member.name()).isFalse();
    }
  }

  private void assertClosedPortPersists(Duration time) throws Exception {
    knock(4107);
    awaitEverywhere("OPEN", true);
    assertThat(isDropped(leader, 2222)).isFalse();

    knock(4108);

    assertClientStaysAbsent("OPEN", time);
    for (TestClusterMember member : cluster.members()) {
      assertThat(isDropped(member, 2222)).as("on %s", member.name()).isTrue();
    }
  }

  /**
   * The former leader's kernel still has the banned address, and its daemon learns of the removal
   * only from the Raft log.
   */
  @Test
  void rejoiningFormerLeaderDoesNotRestoreDeletedIpBan() throws Exception {
    writeToBannedTable(leader, "+" + CLIENT);
    awaitEverywhere("BANNED", true);
    leader.kill();
    TestClusterMember successor = cluster.awaitLeader();
    writeToBannedTable(successor, "-" + CLIENT);
    cluster.awaitRecordCount("recent", "BANNED", 0);
    assertThat(containsClient(leader, "BANNED")).isTrue();

    leader.start();
    cluster.awaitReplicatedStateConvergence();
    leader.runCtl("switch", "master").assertSuccess();
    cluster.awaitThat(
        "it collects", () -> FarmStatusJson.of(leader, "*").path("ingesting").asBoolean());

    assertClientStaysAbsent("BANNED", Duration.ofSeconds(1));
  }

  private void assertClientStaysAbsent(String table, Duration time) {
    long began = System.nanoTime();
    awaitEverywhere(table, false);
    log.info("out of {} on all members after {} ms", table, (System.nanoTime() - began) / 1000000);
    await()
        .during(time)
        .atMost(time.plus(DaemonCluster.TIMEOUT))
        .failFast(
            "it came back",
            () -> cluster.members().stream().anyMatch(member -> containsClient(member, table)))
        .until(() -> true);
    cluster.awaitRecordCount("recent", table, 0);
  }

  private void awaitEverywhere(String table, boolean present) {
    cluster.awaitThat(
        CLIENT + (present ? " in " : " out of ") + table,
        () ->
            cluster.members().stream()
                .allMatch(member -> containsClient(member, table) == present));
  }

  private static boolean containsClient(TestClusterMember member, String table) {
    try {
      Path rows = network.namespaceOf(member).recentTablesDirectory().resolve(table);
      return Files.readString(rows).contains("src=" + CLIENT + " ");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void writeToBannedTable(TestClusterMember member, String command)
      throws IOException {
    Files.writeString(
        network.namespaceOf(member).recentTablesDirectory().resolve("BANNED"), command + "\n");
  }

  private void knock(int port) throws Exception {
    network.namespaceOf(leader).run("bash", "-c", "echo > /dev/udp/" + CLIENT + "/" + port);
  }

  /**
   * Returns whether the firewall drops connections to the port. Nothing listens on the port, so an
   * allowed connection is refused immediately and a dropped connection times out.
   */
  private static boolean isDropped(TestClusterMember member, int port) throws Exception {
    String output =
        network
            .namespaceOf(member)
            .run(
                "bash",
                "-c",
                "timeout 1 bash -c '>/dev/tcp/" + CLIENT + "/" + port + "' 2>&1; echo ended $?");
    return output.endsWith("ended 124");
  }
}
