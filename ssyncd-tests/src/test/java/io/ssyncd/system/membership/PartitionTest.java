package io.ssyncd.system.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Farms;
import io.ssyncd.system.RecoveryAssertions;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.CommittedSessionKeyCollector;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.SteadyClientTraffic;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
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
 * Tests link failures and packet loss between balancers in network namespaces, under client
 * traffic.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("cluster")
class PartitionTest {
  private static final Logger log = LoggerFactory.getLogger(PartitionTest.class);
  private static final int CLIENTS_PER_SECOND = 100;
  private static final int SOME = 50;

  @TempDir static Path dir;
  private static final CommittedSessionKeyCollector acknowledged =
      new CommittedSessionKeyCollector();
  private static BalancerNetwork network;
  private static DaemonCluster cluster;
  private static SteadyClientTraffic clients;
  private TestClusterMember leader;
  private List<TestClusterMember> followers;

  @BeforeAll
  static void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(network.hosts())
            .useProductionElectionTimeout()
            .addFarm("f1", Farms.LONG_TTL)
            .build();
    clients = new SteadyClientTraffic(cluster, "f1", CLIENTS_PER_SECOND);
    cluster.startPounds().start().awaitLeader();
    acknowledged.startCollectingCommittedKeys(cluster);
  }

  /**
   * Starts client traffic. The tests share one cluster, so each test must repair its network
   * faults.
   */
  @BeforeEach
  void startTraffic() {
    leader = cluster.awaitLeader();
    followers = cluster.followers();
    clients.start();
    awaitAcknowledged(leader);
  }

  @AfterAll
  static void stop() throws Exception {
    acknowledged.close();
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  /** Waits until {@link #SOME} more sessions of the member's clients have been committed. */
  private void awaitAcknowledged(TestClusterMember member) {
    long before = acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(member));
    cluster.awaitThat(
        SOME + " more clients of " + member.name() + " acknowledged",
        () ->
            acknowledged.countKeysWithPrefix(clients.currentSessionKeyPrefix(member))
                >= before + SOME);
  }

  private TestClusterMember awaitSuccessor() {
    return cluster.await(
        "clients of another leader acknowledged",
        () ->
            followers.stream()
                .filter(
                    one ->
                        isIngesting(one)
                            && acknowledged.countKeysWithPrefix(
                                    clients.currentSessionKeyPrefix(one))
                                >= SOME)
                .findFirst());
  }

  private static boolean isIngesting(TestClusterMember member) {
    return member.status().filter(s -> s.path("state").asText().equals("INGESTING")).isPresent();
  }

  @Test
  void isolatedLeaderStopsIngestingAndReportsNoQuorum() throws Exception {
    long cut = System.nanoTime();
    network.disconnectFromNetwork(leader);
    cluster.awaitThat("the leader does not ingest any more", () -> !isIngesting(leader));
    log.info(
        "cut off, the leader stopped ingesting after {} ms; the election time-out is 500 ms",
        (System.nanoTime() - cut) / 1_000_000);
    cluster.awaitThat(
        "it says that it has no quorum", () -> leader.runCtl("status").exitCode() == 2);
    clients.stopTrafficTo(leader);
    leader.pound("f1").simulateClientRequests("alone-", SOME);
    TestClusterMember successor = awaitSuccessor();
    assertThat(acknowledged.countKeysWithPrefix("alone-")).isZero();

    network.reconnectToNetwork(leader);

    cluster.awaitThat(
        "its sessions are merged", () -> acknowledged.countKeysWithPrefix("alone-") == SOME);
    assertThat(RecoveryAssertions.assertRecovered(cluster, acknowledged, clients))
        .isSameAs(successor);
  }

  @Test
  void replicationContinuesWhenOneFollowersPacketsAreDropped() throws Exception {
    network.dropPackets(followers.get(0), leader);
    cluster.awaitThat("the leader misses it", () -> leader.runCtl("status").exitCode() == 1);
    awaitAcknowledged(leader);
    network.stopDroppingPackets(followers.get(0), leader);
    RecoveryAssertions.assertRecovered(cluster, acknowledged, clients);
  }

  @Test
  void leaderIsReplacedWhenItsOutgoingPacketsAreDropped() throws Exception {
    for (TestClusterMember follower : followers) {
      network.dropPackets(leader, follower);
    }
    awaitSuccessor();
    cluster.awaitThat("the mute leader does not ingest any more", () -> !isIngesting(leader));
    for (TestClusterMember follower : followers) {
      network.stopDroppingPackets(leader, follower);
    }
    RecoveryAssertions.assertRecovered(cluster, acknowledged, clients);
  }

  @Test
  void flappingLeaderLinkLosesNoAcknowledgedSession() throws Exception {
    network.flapLink(leader, 6, Duration.ofMillis(300));
    RecoveryAssertions.assertRecovered(cluster, acknowledged, clients);
  }

  @Test
  void flappingFollowerLinkLosesNoAcknowledgedSession() throws Exception {
    network.flapLink(followers.get(0), 6, Duration.ofMillis(300));
    awaitAcknowledged(cluster.awaitLeader());
    RecoveryAssertions.assertRecovered(cluster, acknowledged, clients);
  }
}
