package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand.ExitCodeAndOutput;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Real daemons without {@code haproxy.admin-socket}. */
@Tag("haproxy")
class AdminSocketDefaultTest {
  private static final String LINE = "stats socket /run/haproxy/admin.sock mode 660 level admin";

  @TempDir Path dir;

  private static void edit(Path file, String regex, String replacement) throws IOException {
    Files.writeString(file, Files.readString(file).replaceAll(regex, replacement));
  }

  private static void setLevel(HaproxyProcess haproxy, String level) throws IOException {
    edit(haproxy.configFile(), "level \\w+", "level " + level);
    haproxy.reload();
  }

  private static String status(TestClusterMember member) {
    return member.runCtl("status").stdout().replaceAll("\\s+", " ");
  }

  @Test
  @Timeout(240)
  void findsEachSocketAndKeepsReplicatingWithoutOne() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    ClusterSpec spec = ClusterSpec.inDirectory(dir).setMemberNames("lb1", "lb2");
    String sections = HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a", "b");
    try (HaproxyCluster cluster = new HaproxyCluster(spec, sections)) {
      for (TestClusterMember member : cluster.daemons().members()) {
        edit(member.configFile(), ", admin-socket = \"[^\"]*\"", "");
      }
      TestClusterMember leader = cluster.start();
      TestClusterMember standby =
          cluster.daemons().members().stream().filter(each -> each != leader).findAny().get();
      HaproxyProcess serving = cluster.haproxy(leader);
      HaproxyProcess idle = cluster.haproxy(standby);

      ClusterSocketClient.awaitReady(leader);
      ClusterSocketClient.apply(leader, "set server shop/a weight 7");
      assertThat(idle.command("get weight shop/a")).startsWith("7 ");
      for (HaproxyProcess haproxy : cluster.proxies()) {
        assertThat(haproxy.command("get var proc.ssyncd_filled")).contains("value=<1>");
      }
      // A member that cannot restore a remaining override would hand over its leadership.
      leader.runCtl("overrides", "reset", "--all", "--yes").assertSuccess();
      for (HaproxyProcess haproxy : cluster.proxies()) {
        Awaitility.await()
            .atMost(DaemonCluster.TIMEOUT)
            .until(() -> haproxy.command("get weight shop/a").startsWith("1 "));
      }

      setLevel(idle, "operator");
      cluster
          .daemons()
          .awaitThat("an unready standby", () -> status(standby).contains("not-ready"));
      setLevel(serving, "operator");
      cluster
          .daemons()
          .awaitThat("no better balancer", () -> !status(standby).contains("not-ready"));

      ExitCodeAndOutput degraded = standby.runCtl("status");
      assertThat(degraded.exitCode()).isEqualTo(1);
      assertThat(status(standby)).contains("haproxy-admin-socket", LINE);
      List<String> clients = HaproxyProcess.cookies(0, 50);
      List<String> servers = cluster.haproxy(cluster.daemons().awaitLeader()).visit(clients);
      for (HaproxyProcess haproxy : cluster.proxies()) {
        cluster.awaitEntries(haproxy, "shop", clients.size());
        assertThat(haproxy.visit(clients)).isEqualTo(servers);
      }

      setLevel(serving, "admin");
      setLevel(idle, "admin");
      cluster.awaitHealthy();
    }
  }
}
