package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.nio.file.Path;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs an active-active balancer of release 1.3.0 beside this build. It covers the requests that
 * need a running HAProxy, and so have no recorded bytes: the vote on cleared entries, and the
 * survey of {@code overrides wait}.
 */
@Tag("compatibility")
class MixedActiveActiveTest {
  private static final String SECTIONS =
      HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "a")
          + """

          backend bans
            stick-table type ip size 1k expire 1h peers ssyncd store gpt0
          backend rates
            stick-table type ip size 1k expire 1h peers ssyncd store http_req_cnt
          backend rates.others
            stick-table type ip size 1k expire 1h peers ssyncd store http_req_cnt
          """;

  @TempDir Path dir;

  @Test
  void eitherReleaseLeadsUnbansSumsAndDeployments() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    UnpackedDistribution old = UnpackedDistribution.release("1.3.0");
    String settings = "haproxy { mode = active-active, summed-tables = [rates] }";
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2")
            .useProductionElectionTimeout()
            .addMemberConfigLine("lb1", settings)
            .addMemberConfigLine("lb1", "haproxy.server-states = [shop]")
            .addMemberConfigLine("lb2", settings);
    try (HaproxyCluster cluster = new HaproxyCluster(spec, SECTIONS)) {
      cluster.daemons().member("lb1").setInstalledDistribution(old);
      cluster.start();
      for (int i = 0; i < 2; i++) {
        TestClusterMember leader = cluster.daemons().members().get(i);
        HaproxyProcess local = cluster.proxies().get(i);
        HaproxyProcess other = cluster.proxies().get(1 - i);
        String key = " key 192.0.2." + i;
        cluster
            .daemons()
            .awaitThat(
                leader.name() + " leads", () -> leader.runCtl("switch", "master").exitCode() == 0);

        other.command("set table rates" + key + " data.http_req_cnt 7");
        awaitOutput(local, "show table rates.others" + key, "http_req_cnt=7");

        other.command("set table bans" + key + " data.gpt0 1");
        awaitOutput(local, "show table bans" + key, "gpt0=1");
        assertThat(local.command("clear table bans") + other.command("clear table bans")).isBlank();
        cluster.daemons().awaitRecordCount("haproxy", "bans", 0);

        String state = i == 0 ? "drain" : "ready";
        String command = "set server shop/a state " + state;
        assertThat(ClusterSocketClient.send(cluster.daemons().member("lb2"), command))
            .contains("refused", "release 2.0.0");
        // As the upgrade page says, the old release's own socket still reaches all balancers.
        cluster.proxies().get(0).command(command);
        leader.runCtl("overrides", "wait", "shop/a", "--state", state).assertSuccess();
      }
    }
  }

  private static void awaitOutput(HaproxyProcess haproxy, String command, String text) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() -> assertThat(haproxy.command(command)).contains(text));
  }
}
