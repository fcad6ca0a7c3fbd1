package io.ssyncd.system.keepalived;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.system.JsonSchema;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code drill} and the verification of planned handovers with real keepalived processes. */
@ExtendWith(ShowsLogsOnFailure.class)
@Timeout(value = 5, unit = TimeUnit.MINUTES)
@Tag("keepalived")
class DrillTest {
  private static final int PORT = 8080;

  @TempDir Path dir;
  private VipCluster balancers;
  private final List<HttpServer> servers = new ArrayList<>();

  @AfterEach
  void stop() throws Exception {
    servers.forEach(server -> server.stop(0));
    if (balancers != null) {
      balancers.close();
    }
  }

  private TestClusterMember start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
    balancers =
        new VipCluster(
            dir,
            "vip-follows-leader.conf",
            "promotion.gate = strict",
            "promotion.probes.web { type = tcp, port = " + PORT + " }");
    for (NetworkNamespace host : balancers.network().namespaces()) {
      HttpServer server =
          host.callInNamespace(() -> HttpServer.create(new InetSocketAddress(PORT), 0));
      server.start();
      servers.add(server);
    }
    balancers.start();
    balancers.awaitServingLeader().pound(VipCluster.FARM).simulateClientRequests("client-", 50);
    balancers.cluster().awaitRecordCount("http", VipCluster.FARM, 50);
    awaitHealthy();
    return balancers.awaitServingLeader();
  }

  private void awaitHealthy() {
    TestClusterMember any = balancers.cluster().members().get(0);
    balancers
        .cluster()
        .awaitThat("status exits with 0", () -> any.runCtl("health").exitCode() == 0);
  }

  /** Adds or deletes a rule that no probe of a standby's own address notices. */
  private void changeFirewall(TestClusterMember member, String operation) throws Exception {
    balancers
        .network()
        .namespaceOf(member)
        .run("iptables", operation, "INPUT", "-d", KeepalivedExample.VIP, "-j", "DROP");
  }

  private static JsonNode json(String command, ExternalCommand.ExitCodeAndOutput output)
      throws Exception {
    JsonNode document = new ObjectMapper().readTree(output.stdout());
    JsonSchema.of(command).assertValid(document);
    return document;
  }

  private void assertFails(
      TestClusterMember leader, String reason, TestClusterMember on, String... command) {
    ExternalCommand.ExitCodeAndOutput output = on.runCtl(command);
    assertThat(output.exitCode()).as("%s", output).isEqualTo(75);
    assertThat(output.stderr()).contains(reason);
    assertThat(balancers.awaitServingLeader()).isSameAs(leader);
  }

  @Test
  void handoversToBrokenStandbysFailUntilADrillPasses() throws Exception {
    TestClusterMember leader = start();
    List<TestClusterMember> standbys = balancers.cluster().followers();
    for (TestClusterMember standby : standbys) {
      changeFirewall(standby, "-A");
    }
    assertFails(leader, "probe web failed on the VIP", leader, "maintenance", "on");
    assertFails(leader, "probe web failed on the VIP", leader, "drain");
    assertFails(leader, "the last handover to this member failed", leader, "drain");
    assertFails(leader, "probe web failed on the VIP", standbys.get(0), "switch", "master");
    assertThat(leader.hasWarning("out-of-service")).isFalse();
    assertThat(standbys.get(1).runCtl("status").exitCode()).isEqualTo(1);

    ExternalCommand.ExitCodeAndOutput failed = standbys.get(1).runCtl("drill", "--yes");
    assertThat(failed.exitCode()).as("%s", failed).isEqualTo(1);
    assertThat(failed.stdout()).contains("FAILED", "skipped");
    assertThat(balancers.awaitServingLeader()).isSameAs(leader);

    for (TestClusterMember standby : standbys) {
      changeFirewall(standby, "-D");
    }
    JsonNode drill = json("drill", standbys.get(0).runCtl("-o", "json", "drill").assertSuccess());
    assertThat(drill.path("serving").asText()).isEqualTo(leader.name());
    assertThat(drill.findValuesAsText("probes")).containsExactly("1", "1");
    assertThat(drill.findValuesAsText("sessionsComplete")).containsExactly("true", "true");
    awaitHealthy();
    assertThat(leader.runCtl("status").stdout())
        .contains("Served ")
        .doesNotContain("not on record");

    JsonNode verified =
        json("maintenance", leader.runCtl("-o", "json", "maintenance", "on").assertSuccess());
    assertThat(verified.path("verified").asBoolean()).isTrue();
    leader.runCtl("maintenance", "off").assertSuccess();
    awaitHealthy();
    changeFirewall(leader, "-A");
    JsonNode forced =
        json("switch", leader.runCtl("-o", "json", "switch", "master", "--force").assertSuccess());
    assertThat(forced.has("verified")).isFalse();
  }
}
