package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Three active-active balancers that differ in what ssyncd does not replicate. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class DifferingBalancersTest {
  private static final String SECTIONS =
      """
      frontend origin
        bind $DIR/origin.sock
        http-request return status 200
      backend shop
        balance roundrobin
        stick-table type string len 40 size 10k expire 30m peers ssyncd
        stick on req.cook(SID)
        http-response set-header backend %s
        server a $DIR/origin.sock
      defaults dynamic
        mode http
        timeout connect 5s
        timeout server 5s
      backend cart
        stick-table type ip size 9 peers ssyncd
      """;

  @TempDir static Path dir;
  private static HaproxyCluster cluster;
  private TestClusterMember leader;
  private TestClusterMember follower;

  @BeforeAll
  static void startCluster() throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    cluster =
        new HaproxyCluster(
            ClusterSpec.inDirectory(dir)
                .useProductionElectionTimeout()
                .addConfigLine("haproxy.mode = active-active"),
            SECTIONS);
    cluster.start();
  }

  @AfterEach
  void undoChanges() throws IOException {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      haproxy.configure(SECTIONS).reload();
    }
  }

  @AfterAll
  static void stopCluster() {
    if (cluster != null) {
      cluster.close();
    }
  }

  @BeforeEach
  void awaitHealthyCluster() {
    leader = cluster.awaitHealthy();
    follower =
        cluster.daemons().members().stream()
            .filter(each -> !each.name().equals(leader.name()))
            .findFirst()
            .orElseThrow();
  }

  private static String status(TestClusterMember member) {
    return member.runCtl("status").stdout().replaceAll("\\s+", " ");
  }

  private void awaitFaultOnAll(TestClusterMember faulty, String code, String text) {
    for (TestClusterMember viewer : cluster.daemons().members()) {
      String source = viewer.name().equals(faulty.name()) ? "! " : faulty.name() + " reports ";
      cluster
          .daemons()
          .awaitThat(
              code + " on " + viewer.name(),
              () ->
                  status(viewer)
                      .matches("DEGRADED.*\\Q" + source + code + "\\E.*\\Q" + text + "\\E.*"));
    }
    assertThat(cluster.daemons().awaitLeader().name()).isEqualTo(leader.name());
    assertThat(status(leader)).doesNotContain("withdrawn");
  }

  private static void addServer(HaproxyProcess haproxy) throws IOException {
    Path origin = haproxy.configFile().resolveSibling("origin.sock");
    assertThat(haproxy.command("add server shop/b " + origin + "; enable server shop/b"))
        .contains("New server registered");
  }

  @Test
  void namesAServerThatOnlyTheLeaderLacks() throws IOException {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      addServer(haproxy);
    }
    List<String> clients = HaproxyProcess.cookies(0, 20);
    assertThat(cluster.haproxy(follower).visit(clients)).contains("b");
    cluster.proxies().forEach(haproxy -> cluster.awaitEntries(haproxy, "shop", clients.size()));

    cluster.haproxy(leader).reload();

    awaitFaultOnAll(leader, "haproxy-servers-differ", "shop/b is missing here but in use on");
    addServer(cluster.haproxy(leader));
    cluster.awaitHealthy();
  }

  @Test
  void namesBackendCommandsThatMissedABalancer() throws IOException {
    HaproxyProcess first = cluster.haproxy(follower);
    assumeTrue(first.command("help").contains("unpublish backend"), "This needs HAProxy 3.4");

    first.command("unpublish backend shop");
    awaitFaultOnAll(follower, "haproxy-backends-differ", "shop (unpublished or deleted here");
    first.command("publish backend shop");
    cluster.awaitHealthy();

    String add = "experimental-mode on; add backend api from dynamic; publish backend api";
    cluster.haproxy(leader).command(add);
    awaitFaultOnAll(follower, "haproxy-backends-differ", "api (missing here");
    for (HaproxyProcess haproxy : cluster.proxies()) {
      haproxy.command(add);
    }
    cluster.awaitHealthy();
  }

  @Test
  void namesTheDisabledBackendOfATableThatOthersReplicate() throws IOException {
    HaproxyProcess haproxy = cluster.haproxy(follower);
    haproxy.configure(SECTIONS + "disabled\n").reload();

    awaitFaultOnAll(follower, "haproxy-table-missing", "\"disabled\" in haproxy.cfg: cart");
  }

  @Test
  void missingHoldIsNamedButIsNoFault() {
    cluster
        .daemons()
        .awaitThat(
            "the notice",
            () ->
                status(leader)
                    .matches("HEALTHY.*No hold protects stick table shop in frontend clients.*"));
  }
}
