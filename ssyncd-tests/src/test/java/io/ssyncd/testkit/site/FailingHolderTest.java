package io.ssyncd.testkit.site;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.site.Scenario.Event;
import io.ssyncd.testkit.site.Verdict.Observation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests that a balancer that serves no clients loses the VIP to one that does, whatever the daemons
 * do. The site runs HAProxy, keepalived and the guard as the examples configure them. The limits on
 * the time without service allow for a busy host.
 */
@Tag("keepalived")
class FailingHolderTest {
  private static final Logger log = LoggerFactory.getLogger(FailingHolderTest.class);
  private static final String CUT_OFF_BACKENDS = "ip route replace unreachable 10.1.0.0/24";

  private final UnpackedDistribution distribution = UnpackedDistribution.currentBuild();
  @TempDir Path dir;
  private Site site;
  private Machine holder;
  private List<Machine> standbys;

  @BeforeEach
  void startSite() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
    assumeTrue(HaproxyProcess.isInstalled(), "there is an HAProxy");
    String init = "\"$0\" tls init --cluster ssyncd --member lb1 --member lb2 --member lb3";
    ExternalCommand.run(dir, List.of("sh", "-c", init, distribution.ssyncdPath().toString()))
        .assertSuccess();
    site = new Site(dir.resolve("site"), distribution, false, 50, log::info);
    site.start(dir.resolve("ssyncd-tls"));
    site.establishClients();
    holder = site.holder();
    standbys = site.hosts.stream().filter(host -> !host.equals(holder)).toList();
    for (Machine standby : standbys) {
      Site.await("the guard has had a response", () -> guardState(standby).contains(" 2 -"));
    }
    site.finishStep();
  }

  @AfterEach
  void stopSite() throws Exception {
    if (site != null) {
      site.daemons.forEach(DaemonUnit::kill);
      site.close();
    }
  }

  @Test
  void leaderThatCannotHandOverLosesTheVip() throws Exception {
    holder.shell(
        """
        nft 'add table ip wall; add chain ip wall in { type filter hook input priority 0; }'
        nft 'add rule ip wall in tcp dport 7777 drop'
        """);
    site.awaitService(3);
    site.finishStep();

    holder.killProxy();

    assertThat(awaitFailover(10_000).moved()).isZero();
    assertThat(leads(holder)).as("the handover has failed").isTrue();
  }

  @Test
  void leaderWhoseProxyKeepsFailingLosesTheVipEachTime() throws Exception {
    for (int failure = 1; failure <= 4; failure++) {
      site.switchTo(holder);
      site.finishStep();
      holder.killProxy();
      assertThat(awaitFailover(10_000).moved()).isZero();
      if (failure < 4) {
        Site.await("the leader has handed over", () -> !leads(holder));
        holder.startProxy();
      }
    }
  }

  @Test
  void failoverAndBootDoNotWaitForAbsentDaemons() throws Exception {
    killDaemons();

    site.apply(Event.HOLDER_HOST_CRASHES);
    assertThat(awaitFailover(7_000).moved()).isZero();

    site.apply(Event.ALL_BOOT_WITHOUT_DAEMONS);
    long bootedMs = Traffic.nowMs();
    site.holder();
    log.info("A host has the VIP {} ms after the boot.", Traffic.nowMs() - bootedMs);
    assertThat(Traffic.nowMs() - bootedMs).isLessThan(10_000);
  }

  @Test
  void lastDaemonTakesOverBeforeAStandbyWithoutOne() throws Exception {
    site.daemons.get(standbys.get(0).index).kill();
    site.awaitService(5);
    site.finishStep();

    site.apply(Event.HOLDER_HOST_CRASHES);

    assertThat(awaitFailover(7_000).newHolders()).containsExactly(standbys.get(1).index);
  }

  @Test
  void standbyWhoseGuardHangsTakesOver() throws Exception {
    for (Machine standby : standbys) {
      standby.shell("cd /etc/keepalived; printf '#!/bin/sh\\nsleep 60\\n' >curl; chmod 755 curl");
      // The check of HAProxy needs curl too, and priority 1 would hide which value applies.
      standby.shell("rm /run/haproxy/admin.sock");
    }
    killDaemons();

    site.apply(Event.HOLDER_HOST_CRASHES);

    awaitFailover(10_000);
  }

  @Test
  void standbyWhoseGuardNoLongerStartsTakesOver() throws Exception {
    for (Machine standby : standbys) {
      standby.shell("sed -i '1a [ $1 != guard ] || exec sleep 60' /etc/keepalived/ssyncd-alive");
    }
    for (Machine standby : standbys) {
      Site.await(
          "the daemon has noticed",
          () -> Files.readString(standby.path("/run/ssyncd/ready.stopped")).startsWith("-37"));
    }
    killDaemons();

    site.apply(Event.HOLDER_HOST_CRASHES);

    awaitFailover(7_000);
  }

  @Test
  void standbyThatServesTheGuardsUrlItselfTakesOver() throws Exception {
    for (Machine standby : standbys) {
      standby.shell(
          """
          nft 'add table ip own; add chain ip own out { type nat hook output priority -100; }'
          nft 'add rule ip own out ip daddr 10.0.0.100 tcp dport 80 dnat to 10.1.0.11:8080'
          """);
    }
    killDaemons();

    site.apply(Event.HOLDER_HOST_CRASHES);

    awaitFailover(7_000);
  }

  @Test
  void holderWithoutADaemonLosesTheVipWhenItsRulesAreFlushed() throws Exception {
    killDaemons();
    for (Machine host : site.hosts) {
      // Only the kernel farm serves, while keepalived's check of HAProxy passes.
      host.shell(
          """
          echo 1 >/proc/sys/net/ipv4/ip_forward
          nft -f '%s'
          nft 'add table ip wall; add chain ip wall in { type filter hook input priority 0; }'
          nft 'add rule ip wall in tcp dport 80 reject with tcp reset'
          """
              .formatted(distribution.home().resolve("deploy/examples/nftables-farm.nft")));
    }
    site.awaitService(2);
    assertThat(site.finishStep().newHolders()).isEmpty();

    holder.shell("nft flush table inet shop");

    awaitFailover(15_000);
  }

  @Test
  void unreachableBackendsMoveTheVipOnlyToAHostThatReachesThem() throws Exception {
    killDaemons();
    site.hosts.forEach(host -> host.shell(CUT_OFF_BACKENDS));
    for (Machine standby : standbys) {
      Site.await(
          "the VIP has failed for twice the guard's limit",
          () -> {
            String[] fields = guardState(standby).split(" ", -1);
            return !fields[5].equals("-")
                && Long.parseLong(fields[0]) - Long.parseLong(fields[5]) > 1_200;
          });
    }
    assertThat(site.finishStep().newHolders()).isEmpty();

    standbys.get(1).shell("ip route replace 10.1.0.0/24 via " + Site.ROUTER);

    assertThat(awaitFailover(15_000).newHolders()).containsExactly(standbys.get(1).index);
  }

  @Test
  void lateLeaderTakesTheVipFromAHolderWithoutADaemonThatReachesNoBackend() throws Exception {
    killDaemons();
    standbys.forEach(standby -> site.daemons.get(standby.index).repair());
    Site.await("a standby leads", () -> standbys.stream().anyMatch(this::leads));
    site.awaitService(3);
    assertThat(site.finishStep().newHolders()).isEmpty();

    holder.shell(CUT_OFF_BACKENDS);

    assertThat(awaitFailover(15_000).moved()).isZero();
  }

  /** Kills the standbys' daemons first, so that no election follows. */
  private void killDaemons() throws Exception {
    standbys.forEach(standby -> site.daemons.get(standby.index).kill());
    site.daemons.get(holder.index).kill();
    site.awaitService(3);
    assertThat(site.finishStep().newHolders()).isEmpty();
  }

  private Observation awaitFailover(long maxDownMs) throws Exception {
    Site.await("the VIP has moved", () -> !site.holder().equals(holder));
    site.awaitService(3);
    Observation seen = site.finishStep();
    log.info("Failover: {}", seen);
    assertThat(site.holder()).isIn(standbys);
    assertThat(seen.downMs()).isLessThan(maxDownMs);
    return seen;
  }

  private boolean leads(Machine host) {
    return ExternalCommand.run(host.enter(distribution.ssyncdctlPath().toString(), "show", "mode"))
        .stdout()
        .startsWith("master");
  }

  private static String guardState(Machine host) throws IOException {
    Path file = host.path("/run/ssyncd/ready.guard");
    return Files.exists(file) ? Files.readString(file) : "";
  }
}
