package io.ssyncd.system.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A firewall blocks the cluster port in one direction. Real daemons, real nftables rules. */
@ExtendWith(ShowsLogsOnFailure.class)
class OneWayFaultTest {
  private static final Logger log = LoggerFactory.getLogger(OneWayFaultTest.class);

  /**
   * How long to observe a fault. A follower without leader contact attempts at least two elections
   * in this time.
   */
  private static final Duration OBSERVATION = Duration.ofSeconds(3);

  @TempDir Path dir;
  private BalancerNetwork network;
  private DaemonCluster cluster;
  private TestClusterMember leader;
  private TestClusterMember follower;
  private TestClusterMember other;
  private String port;
  private long term;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(network.hosts())
            .useProductionElectionTimeout()
            .build();
    cluster.start().awaitLeader();
    awaitRecovery();
    recordRoles();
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
  @Tag("cluster")
  void followerWithBlockedInboundPortWarnsAndDoesNotDeposeTheLeader() throws Exception {
    block(follower, "input", "tcp dport " + port + " drop");

    assertLeaderStays();
    cluster.awaitThat("the warning", () -> follower.hasWarning("inbound-blocked"));
    assertThat(warnings(follower))
        .contains(leader.name(), other.name(), "cannot connect to this host on port " + port)
        .doesNotContain("disks");
    assertThat(warnings(leader)).contains("blocks port " + port + " in one direction");
    assertThat(leader.hasWarning("inbound-blocked")).isFalse();

    unblock(follower);
    assertThat(term(leader)).isEqualTo(term);
  }

  @Test
  @Tag("cluster")
  void clusterHasALeaderUnderEveryOneWayFirewallFault() throws Exception {
    String toPort = "tcp dport " + port;
    String fromLeader = "ip saddr " + leader.host().address();
    assertLeaderSurvivesRule(follower, "input", toPort + " reject with tcp reset");
    assertLeaderSurvivesRule(follower, "input", toPort + " reject");
    assertLeaderSurvivesRule(follower, "output", toPort + " drop");
    assertLeaderSurvivesRule(follower, "output", toPort + " reject");
    assertLeaderSurvivesRule(follower, "input", fromLeader + " " + toPort + " drop");
    assertLeaderSurvivesRule(follower, "input", fromLeader + " drop");
    assertLeaderSurvivesRule(follower, "input", toPort + " tcp flags & (syn|ack) == syn drop");
    assertLeaderSurvivesRule(leader, "input", toPort + " drop");

    // Block traffic between the two followers. The leader is unaffected, but the followers could
    // not form a quorum if the leader failed.
    block(follower, "input", "ip saddr " + other.host().address() + " " + toPort + " drop");
    long since = System.nanoTime();
    cluster.awaitThat("a follower sees the fault", () -> !reachesAll(other));
    log.info("a fault between followers showed after {} ms", (System.nanoTime() - since) / 1000000);
    cluster.awaitThat("the warning", () -> follower.hasWarning("inbound-blocked"));
    assertThat(warnings(follower)).contains(other.name() + " cannot connect to this host");
    unblock(follower);
    assertThat(term(leader)).isEqualTo(term);

    TestClusterMember blockedLeader = leader;
    block(blockedLeader, "output", toPort + " drop");
    cluster.awaitThat("another member leads", () -> isLeader(follower) || isLeader(other));
    cluster.awaitThat(
        "the old leader follows", () -> term(blockedLeader) > term && !isLeader(blockedLeader));
    recordRoles();
    assertLeaderStays();
    unblock(blockedLeader);
    assertThat(term(leader)).isEqualTo(term);
  }

  private void assertLeaderSurvivesRule(TestClusterMember member, String hook, String rule)
      throws Exception {
    block(member, hook, rule);
    assertLeaderStays();
    unblock(member);
    assertThat(term(leader)).as("the term after %s %s", hook, rule).isEqualTo(term);
  }

  private void recordRoles() {
    leader = cluster.members().stream().filter(OneWayFaultTest::isLeader).findFirst().orElseThrow();
    List<TestClusterMember> followers = new ArrayList<>(cluster.members());
    followers.remove(leader);
    follower = followers.get(0);
    other = followers.get(1);
    port = leader.raftHostAndPort().substring(leader.raftHostAndPort().lastIndexOf(':') + 1);
    term = term(leader);
  }

  private void block(TestClusterMember member, String hook, String rule) throws Exception {
    log.info("{} gets the {} rule: {}", member.name(), hook, rule);
    String table = "table ip fault { chain rules { type filter hook %s priority 0; %s; }; }";
    network.namespaceOf(member).run("nft", table.formatted(hook, rule));
  }

  private void unblock(TestClusterMember member) throws Exception {
    network.namespaceOf(member).run("nft", "delete table ip fault");
    awaitRecovery();
  }

  private void awaitRecovery() {
    for (TestClusterMember member : cluster.members()) {
      cluster.awaitThat(
          member.name() + " has a quorum and no network warning",
          () -> hasQuorum(member) && reachesAll(member) && !member.hasWarning("inbound-blocked"));
    }
  }

  private void assertLeaderStays() {
    await()
        .during(OBSERVATION)
        .atMost(DaemonCluster.TIMEOUT)
        .failFast("the leader was deposed", () -> term(leader) != term)
        .until(() -> isLeader(leader));
  }

  private static boolean isLeader(TestClusterMember member) {
    return hasQuorum(member) && status(member).path("role").asText().equals("leader");
  }

  private static boolean hasQuorum(TestClusterMember member) {
    return member.status().filter(status -> status.path("quorum").asBoolean()).isPresent();
  }

  private static boolean reachesAll(TestClusterMember member) {
    return status(member).path("members").findValues("reachable").stream()
        .allMatch(JsonNode::asBoolean);
  }

  private static long term(TestClusterMember member) {
    return status(member).required("term").asLong();
  }

  private static String warnings(TestClusterMember member) {
    return status(member).path("warnings").toString();
  }

  private static JsonNode status(TestClusterMember member) {
    return member.status().orElseThrow();
  }
}
