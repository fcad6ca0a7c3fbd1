package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Makes mistakes in the configuration of a standby's real keepalived. */
@ExtendWith(ShowsLogsOnFailure.class)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
@Tag("keepalived")
class KeepalivedConfigCheckTest {
  @TempDir Path dir;
  private VipCluster balancers;
  private DaemonCluster cluster;
  private TestClusterMember standby;
  private String correctConfig;

  @AfterEach
  void stop() throws Exception {
    if (balancers != null) {
      balancers.close();
    }
  }

  @Test
  void allMembersReportEachMistakeWhileTheLeaderKeepsServing() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
    balancers = new VipCluster(dir, "vip-follows-leader.conf", "promotion.gate = strict");
    cluster = balancers.cluster();
    balancers.start();
    TestClusterMember leader = balancers.awaitServingLeader();
    standby = cluster.followers().get(0);
    TestClusterMember bystander = cluster.followers().get(1);
    NetworkNamespace host = balancers.network().namespaceOf(standby);
    host.run("ip", "link", "add", "eth1", "up", "type", "veth", "peer", "name", "wire1");
    host.run("ip", "link", "set", "wire1", "up");
    host.run("ip", "address", "add", "192.0.2.1/24", "dev", "eth1");
    correctConfig =
        Files.readString(standby.directory().resolve("keepalived/keepalived.conf"))
            .replaceFirst("net_namespace .*\n", "");
    cluster.awaitThat(
        "the bystander has read its dump",
        () -> bystander.readDaemonLog().contains("Read the configuration that keepalived has"));
    long dumpsOfBystander = countDumps(bystander);

    String vip = KeepalivedExample.VIP;
    assertReported(vip + "/24", vip.replace(".100", ".10") + "/24", "does not have the VIP " + vip);
    assertReported("interface eth0", "interface eth1", "on eth1, but its subnet is on eth0");
    String file = "file \"" + standby.keepalivedTrackFile();
    assertReported(file, file + "2", "2 instead of " + standby.keepalivedTrackFile());
    assertReported("    state BACKUP\n", "    state BACKUP\n    nopreempt\n", "has nopreempt");
    assertReported("virtual_router_id 51", "virtual_router_id 15", "has router ID 15");
    assertThat(standby.runCtl("status").exitCode()).isEqualTo(1);

    // These options rename the dump, and put a password into it.
    balancers
        .keepalived(standby)
        .writeConfigFile(
            correctConfig
                .replace("global_defs {", "global_defs {\n data_use_instance")
                .replace(
                    "advert_int 0.03",
                    "version 2\n"
                        + " advert_int 1\n"
                        + " authentication {\n"
                        + " auth_type PASS\n"
                        + " auth_pass hunter2\n"
                        + " }"))
        .reload();
    cluster.awaitThat(
        "no member warns about keepalived",
        () ->
            cluster.statuses().stream()
                .noneMatch(each -> each.path("warnings").toString().contains("keepalived")));
    cluster.awaitThat(
        "the other VRRP version is reported",
        () -> leader.status().toString().contains("VRRP version or advert_int differs"));
    assertThat(standby.readDaemonLog()).doesNotContain("hunter2");
    assertThat(balancers.awaitServingLeader()).isSameAs(leader);
    assertThat(countDumps(bystander)).isEqualTo(dumpsOfBystander);
  }

  private void assertReported(String correct, String mistake, String message) {
    assertThat(correctConfig).contains(correct);
    balancers.keepalived(standby).writeConfigFile(correctConfig.replace(correct, mistake)).reload();
    cluster.awaitThat(
        "all members say: " + message,
        () ->
            cluster.statuses().stream()
                .allMatch(each -> each.path("warnings").toString().contains(message)));
  }

  private long countDumps(TestClusterMember member) {
    return balancers
        .keepalived(member)
        .readLog()
        .lines()
        .filter(line -> line.contains("Printing VRRP data"))
        .count();
  }
}
