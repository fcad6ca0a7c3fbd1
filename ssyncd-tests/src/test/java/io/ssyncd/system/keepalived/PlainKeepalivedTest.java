package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs ssyncd with only {@code promotion.vip}, beside a keepalived that knows nothing of it. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("keepalived")
class PlainKeepalivedTest {
  private static final String CONFIG =
      """
      vrrp_instance shop {
        interface eth0
        virtual_router_id 51
        priority %d
        virtual_ipaddress {
          %s/24
        }
      }
      """;

  @TempDir Path dir;
  private final List<KeepalivedProcess> keepaliveds = new ArrayList<>();
  private BalancerNetwork network;
  private DaemonCluster cluster;

  @AfterEach
  void stop() throws Exception {
    keepaliveds.forEach(KeepalivedProcess::close);
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  @Test
  void statusFailsWhileAStandbysKeepalivedIsStopped() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
    network = BalancerNetwork.createWithBalancers(3);
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(network.hosts())
            .addFarm("f1", Farms.LONG_TTL)
            .addConfigLine("promotion.track-file = null")
            .addConfigLine("promotion.vip = [\"" + KeepalivedExample.VIP + "\"]")
            .build();
    for (TestClusterMember member : cluster.members()) {
      keepaliveds.add(
          new KeepalivedProcess(
                  network.namespaceOf(member), member.directory().resolve("keepalived"))
              .writeConfigFile(CONFIG.formatted(103 - keepaliveds.size(), KeepalivedExample.VIP))
              .start());
    }
    cluster.startPounds().start();
    TestClusterMember holder = cluster.members().get(0);
    awaitHealthyLeader(holder);

    keepaliveds.get(2).stop();
    awaitReportOfStoppedKeepalived(holder);

    // After a reboot with keepalived disabled, the standby's daemon has never seen it running.
    TestClusterMember standby = cluster.members().get(2);
    standby.kill();
    standby.start();
    awaitReportOfStoppedKeepalived(holder);

    keepaliveds.get(2).start();
    awaitHealthyLeader(holder);
  }

  private void awaitReportOfStoppedKeepalived(TestClusterMember holder) {
    cluster.awaitThat(
        "all members report the stopped keepalived",
        () ->
            cluster.statuses().stream()
                    .filter(each -> each.path("warnings").toString().contains("keepalived is not"))
                    .count()
                == 3);
    assertThat(holder.runCtl("status").exitCode()).isEqualTo(1);
  }

  private void awaitHealthyLeader(TestClusterMember member) {
    cluster.awaitThat(
        "the VIP holder is the leader of a healthy cluster",
        () -> VipCluster.isIngesting(member) && member.runCtl("status").exitCode() == 0);
  }
}
