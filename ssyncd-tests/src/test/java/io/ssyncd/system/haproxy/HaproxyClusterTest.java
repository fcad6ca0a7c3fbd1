package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Operates three daemons with real HAProxy processes through ssyncdctl. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class HaproxyClusterTest {
  private static final String STICKY =
      HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a", "b", "c");
  private static final List<String> CLIENTS = HaproxyProcess.cookies(0, 300);
  private static final String COOKIE = CLIENTS.get(0);

  @TempDir Path dir;

  @BeforeEach
  void requireHaproxy() {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
  }

  private static List<String> populate(HaproxyCluster cluster, TestClusterMember through)
      throws IOException {
    List<String> servers = cluster.haproxy(through).visit(CLIENTS);
    cluster.proxies().forEach(each -> cluster.awaitEntries(each, "shop", CLIENTS.size()));
    return servers;
  }

  private static String ctl(TestClusterMember member, String... words) {
    return member.runCtl(words).assertSuccess().stdout();
  }

  private static void awaitNoServerIn(HaproxyCluster cluster, String command) {
    for (HaproxyProcess haproxy : cluster.proxies()) {
      Awaitility.await()
          .atMost(DaemonCluster.TIMEOUT)
          .untilAsserted(
              () -> assertThat(haproxy.command(command)).doesNotContainPattern("server_key=[abc]"));
    }
  }

  @Test
  void commandsWorkAndHideCookiesEvenOnAWitness() throws Exception {
    try (HaproxyCluster cluster =
        new HaproxyCluster(ClusterSpec.inDirectory(dir).markAsWitness("lb3"), STICKY)) {
      TestClusterMember leader = cluster.start();
      List<String> servers = populate(cluster, leader);
      for (TestClusterMember member : cluster.daemons().members()) {
        assertThat(ctl(member, "show", "haproxy")).contains("server=a").doesNotContain("secret-");
      }
      assertThat(ctl(leader, "show", "haproxy", "shop", "--reveal")).contains(COOKIE);
      assertThat(ctl(leader, "count", "haproxy")).contains("300");
      assertThat(ctl(leader, "find", COOKIE)).contains("server=" + servers.get(0));
      assertThat(ctl(leader, "history", COOKIE)).contains("server=" + servers.get(0));
      assertThat(
              leader
                  .sendRequest(ControlSocketClient.newRequest("top"))
                  .result()
                  .path("backends")
                  .findValuesAsText("data"))
          .containsExactlyInAnyOrder("a", "b", "c");
      ctl(leader, "write", "haproxy");
      String backup = dir.resolve("backup").toString();
      ctl(leader, "snapshot", "save", backup);

      ctl(leader, "purge", "--key", COOKIE);
      awaitNoServerIn(cluster, "show table shop key " + COOKIE);
      cluster.daemons().awaitRecordCount("haproxy", "shop", 299);
      ctl(leader, "clear", "haproxy");
      awaitNoServerIn(cluster, "show table shop");
      ctl(leader, "snapshot", "restore", backup);
      assertThat(cluster.haproxy(cluster.awaitHealthy()).visit(CLIENTS)).isEqualTo(servers);

      ctl(leader, "stop", "haproxy");
      cluster.haproxy(leader).visit(List.of("while-stopped"));
      cluster
          .daemons()
          .awaitThat("the stop is a fault", () -> leader.hasWarning("stopped-but-serving"));
      ctl(leader, "start", "haproxy");
      cluster.daemons().awaitRecordCount("haproxy", "shop", 301);
      cluster
          .daemons()
          .members()
          .forEach(each -> assertThat(each.readDaemonLog()).doesNotContain("secret-"));
    }
  }

  @Test
  void mergesEntriesOfAStandbyAndRefillsRestartedProcesses() throws Exception {
    try (HaproxyCluster cluster = new HaproxyCluster(ClusterSpec.inDirectory(dir), STICKY)) {
      cluster.start();
      List<String> servers = populate(cluster, cluster.daemons().followers().get(0));
      for (HaproxyProcess haproxy : cluster.proxies()) {
        haproxy.close();
        cluster.awaitEntries(haproxy.start(), "shop", CLIENTS.size());
        assertThat(haproxy.visit(CLIENTS)).isEqualTo(servers);
      }
      cluster.awaitHealthy();
    }
  }

  @Test
  void deadProcessAndMissingTableMoveLeadershipButFullTableOnlyWarns() throws Exception {
    try (HaproxyCluster cluster = new HaproxyCluster(ClusterSpec.inDirectory(dir), STICKY)) {
      DaemonCluster daemons = cluster.daemons();
      TestClusterMember first = cluster.start();
      List<String> servers = populate(cluster, first);
      cluster.haproxy(first).close();
      daemons.awaitThat("a handover", () -> daemons.awaitLeader() != first);
      assertThat(first.hasWarning("haproxy-unreachable")).isTrue();

      cluster.haproxy(first).start();
      TestClusterMember second = cluster.awaitHealthy();
      cluster.haproxy(second).configure("table other type ip size 1\nbackend shop").reload();
      daemons.awaitThat("a handover", () -> daemons.awaitLeader() != second);
      daemons.awaitThat("a warning", () -> second.hasWarning("haproxy-table-missing"));

      cluster.haproxy(second).configure(STICKY).reload();
      TestClusterMember third = cluster.awaitHealthy();
      assertThat(cluster.haproxy(third).visit(CLIENTS)).isEqualTo(servers);
      cluster.haproxy(third).configure(STICKY.replace("size 2m", "size 100")).reload();
      daemons.awaitThat("a warning", () -> third.hasWarning("haproxy-table-full"));
      Awaitility.await().during(Duration.ofSeconds(3)).until(() -> daemons.awaitLeader() == third);
      daemons.awaitRecordCount("haproxy", "shop", CLIENTS.size());
    }
  }

  @Test
  void demoComparesSsyncdWithPlainPeers() {
    List<String> demo =
        List.of(UnpackedDistribution.currentBuild().ssyncdPath().toString(), "demo", "haproxy");

    assertThat(ExternalCommand.run(dir, demo, Duration.ofMinutes(3)).assertSuccess().stdout())
        .containsPattern("is killed +0 +0\n")
        .containsPattern("is restarted +[6-9]\\d\\d +0\n");
  }

  @Test
  void activeDemoSharesTheLimitAndSettlesConflicts() {
    List<String> demo =
        List.of(UnpackedDistribution.currentBuild().ssyncdPath().toString(), "demo", "active");

    assertThat(ExternalCommand.run(dir, demo, Duration.ofMinutes(3)).assertSuccess().stdout())
        .containsPattern("at 60 requests/s +\\d+ +1\\d\\d\n")
        .containsPattern("alternate after 2 s +\\d+ +0\n")
        .contains("Plain peers deliver an entry sooner");
  }
}
