package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.keepalived.VipCluster;
import io.ssyncd.system.keepalived.VipObserver;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Two of three balancers die. The third receives the VIP and serves without a quorum, and its new
 * sessions must be replicated later.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("failover")
class ServingWithoutQuorumTest {
  private static final String VIP = "198.51.100.100";
  private static final int BEFORE = 100;
  private static final int ALONE = 50;

  @TempDir Path dir;
  private BalancerNetwork network;
  private DaemonCluster cluster;
  private @Nullable TestClusterMember holder;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    network = BalancerNetwork.createWithBalancers(3);
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(network.hosts())
            .addFarm("f1", Farms.LONG_TTL)
            .addConfigLine("promotion.vip = [\"" + VIP + "\"]")
            .addConfigLine("promotion.deadline = 2 s")
            // Use a long hold-down, so that its expiry cannot be what moves leadership to the VIP
            // holder.
            .addConfigLine("promotion.hold-down = 10 m")
            .build();
    cluster.startPounds().start();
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

  private static Optional<TestClusterMember> findInState(String state, List<TestClusterMember> of) {
    return of.stream()
        .filter(one -> one.status().filter(s -> s.path("state").asText().equals(state)).isPresent())
        .findFirst();
  }

  private TestClusterMember awaitElected(List<TestClusterMember> of) {
    return cluster.await(
        "an elected member that is done with its sinks", () -> findInState("VERIFIED", of));
  }

  /**
   * Moves the VIP to the elected leader and waits until that leader ingests. Follows further
   * elections, which can occur on a busy machine.
   */
  private TestClusterMember awaitServing() {
    return cluster.await(
        "a leader that has the address and collects",
        () -> {
          findInState("VERIFIED", cluster.members()).ifPresent(this::moveVip);
          return findInState("INGESTING", cluster.members());
        });
  }

  private void moveVip(TestClusterMember to) {
    if (to == holder) {
      return;
    }
    try {
      if (holder != null) {
        network.namespaceOf(holder).run("ip", "addr", "del", VIP + "/32", "dev", "lo");
      }
      network.namespaceOf(to).addLoopbackAddress(VIP);
      holder = to;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  @Test
  void sessionsCreatedDuringQuorumLossReachTheNextLeader() throws Exception {
    TestClusterMember first = awaitServing();
    first.pound("f1").simulateClientRequests("before-", BEFORE);
    cluster.awaitSessionCount("f1", BEFORE);
    List<String> before = first.pound("f1").sessions();

    List<TestClusterMember> dead = new ArrayList<>(cluster.members());
    TestClusterMember survivor = dead.remove(first == dead.get(0) ? 1 : 0);
    dead.forEach(TestClusterMember::simulatePowerLoss);
    moveVip(survivor);

    cluster.awaitThat(
        "the survivor wrote by itself what it knew",
        () -> survivor.pound("f1").sessions().equals(before));
    cluster.awaitThat("it says that it serves alone", () -> survivor.hasWarning("served-alone"));
    assertThat(VipObserver.readTrackFile(survivor)).isEqualTo(50);
    assertThat(survivor.status().orElseThrow().path("keepalived").path("trackWhy").asText())
        .contains("no quorum");

    survivor.pound("f1").kill();
    survivor.pound("f1").start();
    cluster.awaitThat(
        "the Pound that took its place was written as well",
        () -> survivor.pound("f1").sessions().equals(before));
    survivor.pound("f1").simulateClientRequests("alone-", ALONE);

    // Suspend the survivor so that one of the restarted members wins the election.
    survivor.suspend();
    cluster.startPounds();
    dead.forEach(TestClusterMember::start);
    assertThat(awaitElected(dead)).isNotSameAs(survivor);
    survivor.resume();

    cluster.awaitThat("it leads and collects", () -> VipCluster.isIngesting(survivor));
    cluster.awaitSessionCount("f1", BEFORE + ALONE);
    cluster.awaitThat("it owes nothing any more", () -> !survivor.hasWarning("served-alone"));
  }

  @Test
  void wipedMemberLeavesTheVipToAMemberWithRecords() throws Exception {
    TestClusterMember intact = awaitServing();
    intact.pound("f1").simulateClientRequests("before-", BEFORE);
    cluster.awaitSessionCount("f1", BEFORE);
    TestClusterMember wiped = cluster.members().get(intact == cluster.members().get(0) ? 1 : 0);
    cluster.members().forEach(TestClusterMember::simulatePowerLoss);
    wiped.deleteDataDirectory();
    moveVip(wiped);
    cluster.startPounds();

    wiped.start();
    cluster.awaitThat(
        "the wiped member claims the VIP",
        () -> wiped.status().isPresent() && VipObserver.readTrackFile(wiped) == 50);
    intact.start();

    cluster.awaitThat("the wiped member yields", () -> VipObserver.readTrackFile(wiped) == -50);
    assertThat(wiped.runCtl("status", "--verbose").stdout().replaceAll("\\s+", " "))
        .contains("no-data: this member has no records yet, but " + intact.name() + " has");
    assertThat(VipObserver.readTrackFile(intact)).isZero();
  }
}
