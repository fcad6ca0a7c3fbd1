package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.PauseDurations;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs three balancers in separate network namespaces, with real xt_recent tables and a real
 * keepalived configured from deploy/keepalived. Tests both setups: the VIP moves only after
 * sessions are restored, or leadership follows the VIP.
 */
@ExtendWith(ShowsLogsOnFailure.class)
class KeepalivedTest {
  private static final Logger log = LoggerFactory.getLogger(KeepalivedTest.class);
  private static final int SESSIONS = 300;
  private static final int ENTRIES = 60;
  private static final int FAILOVERS = 2;

  @TempDir Path dir;
  private VipCluster balancers;
  private DaemonCluster cluster;

  @BeforeEach
  void assumeKeepalivedAndNamespaces() {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
  }

  @AfterEach
  void stop() throws Exception {
    if (balancers != null) {
      balancers.close();
    }
  }

  private TestClusterMember start(String example, String... lines) throws Exception {
    balancers = new VipCluster(dir, example, lines);
    cluster = balancers.cluster();
    balancers.start();
    TestClusterMember master = balancers.awaitServingLeader();
    master.pound(VipCluster.FARM).simulateClientRequests("first-", SESSIONS);
    Path table =
        balancers.network().namespaceOf(master).recentTablesDirectory().resolve(VipCluster.TABLE);
    for (int i = 1; i <= ENTRIES; i++) {
      Files.writeString(table, "+203.0.113." + i);
    }
    cluster.awaitRecordCount("http", VipCluster.FARM, SESSIONS);
    cluster.awaitRecordCount("recent", VipCluster.TABLE, ENTRIES);
    return master;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "vip-follows-leader.conf",
        "vip-follows-leader-no-pound.conf",
        "leadership-follows-vip.conf"
      })
  void examplesPassKeepalivedConfigCheck(String example) throws Exception {
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(1)) {
      String text = Files.readString(VipCluster.EXAMPLES.resolve(example));
      Path file = dir.resolve(example);
      Files.writeString(file, KeepalivedExample.installLivenessCheckScript(text, dir));
      KeepalivedProcess.validateConfig(network.namespaces().get(0), file);
    }
  }

  @Test
  @Tag("keepalived")
  void strictPromotionGateMovesVipOnlyAfterSessionsAreRestored() throws Exception {
    TestClusterMember master =
        start("vip-follows-leader.conf", "promotion.gate = strict", "promotion.deadline = 60 s");
    VipObserver observer = new VipObserver(balancers);
    observer.expectRecords(
        master.pound(VipCluster.FARM).sessions(), balancers.recentAddresses(master));
    PauseDurations addresses = new PauseDurations();
    PauseDurations verified = new PauseDurations();
    for (int round = 1; round <= FAILOVERS; round++) {
      TestClusterMember dead = master;
      List<TestClusterMember> living = new ArrayList<>(cluster.members());
      living.remove(dead);
      long died = System.nanoTime();
      balancers.crashHost(dead);
      awaitWhileCheckingVipHolders(
          observer,
          living,
          "a balancer that is ready",
          () -> living.stream().filter(one -> VipObserver.readTrackFile(one) == 100).findFirst());
      verified.add(died, System.nanoTime());
      TestClusterMember successor =
          awaitWhileCheckingVipHolders(
              observer,
              living,
              "the address on one that lives",
              () -> living.stream().filter(balancers::holdsVip).findFirst());
      addresses.add(died, System.nanoTime());

      balancers.bootHost(dead);
      master =
          awaitWhileCheckingVipHolders(
              observer,
              cluster.members(),
              "all three in sync, one with the address, which collects",
              this::findStableVipHolder);
      log.info("round {}: from {} to {}", round, dead.name(), successor.name());
    }
    observer.assertNoViolations();
    log.info("kill -9 of the leader's machine to the next one being ready: {}", verified);
    log.info("kill -9 of the leader's machine to the address on the next one: {}", addresses);
  }

  private <T> T awaitWhileCheckingVipHolders(
      VipObserver observer,
      List<TestClusterMember> living,
      String what,
      Supplier<Optional<T>> probe) {
    try {
      return cluster.await(
          what,
          () -> {
            observer.checkVipHolders(living);
            return probe.get();
          });
    } catch (AssertionError e) {
      e.addSuppressed(new IllegalStateException(balancers.keepalivedLogs()));
      throw e;
    }
  }

  /**
   * Returns the only VIP holder if it is the ingesting leader and all three members are in sync,
   * otherwise empty.
   */
  private Optional<TestClusterMember> findStableVipHolder() {
    List<TestClusterMember> holders = balancers.vipHolders(cluster.members());
    boolean stable =
        holders.size() == 1
            && VipCluster.isIngesting(holders.get(0))
            && cluster.statuses().size() == 3
            && cluster.statuses().stream().allMatch(status -> status.path("inSync").asBoolean());
    return stable ? Optional.of(holders.get(0)) : Optional.empty();
  }

  @Test
  @Tag("keepalived")
  void leadershipFollowsVipButIgnoresFlapping() throws Exception {
    // The first VIP holder is normally lb1, which has the highest priority, but another member may
    // be faster on a busy machine.
    TestClusterMember first =
        start(
            "leadership-follows-vip.conf",
            "promotion.follow-vip = true",
            "promotion.hold-down = 5 m");
    List<TestClusterMember> others = new ArrayList<>(cluster.members());
    others.remove(first);
    TestClusterMember second = others.get(0);
    // It may have held the VIP until the first one's daemon worked, which would count as a flap.
    second.stop();
    second.start();
    awaitReportedVipState(second, "elsewhere");

    moveVipTo(second);
    assertThat(balancers.awaitServingLeader()).isSameAs(second);
    assertThat(second.pound(VipCluster.FARM).sessions()).hasSize(SESSIONS);
    second.pound(VipCluster.FARM).simulateClientRequests("second-", SESSIONS);
    cluster.awaitRecordCount("http", VipCluster.FARM, 2 * SESSIONS);
    long requestCount = leadershipRequestCount(first) + leadershipRequestCount(second);
    assertThat(leadershipRequestCount(second)).as("how often it asked for leadership").isPositive();

    for (int i = 0; i < 2; i++) {
      moveVipTo(first);
      awaitReportedVipState(first, "here");
      moveVipTo(second);
      awaitReportedVipState(second, "here");
    }

    cluster.awaitThat("flaps are warned of", () -> first.hasWarning("vip-flaps"));
    assertThat(leadershipRequestCount(first) + leadershipRequestCount(second))
        .as("how often it was asked for, flaps included")
        .isEqualTo(requestCount);
  }

  /** Returns the number of leadership requests in the member's log. */
  private static long leadershipRequestCount(TestClusterMember member) {
    return member
        .readDaemonLog()
        .lines()
        .filter(line -> line.contains("Requesting leadership because"))
        .count();
  }

  /**
   * Moves the VIP to the member by changing the VRRP priorities and reloading keepalived, as an
   * operator would.
   */
  private void moveVipTo(TestClusterMember member) {
    for (TestClusterMember each : cluster.members()) {
      balancers.configureKeepalived(each, each == member ? 103 : 50);
      balancers.keepalived(each).reload();
    }
    cluster.awaitThat(
        "the address on " + member.name(),
        () -> balancers.vipHolders(cluster.members()).equals(List.of(member)));
  }

  private void awaitReportedVipState(TestClusterMember member, String vip) {
    cluster.awaitThat(
        member.name() + " knows that the address is " + vip,
        () ->
            member
                .status()
                .filter(s -> s.path("keepalived").path("vip").asText().equals(vip))
                .isPresent());
  }

  /**
   * In the configuration of release 1.2.0, keepalived's {@code vrrp_track_process} detects the dead
   * daemon and overrides the value left in the track file.
   */
  @Test
  @Tag("keepalived")
  void killedDaemonLosesVipDespiteStaleTrackFile() throws Exception {
    TestClusterMember master =
        start(VipCluster.EXAMPLE_OF_1_2_0.toString(), "promotion.gate = strict");
    cluster.awaitThat(
        "the notice about the guard", () -> master.hasWarning("keepalived-unguarded"));
    cluster.awaitThat("a healthy status", () -> master.runCtl("status").exitCode() == 0);
    assertThat(master.runCtl("status").stdout().replaceAll("\\s+", " "))
        .contains("ssyncd-alive guard " + master.keepalivedTrackFile());
    master.kill();
    cluster.awaitThat("no address on it", () -> !balancers.holdsVip(master));
    assertThat(VipObserver.readTrackFile(master)).as("what kill -9 leaves").isEqualTo(100);
    TestClusterMember successor = balancers.awaitServingLeader();
    assertThat(successor).isNotSameAs(master);
    assertThat(successor.pound(VipCluster.FARM).sessions()).hasSize(SESSIONS);
    assertThat(balancers.keepalived(master).readLog()).contains("Quorum lost for tracked process");
  }

  @Test
  @Tag("keepalived")
  void vipMovesToNextLeaderAfterDaemonIsKilled() throws Exception {
    TestClusterMember master = start("vip-follows-leader.conf", "promotion.gate = strict");
    master.kill();
    List<TestClusterMember> others = new ArrayList<>(cluster.members());
    others.remove(master);
    TestClusterMember successor =
        cluster.await(
            "a balancer that is ready",
            () -> others.stream().filter(one -> VipObserver.readTrackFile(one) == 100).findFirst());
    cluster.awaitThat(
        "a low value on the former holder", () -> VipObserver.readTrackFile(master) < 0);
    cluster.awaitThat(
        "the address on the next leader alone",
        () -> balancers.vipHolders(cluster.members()).equals(List.of(successor)));
    cluster.awaitThat("it collects", () -> VipCluster.isIngesting(successor));
    assertThat(successor.pound(VipCluster.FARM).sessions()).hasSize(SESSIONS);
  }
}
