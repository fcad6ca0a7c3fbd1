package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Adds lines that cannot work to the keepalived.conf with one VIP per balancer. */
@Tag("keepalived")
@Timeout(240)
@ExtendWith(ShowsLogsOnFailure.class)
class ActiveKeepalivedLinesTest {
  @Test
  void statusOfTheOtherMembersNamesEachLine(@TempDir Path dir) throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is not installed");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(ActiveGuideSite.HOSTS);
        ActiveGuideSite site =
            new ActiveGuideSite(network, dir, Files.createDirectory(dir.resolve("web")))) {
      site.start();
      assertNamed(
          site,
          text -> text.replace("global_defs {\n", "global_defs {\n vrrp_strict\n"),
          "remove vrrp_strict");
      assertNamed(
          site,
          text -> text + "vrrp_sync_group both {\n group {\n VIP_1\n VIP_2\n }\n}\n",
          "add sync_group_tracking_weight");
      assertNamed(site, text -> text.replace("priority 150", "priority 255"), "has priority 255");
    }
  }

  private static void assertNamed(ActiveGuideSite site, UnaryOperator<String> edit, String remedy)
      throws Exception {
    TestClusterMember edited = site.daemons().member("lb1");
    TestClusterMember other = site.daemons().member("lb2");
    site.daemons().awaitThat("a healthy status", () -> other.runCtl("status").exitCode() == 0);
    site.reloadKeepalived(edited, edit);
    site.daemons().awaitThat(remedy, () -> other.status().toString().contains(remedy));
    assertThat(other.runCtl("status").exitCode()).isEqualTo(1);
    site.reloadKeepalived(edited, text -> text);
  }
}
