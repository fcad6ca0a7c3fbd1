package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests where real keepalived processes move the VIP during handovers, daemon hangs and short
 * pauses.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class VipMovementTest {
  private static final Logger log = LoggerFactory.getLogger(VipMovementTest.class);
  private static final int ROUNDS = Integer.getInteger("ssyncd.rounds", 2);
  private static final int SESSIONS = 300;
  private static final String FOLLOW_VIP = "follow-vip";

  @TempDir Path dir;
  private VipCluster balancers;
  private DaemonCluster cluster;
  private String setup;

  private interface Action {
    void on(TestClusterMember leader) throws Exception;
  }

  @BeforeEach
  void requireRootAndKeepalived() {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
  }

  @AfterEach
  void stop() throws Exception {
    if (balancers != null) {
      balancers.close();
    }
  }

  /**
   * Starts the cluster and creates sessions.
   *
   * @param gate a value of {@code promotion.gate}, or {@link #FOLLOW_VIP}
   * @param heartbeat whether keepalived runs the {@code ssyncd_alive} check; false reproduces the
   *     examples of release 1.0.0
   */
  private void start(String gate, boolean heartbeat) throws Exception {
    setup = gate + (heartbeat ? "" : ", 1.0.0 example");
    boolean follows = gate.equals(FOLLOW_VIP);
    String file = follows ? "leadership-follows-vip.conf" : "vip-follows-leader.conf";
    String text =
        Files.readString(
            heartbeat ? VipCluster.EXAMPLES.resolve(file) : VipCluster.EXAMPLE_OF_1_2_0);
    text = gate.equals("priority") ? KeepalivedExample.forPriorityGate(text) : text;
    if (!heartbeat) {
      text = text.replaceAll("(?s)vrrp_script ssyncd_alive .*?}| +ssyncd_alive\n", "");
      if (gate.equals("priority")) {
        text = text.replace("init_file -254", "init_file 0").replace("weight 0", "weight -150");
      }
    }
    String line = follows ? "promotion.follow-vip = true" : "promotion.gate = " + gate;
    balancers = new VipCluster(dir, new KeepalivedExample(text), line);
    cluster = balancers.cluster();
    balancers.start();
    awaitStableVipHolder().pound(VipCluster.FARM).simulateClientRequests("first-", SESSIONS);
    cluster.awaitRecordCount("http", VipCluster.FARM, SESSIONS);
  }

  /** Waits until one member serves and no member has had a warning about the VIP for a while. */
  private TestClusterMember awaitStableVipHolder() {
    TestClusterMember unused = balancers.awaitServingLeader();
    await()
        .atMost(DaemonCluster.TIMEOUT)
        .during(Duration.ofMillis(1500))
        .until(
            () ->
                cluster.members().stream()
                    .allMatch(
                        each ->
                            each.isAliveAndNotSuspended()
                                && each.status().isPresent()
                                && !each.hasWarning("vip-refused")
                                && !each.hasWarning("vip-elsewhere")));
    return balancers.awaitServingLeader();
  }

  /** Returns the standby with the lowest VRRP priority. */
  private TestClusterMember lowestPriorityStandby(TestClusterMember leader) {
    List<TestClusterMember> members = cluster.members();
    return members.get(members.get(2) == leader ? 1 : 2);
  }

  private void switchTo(TestClusterMember member) {
    member.runCtl("switch", "master").assertSuccess();
  }

  /**
   * Runs an action on the leader and waits for another member to serve. Returns the names of the
   * members that acquired the VIP meanwhile.
   */
  private List<String> recordVipMoves(String what, TestClusterMember leader, Action action)
      throws Exception {
    List<TestClusterMember> others =
        cluster.members().stream().filter(each -> each != leader).toList();
    try (VipMovementRecorder path = new VipMovementRecorder(balancers)) {
      action.on(leader);
      cluster.awaitThat(
          "another member serves after " + what,
          () -> balancers.vipHolders(others).stream().anyMatch(VipCluster::isIngesting));
      log.info("{}, {} on {}: {}", setup, what, leader.name(), path);
      return path.newVipHolderNames();
    }
  }

  /**
   * Runs an action on the leader and asserts that the VIP moves only once, to the new leader.
   * Returns the previous leader.
   */
  private TestClusterMember assertVipMovesDirectly(String what, Action action) throws Exception {
    TestClusterMember leader = awaitStableVipHolder();
    List<String> arrivals = recordVipMoves(what, leader, action);
    assertThat(arrivals).as(what).containsExactly(balancers.awaitServingLeader().name());
    return leader;
  }

  /**
   * Kills the leader's Pound, and asserts that the VIP reaches the new leader. Returns the previous
   * leader. That member cannot serve, so it keeps the VIP for only a second. If the promotion takes
   * longer, only the strict gate prevents the other standby from holding the VIP meanwhile. The
   * scenarios {@code leaders-proxy-dies*} test both cases on a simulated clock.
   */
  private TestClusterMember assertVipLeavesDeadPound(String gate) throws Exception {
    if (gate.equals("strict")) {
      return assertVipMovesDirectly("a dead Pound", balancers::killPound);
    }
    TestClusterMember leader = awaitStableVipHolder();
    assertThat(recordVipMoves("a dead Pound", leader, balancers::killPound))
        .containsOnlyOnce(balancers.awaitServingLeader().name())
        .doesNotContain(leader.name());
    return leader;
  }

  @ParameterizedTest
  @CsvSource({"priority, true", "strict, true", "priority, false", "strict, false"})
  @Tag("keepalived")
  void everyKindOfHandoverMovesVipDirectlyToNewLeader(String gate, boolean heartbeat)
      throws Exception {
    start(gate, heartbeat);
    assertVipMovesDirectly("switch", leader -> switchTo(lowestPriorityStandby(leader)));
    assertVipMovesDirectly(
            "maintenance on", leader -> leader.runCtl("maintenance", "on").assertSuccess())
        .runCtl("maintenance", "off")
        .assertSuccess();
    assertVipMovesDirectly("SIGTERM", TestClusterMember::stop).start();
    balancers.startPound(assertVipLeavesDeadPound(gate));
    assertVipMovesDirectly("drain", leader -> leader.runCtl("drain").assertSuccess());
  }

  @ParameterizedTest
  @ValueSource(strings = {"priority", "strict", FOLLOW_VIP})
  @Tag("keepalived")
  void hungDaemonLosesTheVipButBrieflyPausedDaemonKeepsIt(String gate) throws Exception {
    start(gate, true);
    for (int round = 0; round < ROUNDS; round++) {
      assertPauseKeepsVip(awaitStableVipHolder());
      TestClusterMember hung = awaitStableVipHolder();
      assertThat(recordVipMoves("a hang", hung, TestClusterMember::suspend)).isNotEmpty();
      cluster.awaitThat("the hung member has lost the VIP", () -> !balancers.holdsVip(hung));
      hung.resume();
    }
  }

  private void assertPauseKeepsVip(TestClusterMember leader) throws Exception {
    try (VipMovementRecorder path = new VipMovementRecorder(balancers)) {
      leader.suspend();
      TimeUnit.SECONDS.sleep(1); // This sleep is the injected pause, not a wait for a condition.
      leader.resume();
      TestClusterMember next = awaitStableVipHolder();
      log.info("{}, a pause on {}: {}", setup, leader.name(), path);
      assertThat(path.newVipHolderNames()).isEmpty();
      assertThat(next).isSameAs(leader);
    }
  }

  @Test
  @Tag("keepalived")
  void leaderKeepsVipIfAllDaemonsHang() throws Exception {
    start("strict", true);
    TestClusterMember leader = awaitStableVipHolder();
    cluster.members().forEach(TestClusterMember::suspend);
    cluster.awaitThat("the guard has taken over", () -> VipObserver.readTrackFile(leader) == 12);
    await()
        .during(Duration.ofSeconds(2))
        .until(() -> balancers.vipHolders(cluster.members()).equals(List.of(leader)));
    cluster.members().forEach(TestClusterMember::resume);
  }

  @ParameterizedTest
  @ValueSource(strings = {"priority", "strict"})
  @Tag("keepalived")
  void vipAndLeadershipConvergeOnOneMemberAfterACrash(String gate) throws Exception {
    start(gate, true);
    for (int round = 0; round < ROUNDS; round++) {
      TestClusterMember dead = awaitStableVipHolder();
      assertThat(recordVipMoves("a crash", dead, balancers::crashHost)).isNotEmpty();
      balancers.bootHost(dead);
      assertThat(awaitStableVipHolder().pound(VipCluster.FARM).sessions()).hasSize(SESSIONS);
    }
  }

  @Test
  @Tag("keepalived")
  void standbyWarnsIfKeepalivedOrNetworkInterfaceIsDown() throws Exception {
    start("strict", true);
    TestClusterMember standby = lowestPriorityStandby(awaitStableVipHolder());
    KeepalivedProcess keepalived = balancers.keepalived(standby);
    NetworkNamespace host = balancers.network().namespaceOf(standby);
    assertVipRefusedUntilRepair(
        standby, "kill -9", any -> keepalived.kill(), any -> keepalived.start());
    assertVipRefusedUntilRepair(
        standby, "a stop", any -> keepalived.stop(), any -> keepalived.start());
    assertVipRefusedUntilRepair(
        standby,
        "a link failure",
        any -> host.run("ip", "link", "set", "eth0", "down"),
        any -> host.run("ip", "link", "set", "eth0", "up"));
  }

  private void assertVipRefusedUntilRepair(
      TestClusterMember member, String what, Action fault, Action repair) throws Exception {
    long start = System.nanoTime();
    fault.on(member);
    cluster.awaitThat(what + " is noticed", () -> member.hasWarning("vip-refused"));
    long noticed = System.nanoTime();
    repair.on(member);
    cluster.awaitThat("the repair is noticed", () -> !member.hasWarning("vip-refused"));
    log.info(
        "{} was noticed after {} ms, and its repair after {} ms",
        what,
        TimeUnit.NANOSECONDS.toMillis(noticed - start),
        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - noticed));
  }
}
