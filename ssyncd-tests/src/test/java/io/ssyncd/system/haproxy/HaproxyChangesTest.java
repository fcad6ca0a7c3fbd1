package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Changes the HAProxys of a running cluster as operators do, and checks readiness and leadership.
 * The tests share one cluster, and each leaves it healthy.
 */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class HaproxyChangesTest {
  private static final List<String> CLIENTS = HaproxyProcess.cookies(0, 90);

  private String host;
  private String config;
  private HaproxyCluster cluster;
  private DaemonCluster daemons;
  private TestClusterMember leader;

  @BeforeAll
  void startCluster(@TempDir Path dir) throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    host = Host.createLoopbackHosts(1).get(0).address();
    config =
        """
        frontend machines
          bind %1$s:8081-8083
          http-request return content-type text/plain string . hdr backend %%[dst_port]
        frontend api
          bind $DIR/api.sock
          http-request return status 200
        backend api
          server api1 $DIR/route.sock check inter 100ms
        backend shop
          balance roundrobin
          stick-table %2$s store gpc0 peers ssyncd
          stick on req.cook(SID)
          server web1 %1$s:8081
          server web2 %1$s:8082
          server web3 %1$s:8083
        """
            .formatted(host, HaproxyProcess.DEFAULT_TABLE);
    cluster = new HaproxyCluster(ClusterSpec.inDirectory(dir), config);
    daemons = cluster.daemons();
    for (TestClusterMember member : daemons.members()) {
      setRouteToApi(member, /* works= */ true);
    }
    cluster.haproxy(cluster.start()).visit(CLIENTS);
    cluster.proxies().forEach(each -> cluster.awaitEntries(each, "shop", CLIENTS.size()));
  }

  @BeforeEach
  void awaitHealthy() {
    leader = cluster.awaitHealthy();
  }

  @AfterAll
  void stopCluster() {
    if (cluster != null) {
      cluster.close();
    }
  }

  private void setRouteToApi(TestClusterMember member, boolean works) throws IOException {
    Path route = cluster.haproxy(member).configFile().resolveSibling("route.sock");
    if (works) {
      Files.createSymbolicLink(route, Path.of("api.sock"));
    } else {
      Files.delete(route);
    }
  }

  private void awaitStatusText(TestClusterMember member, String text) {
    daemons.awaitThat(
        "\"" + text + "\" in the status of " + member.name(),
        () -> member.status().map(status -> status.toString().contains(text)).orElse(false));
  }

  @Test
  void aStandbyThatSticksOnAnotherCookieIsNotReady() throws IOException {
    HaproxyProcess standby = cluster.haproxy(daemons.followers().get(0));
    standby.configure(config.replace("req.cook(SID)", "req.cook(SIDD)")).reload();

    awaitStatusText(leader, "other stick rules than the leader in backend shop");
    assertThat(leader.runCtl("status").exitCode()).isEqualTo(1);
    standby.configure(config).reload();
    assertThat(cluster.awaitHealthy()).isEqualTo(leader);
  }

  @Test
  void standbysWithOtherServersAreNotReadyAndTheLeaderStays() throws IOException {
    TestClusterMember swapped = daemons.followers().get(0);
    TestClusterMember lacking = daemons.followers().get(1);
    cluster
        .haproxy(swapped)
        .configure(
            config.replace("web1 ", "webX ").replace("web2 ", "web1 ").replace("webX", "web2"))
        .reload();
    cluster.haproxy(lacking).configure(config.replace("server web3", "#")).reload();

    awaitStatusText(
        swapped, "shop/web1 is %1$s:8081 on the leader but %1$s:8082 here".formatted(host));
    awaitStatusText(lacking, "shop/web3 is missing here");
    awaitStatusText(leader, "(use srvkey addr): shop/web1, shop/web2");
    assertThat(leader.runCtl("status").exitCode()).isEqualTo(1);
    cluster.haproxy(swapped).configure(config).reload();
    cluster.haproxy(lacking).configure(config).reload();
    assertThat(cluster.awaitHealthy()).isSameAs(leader);
  }

  @Test
  void handoverRightAfterTheLeaderHasRenamedAServerMovesNoClient() throws IOException {
    HaproxyProcess renamed = cluster.haproxy(leader);
    List<String> servers = renamed.visit(CLIENTS);
    renamed.configure(config.replace("web2 ", "app2 ")).reload();
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .until(() -> renamed.command("get var proc.ssyncd_filled").contains("value=<1>"));
    assertThat(renamed.visit(CLIENTS)).isEqualTo(servers);
    leader.runCtl("switch", "backup").assertSuccess();

    assertThat(cluster.haproxy(daemons.awaitLeader()).visit(CLIENTS)).isEqualTo(servers);
    renamed.configure(config).reload();
  }

  @Test
  void backendThatIsDownOnTheLeaderOnlyMovesLeadershipToAMemberThatReachesIt() throws IOException {
    TestClusterMember cutOff = daemons.followers().get(0);
    TestClusterMember connected = daemons.followers().get(1);
    setRouteToApi(cutOff, /* works= */ false);
    daemons.awaitThat("a warning", () -> cutOff.hasWarning("haproxy-backend-down"));
    awaitStatusText(leader, "but up on another: api");
    setRouteToApi(leader, /* works= */ false);

    daemons.awaitThat("a handover", () -> daemons.awaitLeader() == connected);
    setRouteToApi(cutOff, /* works= */ true);
    setRouteToApi(leader, /* works= */ true);
  }

  @Test
  void tableThatIsRemovedEverywhereLeavesAllMembersReady() throws IOException {
    String extra = "backend old\nstick-table type ip size 9 expire 1h store gpc0 peers ssyncd\n";
    for (TestClusterMember standby : daemons.followers()) {
      cluster.haproxy(standby).configure(extra + config).reload();
    }
    cluster.haproxy(leader).configure(extra.replace(" peers ssyncd", "") + config).reload();
    daemons.awaitThat("a warning", () -> leader.hasWarning("haproxy-table-missing"));
    cluster.haproxy(leader).configure(extra + config).reload();
    cluster.haproxy(cluster.awaitHealthy()).command("set table old key 192.0.2.1 data.gpc0 1");
    cluster.proxies().forEach(each -> cluster.awaitEntries(each, "old", 1));
    for (TestClusterMember standby : daemons.followers()) {
      cluster.haproxy(standby).configure(config).reload();
      daemons.awaitThat("a warning", () -> standby.hasWarning("haproxy-table-missing"));
    }
    cluster.haproxy(leader).configure(config).reload();

    assertThat(cluster.awaitHealthy()).isSameAs(leader);
    daemons.awaitThat("a notice", () -> leader.hasWarning("haproxy-table-removed"));
    daemons.awaitRecordCount("haproxy", "old", 1);
  }

  @Test
  void clearedEntryDoesNotReturnWhenTheDaemonReloadsItsSettings() throws IOException {
    HaproxyProcess haproxy = cluster.haproxy(leader);
    haproxy.command("set table shop key banned data.gpc0 1");
    daemons.awaitRecordCount("haproxy", "shop", CLIENTS.size() + 1);
    leader.replaceInConfigFile("name = haproxy,", "name = haproxy, refresh-percent = 9,");
    leader.runCtl("write", "haproxy", "--dry-run");
    haproxy.command("clear table shop key banned");
    leader.runCtl("reload").assertSuccess();

    daemons.awaitRecordCount("haproxy", "shop", CLIENTS.size());
  }

  @Test
  void clearedEntryDoesNotReturnAtAnyPlannedHandover() throws IOException {
    List<String> cleared = new ArrayList<>();
    for (String command : List.of("switch backup", "switch master", "maintenance on")) {
      TestClusterMember old = cluster.awaitHealthy();
      String key = "banned-" + cleared.size();
      cluster.haproxy(old).command("set table shop key " + key + " data.gpc0 1");
      daemons.awaitRecordCount("haproxy", "shop", CLIENTS.size() + 1);
      // The dry run restarts the timer of the periodic read, which would otherwise find the change.
      old.runCtl("write", "haproxy", "--dry-run");
      cluster.haproxy(old).command("clear table shop key " + key);
      cleared.add(key);
      TestClusterMember operator = command.endsWith("master") ? daemons.followers().get(0) : old;
      operator.runCtl(command.split(" ")).assertSuccess();
      daemons.awaitThat("a handover", () -> daemons.awaitLeader() != old);
      if (command.startsWith("maintenance")) {
        old.runCtl("maintenance", "off").assertSuccess();
      }

      daemons.awaitRecordCount("haproxy", "shop", CLIENTS.size());
      assertThat(cluster.haproxy(daemons.awaitLeader()).command("show table shop key " + key))
          .doesNotContain("gpc0=1");
    }
  }
}
