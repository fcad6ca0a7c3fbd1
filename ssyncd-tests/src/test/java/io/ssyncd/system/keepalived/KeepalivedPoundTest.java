package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.KeepalivedProcess;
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

/**
 * Tests that the VIP moves away from a balancer whose Pound is dead or hung, if another balancer's
 * Pound works.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("keepalived")
class KeepalivedPoundTest {
  private static final Logger log = LoggerFactory.getLogger(KeepalivedPoundTest.class);
  private static final int SESSIONS = 300;

  @TempDir Path dir;
  private VipCluster balancers;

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
    balancers.start();
    TestClusterMember master = balancers.awaitServingLeader();
    master.pound(VipCluster.FARM).simulateClientRequests("first-", SESSIONS);
    balancers.cluster().awaitRecordCount("http", VipCluster.FARM, SESSIONS);
    return master;
  }

  private TestClusterMember awaitFailoverFrom(TestClusterMember than, String why) {
    long since = System.nanoTime();
    List<TestClusterMember> others = new ArrayList<>(balancers.cluster().members());
    others.remove(than);
    balancers
        .cluster()
        .awaitThat(
            "the address on another one, " + why,
            () -> !balancers.holdsVip(than) && others.stream().anyMatch(balancers::holdsVip));
    log.info("{}: the address is on another one after {} ms", why, elapsedMs(since));
    TestClusterMember successor = balancers.awaitServingLeader();
    log.info("{}: and {} collects after {} ms", why, successor.name(), elapsedMs(since));
    assertThat(successor).isNotSameAs(than);
    assertThat(successor.pound(VipCluster.FARM).sessions()).hasSize(SESSIONS);
    return successor;
  }

  private static long elapsedMs(long since) {
    return (System.nanoTime() - since) / 1_000_000;
  }

  @Test
  void failsOverOnPoundFailureWhenVipFollowsLeader() throws Exception {
    assertFailoverOnDeadAndHungPound("vip-follows-leader.conf", "promotion.gate = strict");
  }

  @Test
  void failsOverOnPoundFailureWhenLeadershipFollowsVip() throws Exception {
    assertFailoverOnDeadAndHungPound("leadership-follows-vip.conf", "promotion.follow-vip = true");
  }

  /**
   * With leadership-follows-vip.conf, keepalived alone decides where the VIP goes, whether or not
   * ssyncd runs.
   */
  @Test
  void keepalivedMovesVipWhenPoundDiesOrHangsEvenWithoutSsyncd() throws Exception {
    try (KeepalivedOnlyCluster two =
        new KeepalivedOnlyCluster(dir, "leadership-follows-vip.conf", 2)) {
      KeepalivedOnlyCluster.Host first = two.host(0);
      KeepalivedOnlyCluster.Host second = two.host(1);
      two.awaitVipOn(first);
      long since = System.nanoTime();
      first.pound().close();
      two.awaitVipOn(second);
      log.info("a dead Pound: the address is on another one after {} ms", elapsedMs(since));
      first.pound().start();
      two.awaitVipOn(first);

      since = System.nanoTime();
      first.pound().suspend();
      two.awaitVipOn(second);
      log.info("one that hangs: the address is on another one after {} ms", elapsedMs(since));
      int moves = two.countMasterTransitions();
      second.pound().suspend();
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> second.countLogMatches("VRRP_Script.pound_answers. failed") > 0);
      // Both Pounds now hang, so the priorities tie and the VIP stays.
      await().during(Duration.ofSeconds(5)).until(second::holdsVip);
      assertThat(two.countMasterTransitions()).isEqualTo(moves);
    }
  }

  private void assertFailoverOnDeadAndHungPound(String example, String line) throws Exception {
    TestClusterMember first = start(example, line);
    balancers.killPound(first);
    TestClusterMember second = awaitFailoverFrom(first, "a dead Pound");
    balancers.startPound(first);
    balancers.poundHttpListener(second).suspend();
    awaitFailoverFrom(second, "a Pound that hangs");
  }
}
