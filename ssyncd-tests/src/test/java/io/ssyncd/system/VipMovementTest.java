package io.ssyncd.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.NetworkNamespace;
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

/** The path of the VIP under real keepaliveds in handovers, hangs and pauses. */
@ExtendWith(ShowsLogsOnFailure.class)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class VipMovementTest {
  private static final Logger log = LoggerFactory.getLogger(VipMovementTest.class);
  private static final int ROUNDS = Integer.getInteger("ssyncd.rounds", 2);
  private static final int SESSIONS = 300;
  private static final String FOLLOW_VIP = "follow-vip";

  @TempDir Path dir;
  private VipCluster balancers;
  private Cluster cluster;
  private String setup;

  private interface Action {
    void on(Member leader) throws Exception;
  }

  @BeforeEach
  void isPossible() {
    assumeTrue(NetworkNamespace.allowed(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.installed(), "there is a keepalived");
  }

  @AfterEach
  void stop() throws Exception {
    if (balancers != null) {
      balancers.close();
    }
  }

  /**
   * @param gate a value of promotion.gate, or {@link #FOLLOW_VIP}
   * @param heartbeat false for the examples of 1.0.0, which differ only by that check
   */
  private void start(String gate, boolean heartbeat) throws Exception {
    setup = gate + (heartbeat ? "" : ", 1.0.0 example");
    boolean follows = gate.equals(FOLLOW_VIP);
    String file = follows ? "leadership-follows-vip.conf" : "vip-follows-leader.conf";
    String text = Files.readString(VipCluster.EXAMPLES.resolve(file));
    text = gate.equals("priority") ? KeepalivedExample.forPriorityGate(text) : text;
    text =
        heartbeat
            ? text
            : text.replaceAll("(?s)vrrp_script ssyncd_alive .*?}| +ssyncd_alive\n", "");
    String line = follows ? "promotion.follow-vip = true" : "promotion.gate = " + gate;
    balancers = new VipCluster(dir, new KeepalivedExample(text), line);
    cluster = balancers.cluster();
    balancers.start();
    settled().pound(VipCluster.FARM).traffic("first-", SESSIONS);
    cluster.awaitCount("http", VipCluster.FARM, SESSIONS);
  }

  /** Waits until one member serves and no member has had a warning about the VIP for a while. */
  private Member settled() {
    Member unused = balancers.awaitMaster();
    await()
        .atMost(Cluster.PATIENCE)
        .during(Duration.ofMillis(1500))
        .until(
            () ->
                cluster.members().stream()
                    .allMatch(
                        each ->
                            each.answers()
                                && !each.warns("vip-refused")
                                && !each.warns("vip-elsewhere")));
    return balancers.awaitMaster();
  }

  /** The member that keepalived would choose last. */
  private Member lowestOtherThan(Member leader) {
    List<Member> members = cluster.members();
    return members.get(members.get(2) == leader ? 1 : 2);
  }

  private void switchTo(Member member) {
    member.ctl("switch", "master").ok();
  }

  /** Runs an action and waits for another member to serve; returns the VIP's arrivals. */
  private List<String> moves(String what, Member leader, Action action) throws Exception {
    List<Member> others = cluster.members().stream().filter(each -> each != leader).toList();
    try (VipPath path = new VipPath(balancers)) {
      action.on(leader);
      cluster.awaitThat(
          "another member serves after " + what,
          () -> balancers.holders(others).stream().anyMatch(VipCluster::ingests));
      log.info("{}, {} on {}: {}", setup, what, leader.name(), path);
      return path.arrivals();
    }
  }

  /** Returns the old leader. */
  private Member movesDirectly(String what, Action action) throws Exception {
    Member leader = settled();
    List<String> arrivals = moves(what, leader, action);
    assertThat(arrivals).as(what).containsExactly(balancers.awaitMaster().name());
    return leader;
  }

  @Test
  @Tag("long")
  void aSwitchAndAStopMoveTheVipOnlyToTheNextLeader() throws Exception {
    start("priority", true);
    movesDirectly("switch", leader -> switchTo(lowestOtherThan(leader)));
    movesDirectly("SIGTERM", Member::stop);
  }

  @ParameterizedTest
  @CsvSource({"priority, true", "strict, true", "priority, false", "strict, false"})
  @Tag("share-7")
  void everyPlannedHandoverMovesTheVipOnlyToTheNextLeader(String gate, boolean heartbeat)
      throws Exception {
    start(gate, heartbeat);
    movesDirectly("switch", leader -> switchTo(lowestOtherThan(leader)));
    movesDirectly("maintenance on", leader -> leader.ctl("maintenance", "on").ok())
        .ctl("maintenance", "off")
        .ok();
    movesDirectly("SIGTERM", Member::stop).start();
    balancers.startPound(movesDirectly("a dead Pound", balancers::killPound));
    movesDirectly("drain", leader -> leader.ctl("drain").ok());
  }

  @ParameterizedTest
  @ValueSource(strings = {"priority", "strict", FOLLOW_VIP})
  @Tag("share-7")
  void aHungDaemonLosesTheVipAndAPausedOneKeepsIt(String gate) throws Exception {
    start(gate, true);
    for (int round = 0; round < ROUNDS; round++) {
      pauseKeepsTheVip(settled());
      Member hung = settled();
      assertThat(moves("a hang", hung, Member::suspend)).isNotEmpty();
      cluster.awaitThat("the hung member has lost the VIP", () -> !balancers.holdsVip(hung));
      hung.resume();
    }
  }

  private void pauseKeepsTheVip(Member leader) throws Exception {
    try (VipPath path = new VipPath(balancers)) {
      leader.suspend();
      TimeUnit.SECONDS.sleep(1); // the mishap itself
      leader.resume();
      Member next = settled();
      log.info("{}, a pause on {}: {}", setup, leader.name(), path);
      assertThat(path.arrivals()).isEmpty();
      assertThat(next).isSameAs(leader);
    }
  }

  @Test
  @Tag("share-7")
  void theVipStaysIfAllDaemonsHang() throws Exception {
    start("strict", true);
    Member leader = settled();
    cluster.members().forEach(Member::suspend);
    cluster.awaitThat(
        "every check has failed",
        () ->
            cluster.members().stream()
                .allMatch(
                    each -> balancers.keepalived(each).said().contains("(ssyncd_alive) failed")));
    await()
        .during(Duration.ofSeconds(2))
        .until(() -> balancers.holders(cluster.members()).equals(List.of(leader)));
    cluster.members().forEach(Member::resume);
  }

  @ParameterizedTest
  @ValueSource(strings = {"priority", "strict"})
  @Tag("share-7")
  void afterACrashTheVipAndLeadershipEndOnOneMember(String gate) throws Exception {
    start(gate, true);
    for (int round = 0; round < ROUNDS; round++) {
      Member dead = settled();
      assertThat(moves("a crash", dead, balancers::die)).isNotEmpty();
      balancers.boot(dead);
      assertThat(settled().pound(VipCluster.FARM).sessions()).hasSize(SESSIONS);
    }
  }

  @Test
  @Tag("share-7")
  void aStandbyBehindTheStrictGateNoticesThatItCannotGetTheVip() throws Exception {
    start("strict", true);
    Member standby = lowestOtherThan(settled());
    KeepalivedProcess keepalived = balancers.keepalived(standby);
    NetworkNamespace host = balancers.network().of(standby);
    isRefusedBetween(standby, "kill -9", any -> keepalived.kill(), any -> keepalived.start());
    isRefusedBetween(standby, "a stop", any -> keepalived.stop(), any -> keepalived.start());
    isRefusedBetween(
        standby,
        "a link failure",
        any -> host.run("ip", "link", "set", "eth0", "down"),
        any -> host.run("ip", "link", "set", "eth0", "up"));
  }

  private void isRefusedBetween(Member member, String what, Action mishap, Action repair)
      throws Exception {
    long start = System.nanoTime();
    mishap.on(member);
    cluster.awaitThat(what + " is noticed", () -> member.warns("vip-refused"));
    long noticed = System.nanoTime();
    repair.on(member);
    cluster.awaitThat("the repair is noticed", () -> !member.warns("vip-refused"));
    log.info(
        "{} was noticed after {} ms, and its repair after {} ms",
        what,
        TimeUnit.NANOSECONDS.toMillis(noticed - start),
        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - noticed));
  }
}
