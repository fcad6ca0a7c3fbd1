package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code ssyncd --check} and daemon startup in a network namespace with its own hosts file.
 */
@Tag("commands")
@EnabledIf("io.ssyncd.testkit.NetworkNamespace#isRunningAsRoot")
class CheckCommandTest {
  private static final String HOSTS = "10.0.0.1 lb1\n10.0.0.2 lb2\n10.0.0.3 lb3\n";

  @TempDir Path dir;
  private NetworkNamespace host;
  private Path config;
  private Path hosts;

  @BeforeEach
  void createHost() throws Exception {
    host = NetworkNamespace.create();
    host.run("ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth1");
    host.run("ip", "addr", "add", "10.0.0.1/24", "dev", "eth0");
    host.run("sh", "-c", "ip link set eth0 up && ip link set eth1 up");
    host.run("sysctl", "-qw", "net.ipv4.ip_forward=0", "net.ipv6.conf.all.forwarding=0");
    hosts = dir.resolve("hosts");
    config = dir.resolve("ssyncd.conf");
    Files.writeString(
        config,
        """
        ssyncd {
          node = lb1
          data-dir = "%1$s/data"
          control.socket = "%1$s/ssyncd.sock"
          promotion.track-file = "%1$s/ready"
          metrics.listen = off
          cluster.tls.enabled = false
          cluster.members { lb1.address = "lb1:7777", lb2.address = "lb2:7777", lb3.address = "lb3:7777" }
          nft { enabled = true, maps = ["inet shop clients4", "inet shop clients6"] }
        }
        """
            .formatted(dir));
  }

  @AfterEach
  void removeHost() throws Exception {
    host.close();
  }

  private List<String> inHost() {
    return List.of(
        "ip",
        "netns",
        "exec",
        host.name(),
        "env",
        "SSYNCD_JAVA_OPTS=-Djdk.net.hosts.file=" + hosts);
  }

  /**
   * Runs {@code ssyncd --check} and asserts exit code 0, because all problems in these tests are
   * only warnings.
   */
  private ExternalCommand.ExitCodeAndOutput check(String... wrapper) {
    List<String> command = new ArrayList<>(inHost());
    command.addAll(List.of(wrapper));
    command.addAll(
        List.of(
            UnpackedDistribution.currentBuild().ssyncdPath().toString(),
            "--check",
            "-c",
            config.toString()));
    return ExternalCommand.run(command).assertSuccess();
  }

  @Test
  void checkWarnsAboutMissingNftMapsAndDisabledIpForwarding() throws Exception {
    Files.writeString(hosts, HOSTS);
    assertThat(check().stderr())
        .contains("warning: nft.maps names \"inet shop clients4\", which this host lacks")
        .contains("\"inet shop clients6\"");

    Path rules =
        UnpackedDistribution.currentBuild().home().resolve("deploy/examples/nftables-farm.nft");
    host.run("nft", "-f", rules.toString());
    assertThat(check().stderr())
        .contains("net.ipv4.ip_forward = 1", "net.ipv6.conf.all.forwarding = 1")
        .doesNotContain("lacks");

    host.run("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1");
    ExternalCommand.ExitCodeAndOutput fixed = check();
    assertThat(fixed.stderr().lines()).singleElement().asString().contains("plain text");
    assertThat(fixed.stdout().lines())
        .containsExactly(
            config + ": lb1 can start, but has warnings",
            "lb1 will replicate nftables maps (inet shop clients4, inet shop clients6)."
                + " It listens on 10.0.0.1:7777 (lb1).");
  }

  @Test
  void reportsChecksThatCouldNotBePerformed() {
    // Opening a FIFO blocks until there is a writer, so using one as the hosts file makes name
    // resolution hang.
    ExternalCommand.run(List.of("mkfifo", hosts.toString())).assertSuccess();

    ExternalCommand.ExitCodeAndOutput result = check("setpriv", "--bounding-set", "-net_admin");

    assertThat(result.stderr())
        .contains("note: The address of lb1 could not be checked")
        .contains("note: The address of lb3 could not be checked")
        .contains("note: The nftables maps and forwarding could not be checked")
        .doesNotContain("this host lacks", "does not resolve");
    assertThat(result.stdout()).endsWith("It listens on lb1:7777.\n");
  }

  @Test
  void warnsWhenOwnHostNameResolvesToLoopback() throws IOException {
    Files.writeString(hosts, "127.0.1.1 lb1\n10.0.0.2 lb2\n");
    String loopback = "Member lb1 has the loopback address 127.0.1.1:7777 (lb1)";
    String unresolved = "The host name lb3 of member lb3 does not resolve";
    assertThat(check().stderr()).contains("warning: " + loopback, "warning: " + unresolved);

    try (DaemonProcess daemon =
        DaemonProcess.start(inHost(), config, Map.of(), dir.resolve("log"))) {
      String status =
          await()
              .atMost(DaemonCluster.TIMEOUT)
              .pollInterval(Duration.ofMillis(500))
              .until(this::status, text -> text.contains("! bound-to-loopback"));

      assertThat(daemon.readLog()).contains(loopback, unresolved, "lb1 listens on 127.0.1.1:7777");
      assertThat(status)
          .contains("this member uses a loopback address, from which it cannot reach 10.0.0.2")
          .doesNotContain("ssyncd runs on that host", "address-loopback", "address-unresolved");
    }
  }

  private String status() {
    String tool = UnpackedDistribution.currentBuild().ssyncdctlPath().toString();
    List<String> command =
        List.of(tool, "--socket", dir.resolve("ssyncd.sock").toString(), "status");
    return ExternalCommand.run(command).stdout().replaceAll("\\s+", " ");
  }
}
