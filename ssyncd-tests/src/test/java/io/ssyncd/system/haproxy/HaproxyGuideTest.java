package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.haproxy.GuideBalancers.Balancer;
import io.ssyncd.system.haproxy.ShopClients.Visit;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that clients keep their servers in the setup of docs/guides/haproxy.md. The clients retry
 * during each outage, so they would reach an HAProxy that serves before its table is filled.
 */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class HaproxyGuideTest {
  private static final Logger log = LoggerFactory.getLogger(HaproxyGuideTest.class);
  private static final List<String> COOKIES = HaproxyProcess.cookies(0, 1200);

  @TempDir Path dir;

  @Test
  @Timeout(360)
  void clientsKeepTheirServersThroughEveryFault() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is not installed");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(GuideBalancers.COUNT + 1);
        ShopClients clients =
            new ShopClients(network.namespaces().get(GuideBalancers.COUNT), COOKIES);
        GuideBalancers balancers = new GuideBalancers(network, dir)) {
      balancers.boot(balancers.all());
      balancers.awaitHealthy();
      Map<String, String> servers = clients.logIn().awaitServers();
      assertThat(servers.values()).hasSameElementsAs(ExampleHaproxy.SERVERS);
      balancers.daemons().awaitRecordCount("haproxy", "shop", COOKIES.size());

      Steps steps = new Steps(balancers, clients, servers);
      steps.cutLeadersPower();
      steps.reloadLeader();
      steps.restartAllProxies();
      steps.cutAllPower();
      steps.bootOneHostFirst();
      steps.reorderServers();
      steps.killLeadersProxy();
      steps.removeLeadersTable();
      steps.purgeOneClient();
      steps.clearAllEntries();
    }
  }

  @Test
  void sessionsFromADaemonsOutageReachTheClusterAfterTheVipHasLeft() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is not installed");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(GuideBalancers.COUNT + 1);
        ShopClients clients =
            new ShopClients(
                network.namespaces().get(GuideBalancers.COUNT), COOKIES.subList(0, 30));
        GuideBalancers balancers = new GuideBalancers(network, dir)) {
      DaemonCluster daemons = balancers.daemons();
      balancers.boot(balancers.all());
      Balancer old = balancers.awaitHealthy();
      List<TestClusterMember> others = daemons.followers();
      // Without the other daemons, the VIP stays until the clients have logged in.
      others.forEach(TestClusterMember::kill);
      old.member().kill();
      Map<String, String> servers = clients.logIn().awaitServers();
      old.keepalived().close();
      GuideBalancers.removeVipAndRunFiles(old);
      others.forEach(TestClusterMember::start);
      daemons.awaitLeader();

      old.member().start();

      daemons.awaitRecordCount("haproxy", "shop", servers.size());
      for (Balancer each : balancers.all()) {
        Awaitility.await()
            .atMost(DaemonCluster.TIMEOUT)
            .until(() -> each.haproxy().process().entryCount("shop") == servers.size());
      }
      assertThat(daemons.awaitLeader()).isIn(others);
      assertThat(clients.revisit().awaitServers()).isEqualTo(servers);
    }
  }

  @Test
  void firstTableWorksBeforeTheHoldAndThePrefixAreAdded() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "chroot needs root");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    HaproxyExample example =
        HaproxyExample.install(Path.of("..", "deploy", "examples"), dir.resolve("haproxy"));
    String complete = example.configWithoutNetwork();
    String firstTable =
        complete
            .replaceAll("(?m)^.*(unix-bind|ssyncd-wait).*\n", "")
            .replaceAll("(bind|peer haproxy) /", "$1 " + example.directory() + "/");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir).setMemberNames("lb1").addConfigLine(example.ssyncdSection());
    try (HaproxyProcess haproxy = new HaproxyProcess(example.directory());
        DaemonCluster daemons = spec.build()) {
      Files.writeString(haproxy.configFile(), firstTable);
      haproxy.start();
      TestClusterMember member = daemons.start().awaitLeader();
      List<String> servers = haproxy.visit(COOKIES.subList(0, 30));
      daemons.awaitRecordCount("haproxy", "shop", 30);

      for (String config : List.of(firstTable, complete)) {
        Files.writeString(haproxy.configFile(), config);
        haproxy.reload();
        haproxy.awaitEndOfHold();
        // Without the first client, round robin cannot repeat its choices in an empty table.
        assertThat(haproxy.visit(COOKIES.subList(1, 30))).isEqualTo(servers.subList(1, 30));
        daemons.awaitThat("a healthy member", () -> member.runCtl("status").exitCode() == 0);
      }
    }
  }

  /** The steps share one cluster, because starting it takes longer than most of them. */
  private record Steps(
      GuideBalancers balancers, ShopClients clients, Map<String, String> firstServers) {
    void cutLeadersPower() throws Exception {
      List<Balancer> leader = List.of(balancers.awaitHealthy());
      balancers.cutPower(leader);
      assertNoneMoved("the leader's host died", clients.revisit());
      balancers.boot(leader);
    }

    void reloadLeader() throws Exception {
      Balancer leader = balancers.awaitHealthy();
      Visit visit = clients.revisit();
      leader.haproxy().reload();
      assertNoneMoved("a reload under traffic", visit);
      assertNoneMoved("a reload", clients.revisit());
      awaitDaemonsEndedHolds();
    }

    void restartAllProxies() throws Exception {
      assertNoneMoved("all HAProxy processes restarted", visitDuringRestart());
      awaitDaemonsEndedHolds();
    }

    void cutAllPower() throws Exception {
      balancers.awaitHealthy();
      balancers.cutPower(balancers.all());
      Visit visit = clients.revisit();
      balancers.boot(balancers.all());
      assertNoneMoved("all hosts lost power", visit);
    }

    /** The lone host must serve from its own log, also after a restart of its HAProxy. */
    void bootOneHostFirst() throws Exception {
      List<Balancer> others = new ArrayList<>(balancers.all());
      Balancer first =
          others.remove((others.indexOf(balancers.awaitHealthy()) + 1) % others.size());
      balancers.cutPower(balancers.all());
      Visit visit = clients.revisit();
      balancers.boot(List.of(first));
      assertNoneMoved("only one host returned from a power loss", visit);

      first.haproxy().close();
      visit = clients.revisit();
      first.haproxy().start();
      assertNoneMoved("the lone host's HAProxy restarted", visit);

      balancers.boot(others);
      balancers.awaitHealthy();
      assertNoneMoved("the other hosts returned", clients.revisit());
    }

    /** The leader's order differs from the standbys', so the next failover changes it again. */
    void reorderServers() throws Exception {
      Balancer leader = balancers.awaitHealthy();
      for (Balancer each : balancers.all()) {
        each.haproxy().writeConfigWithRotatedServers(each.equals(leader) ? 1 : 2);
      }
      assertNoneMoved("the servers were reordered", visitDuringRestart());
    }

    void killLeadersProxy() throws Exception {
      Balancer leader = balancers.awaitHealthy();
      leader.haproxy().close();
      Visit visit = clients.revisit();
      balancers.awaitVipMoveFrom(leader, "haproxy-unreachable");
      assertNoneMoved("the leader's HAProxy died", visit);
      leader.haproxy().start();
    }

    /** The clients wait for the VIP to move, because this HAProxy serves without the entries. */
    void removeLeadersTable() throws Exception {
      Balancer leader = balancers.awaitHealthy();
      leader.haproxy().writeConfigWithoutSharedTable().reload();
      balancers.awaitVipMoveFrom(leader, "haproxy-table-missing");
      assertNoneMoved("the leader lost its table", clients.revisit());
      leader.haproxy().writeExampleConfig().reload();
    }

    void purgeOneClient() {
      String cookie = COOKIES.get(0);
      awaitEntriesWithServer("show table shop key " + cookie, 1);
      balancers.awaitHealthy().member().runCtl("purge", "--key", cookie).assertSuccess();
      awaitEntriesWithServer("show table shop key " + cookie, 0);
      awaitEntriesWithServer("show table shop", COOKIES.size() - 1);
    }

    /** Shows that the test detects lost entries: without them, two thirds of the clients move. */
    void clearAllEntries() throws Exception {
      balancers.awaitHealthy().member().runCtl("clear", "haproxy").assertSuccess();
      awaitEntriesWithServer("show table shop", 0);
      assertThat(countMoved("all entries were cleared", clients.revisit()))
          .isGreaterThan(COOKIES.size() / 2L);
    }

    private Visit visitDuringRestart() throws Exception {
      balancers.awaitHealthy();
      balancers.all().forEach(each -> each.haproxy().close());
      Visit visit = clients.revisit();
      for (Balancer each : balancers.all()) {
        each.haproxy().start();
      }
      return visit;
    }

    /** Only the daemon sets the value 1. The hold's time limit sets 0. */
    private void awaitDaemonsEndedHolds() {
      for (Balancer each : balancers.all()) {
        Awaitility.await("the end of the hold on " + each.member().name())
            .atMost(DaemonCluster.TIMEOUT)
            .until(
                () -> each.haproxy().process().command("get var proc.ssyncd_filled"),
                response -> response.contains("value=<1>"));
      }
    }

    private void awaitEntriesWithServer(String command, int count) {
      for (Balancer each : balancers.all()) {
        HaproxyProcess haproxy = each.haproxy().process();
        Awaitility.await(command + " on " + each.member().name())
            .atMost(DaemonCluster.TIMEOUT)
            .until(
                () ->
                    haproxy
                        .command(command)
                        .lines()
                        .filter(line -> line.contains("server_key=web"))
                        .count(),
                found -> found == count);
      }
    }

    private void assertNoneMoved(String event, Visit visit) throws Exception {
      assertThat(countMoved(event, visit)).as("clients that moved after %s", event).isZero();
    }

    private long countMoved(String event, Visit visit) throws Exception {
      long moved =
          visit.awaitServers().entrySet().stream()
              .filter(client -> !client.getValue().equals(firstServers.get(client.getKey())))
              .count();
      log.info("{} of {} clients moved after {}.", moved, COOKIES.size(), event);
      return moved;
    }
  }
}
