package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A daily quota outlives the hosts that have counted it. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class ReplacedBalancersTest {
  private static final String SECTIONS =
      """
      backend quota
        stick-table type string len 40 size 1k expire 24h peers ssyncd store http_req_cnt
      backend quota.others
        stick-table type string len 40 size 1k expire 24h peers ssyncd store http_req_cnt
      backend shop
        http-request track-sc0 req.cook(SID) table quota
        http-request return status 200 hdr backend none
      """;

  private static final Pattern COUNT = Pattern.compile(" http_req_cnt=(\\d+)");

  @Test
  void replacingAllHostsResetsNoQuota(@TempDir Path dir) throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2", "lb3", "lb4")
            .overrideConfiguredMembers("lb1", "lb1", "lb2", "lb3")
            .overrideConfiguredMembers("lb2", "lb1", "lb2", "lb3")
            .overrideConfiguredMembers("lb3", "lb1", "lb2", "lb3")
            .overrideConfiguredMembers("lb4", "lb2", "lb3", "lb4")
            .useProductionElectionTimeout()
            .addConfigLine("haproxy { mode = active-active, summed-tables = [quota] }");
    try (HaproxyCluster cluster = new HaproxyCluster(spec, SECTIONS)) {
      DaemonCluster daemons = cluster.daemons();
      TestClusterMember first = daemons.member("lb1");
      TestClusterMember second = daemons.member("lb2");
      TestClusterMember third = daemons.member("lb3");
      TestClusterMember added = daemons.member("lb4");
      for (TestClusterMember member : daemons.members().subList(0, 3)) {
        HaproxyProcess haproxy = cluster.haproxy(member).start();
        member.start();
        haproxy.visit(Collections.nCopies(100, "acme"));
        haproxy.visit(Collections.nCopies(10, "pardoned"));
      }
      awaitTotal(cluster, "acme", 300);
      awaitTotal(cluster, "pardoned", 30);

      // The first host is replaced under a new name.
      powerOff(cluster, first);
      retry(daemons, second, "member", "remove", "lb1");
      retry(daemons, second, "member", "add", "lb4", added.raftHostAndPort());
      powerOn(cluster, added);
      awaitTotal(cluster, "acme", 300);
      awaitTotal(cluster, "pardoned", 30);

      // The second one keeps its name, and misses an unban.
      powerOff(cluster, second);
      retry(daemons, third, "member", "remove", "lb2");
      retry(daemons, third, "unban", "pardoned");
      second.deleteDataDirectory();
      retry(daemons, third, "member", "add", "lb2", second.raftHostAndPort());
      powerOn(cluster, second);
      awaitTotal(cluster, "acme", 300);

      // The third one reboots. No process that saw the requests is left.
      powerOff(cluster, third);
      powerOn(cluster, third);
      awaitTotal(cluster, "acme", 300);
      assertThat(count(cluster.haproxy(third), "quota", "acme")).isEqualTo(100);
      cluster.haproxy(third).visit(Collections.nCopies(5, "acme"));
      awaitTotal(cluster, "acme", 305);
      awaitTotal(cluster, "pardoned", 0);
    }
  }

  private static void powerOff(HaproxyCluster cluster, TestClusterMember member) {
    member.kill();
    cluster.haproxy(member).close();
  }

  private static void powerOn(HaproxyCluster cluster, TestClusterMember member) throws IOException {
    cluster.haproxy(member).start();
    member.start();
    DaemonCluster daemons = cluster.daemons();
    daemons.awaitThat(
        "three voters",
        () -> daemons.runningMembers().stream().allMatch(ReplacedBalancersTest::knowsThreeVoters));
  }

  private static boolean knowsThreeVoters(TestClusterMember member) {
    return member.status().filter(status -> status.path("inSync").asBoolean()).stream()
            .flatMap(status -> status.path("members").findValues("voter").stream())
            .filter(JsonNode::asBoolean)
            .count()
        == 3;
  }

  /** Repeats a command that an election can make fail. */
  private static void retry(DaemonCluster daemons, TestClusterMember member, String... command) {
    daemons.awaitThat(String.join(" ", command), () -> member.runCtl(command).exitCode() == 0);
  }

  private static void awaitTotal(HaproxyCluster cluster, String client, long requests) {
    for (TestClusterMember member : cluster.daemons().runningMembers()) {
      HaproxyProcess haproxy = cluster.haproxy(member);
      Awaitility.await()
          .atMost(DaemonCluster.TIMEOUT)
          .pollInterval(Duration.ofMillis(50))
          .untilAsserted(
              () ->
                  assertThat(
                          count(haproxy, "quota", client) + count(haproxy, "quota.others", client))
                      .as("%s on %s", client, member.name())
                      .isEqualTo(requests));
    }
  }

  private static long count(HaproxyProcess haproxy, String table, String client)
      throws IOException {
    Matcher count = COUNT.matcher(haproxy.command("show table " + table + " key " + client));
    return count.find() ? Long.parseLong(count.group(1)) : 0;
  }
}
