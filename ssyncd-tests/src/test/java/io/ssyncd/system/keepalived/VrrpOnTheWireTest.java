package io.ssyncd.system.keepalived;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.BufferedReader;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs real keepalived processes, whose standbys are in FAULT, beside daemons that have only the
 * capabilities of the systemd unit.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Timeout(value = 4, unit = TimeUnit.MINUTES)
@Tag("keepalived")
class VrrpOnTheWireTest {
  private static final String V3 = "version 3\nadvert_int 0.03\ninterface eth0\n";
  private static final String V2 =
      "version 2\ninterface eth0\nauthentication {\nauth_pass hunter2\nauth_type ";
  private static final String UNICAST = "unicast_src_ip SELF\nunicast_peer {\nPEERS}\n";
  private static final Router PLAIN = new Router(51, "10.213.0.151", V3);
  private static final Router AH = new Router(59, "10.213.0.159", V2 + "AH\n}");

  @TempDir Path dir;
  private BalancerNetwork network;
  private DaemonCluster cluster;
  private TestClusterMember leader;
  private TestClusterMember standby;
  private final List<KeepalivedProcess> keepalived = new ArrayList<>();

  private record Router(int id, String vip, String options) {
    String configFor(int host, String more) {
      String prefix = vip.contains(":") ? "fd00::" : BalancerNetwork.PREFIX;
      String peers = prefix + (host % 3 + 1) + "\n" + prefix + ((host + 1) % 3 + 1) + "\n";
      return "vrrp_instance VI_%s {\nvirtual_router_id %s\n%s\n%s\nvirtual_ipaddress {\n%s\n}\n}\n"
          .formatted(
              id, id, options.replace("SELF", prefix + host).replace("PEERS", peers), more, vip);
    }
  }

  @AfterEach
  void stop() throws Exception {
    keepalived.forEach(KeepalivedProcess::close);
    if (cluster != null) {
      cluster.close();
    }
    if (network != null) {
      network.close();
    }
  }

  private void start(boolean dumps, List<Router> routers) throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    assumeTrue(KeepalivedProcess.isInstalled(), "there is a keepalived");
    network = BalancerNetwork.createWithBalancers(4);
    String capabilities =
        Files.readString(Path.of("../deploy/systemd/ssyncd.service"))
            .replaceFirst("(?s).*\nCapabilityBoundingSet=([^\n]*).*", "-all $1")
            .replace(" CAP_", ",+")
            .toLowerCase(Locale.ROOT);
    List<Host> hosts =
        network.hosts().stream()
            .limit(3)
            .map(
                host ->
                    new Host(
                        host.address(),
                        host.buildCommandLineToRunOnHost(
                            "setpriv", "--bounding-set=" + capabilities)))
            .toList();
    cluster =
        ClusterSpec.inDirectory(dir)
            .onHosts(hosts)
            .electionTimeout(Duration.ofSeconds(2))
            .addConfigLine("promotion.gate = strict")
            .addConfigLine("promotion.check-keepalived = " + dumps)
            .addConfigLine(
                "promotion.vip = " + routers.stream().map(each -> '"' + each.vip + '"').toList())
            .build();
    for (TestClusterMember member : cluster.members()) {
      int host = keepalived.size() + 1;
      NetworkNamespace namespace = network.namespaceOf(member);
      namespace.run("ip", "address", "add", "fd00::" + host + "/64", "dev", "eth0", "nodad");
      Path file = member.keepalivedTrackFile();
      String config =
          "track_file ready {\nfile "
              + file
              + "\ninit_file -254\n}\n"
              + routers.stream()
                  .map(each -> each.configFor(host, "track_file {\nready\n}"))
                  .collect(Collectors.joining());
      keepalived.add(
          new KeepalivedProcess(namespace, file.getParent()).writeConfigFile(config).start());
    }
    cluster.start().awaitLeader();
    awaitNoWarning("vip-twice");
    leader = cluster.awaitLeader();
    standby = cluster.followers().get(0);
  }

  private List<String> warnings() {
    return cluster.statuses().stream().map(each -> each.path("warnings").toString()).toList();
  }

  private void awaitWarning(String text) {
    cluster.awaitThat(
        "all members say: " + text,
        () -> warnings().stream().allMatch(each -> each.contains(text)));
  }

  private void awaitNoWarning(String text) {
    cluster.awaitThat("no member says: " + text, () -> !warnings().toString().contains(text));
  }

  private void assertStaysQuiet() {
    await()
        .during(Duration.ofSeconds(8))
        .atMost(DaemonCluster.TIMEOUT)
        .failFast(() -> assertThat(warnings().toString()).doesNotContain("vrrp-", "hung"))
        .until(() -> !warnings().toString().contains("keepalived-unchecked"));
  }

  private void drop(TestClusterMember member, String hook, String match) throws Exception {
    network
        .namespaceOf(member)
        .run(
            "nft",
            "add table inet wall; add chain inet wall c { type filter hook "
                + hook
                + " priority 0; }; add rule inet wall c "
                + match
                + " drop");
  }

  private void stopDropping(TestClusterMember member) throws Exception {
    network.namespaceOf(member).run("nft", "delete table inet wall");
    awaitNoWarning("vrrp-");
  }

  private String missing(TestClusterMember holder, int routerId) {
    return " does not receive the VRRP advertisements of "
        + holder.name()
        + " for router ID "
        + routerId;
  }

  @Test
  void namesTheBlockedInstanceOfEveryKindAndMovesNothing() throws Exception {
    List<Router> routers =
        List.of(
            PLAIN,
            new Router(52, "10.213.0.152", V3 + UNICAST),
            new Router(53, "10.213.0.153", V3 + "use_vmac"),
            new Router(54, "fd00::154", V3),
            new Router(55, "fd00::155", V3 + UNICAST),
            new Router(56, "fd00::156", V3 + "use_vmac"),
            new Router(57, "10.213.0.157", V2 + "PASS\n}"),
            new Router(58, "10.213.0.158", V3 + UNICAST + "use_vmac\nvmac_xmit_base"),
            AH);
    start(/* dumps= */ true, routers);
    assertStaysQuiet();
    for (Router router : routers) {
      drop(
          standby,
          "input",
          router.equals(AH) ? "ip protocol 51" : "meta l4proto 112 @th,8,8 " + router.id);
      awaitWarning(standby.name() + missing(leader, router.id));
      assertThat(warnings().toString())
          .doesNotContain(cluster.followers().get(1).name() + " does not", "not-ready", "hunter2");
      stopDropping(standby);
    }
    assertThat(cluster.awaitLeader()).isSameAs(leader);
  }

  @Test
  void drillFailsInEitherDirectionEvenWithoutADump() throws Exception {
    start(/* dumps= */ false, List.of(PLAIN));
    awaitWarning("promotion.check-keepalived is false");
    assertThat(leader.runCtl("drill", "--yes").assertSuccess().stdout()).doesNotContain("VRRP");

    // A standby sends nothing, so only a drill can find this fault.
    drop(standby, "output", "meta l4proto 112");
    assertDrillFails(missing(standby, 51));
    stopDropping(standby);

    drop(standby, "input", "meta l4proto 112");
    assertDrillFails(standby.name() + " does not receive");
    awaitWarning(standby.name() + missing(leader, 51));
    assertThat(leader.runCtl("status").exitCode()).isEqualTo(1);
    assertDrillFails("did not take place");
    assertThat(keepalived).noneMatch(each -> each.readLog().contains("Printing VRRP data"));
  }

  @Test
  void interruptedDrillStopsWaitingForVrrp() throws Exception {
    start(/* dumps= */ true, List.of(PLAIN));
    assertThat(leader.runCtl("-o", "json", "drill").assertSuccess().stdout())
        .containsPattern("notCovered\\W+No probes are configured");
    for (TestClusterMember follower : cluster.followers()) {
      drop(follower, "output", "meta l4proto 112");
    }
    try (var socket = SocketChannel.open(UnixDomainSocketAddress.of(leader.controlSocket()));
        var progress = new BufferedReader(Channels.newReader(socket, UTF_8))) {
      socket.write(UTF_8.encode(ControlSocketClient.newRequest("drill") + "\n"));
      assertThat(progress.lines().filter(line -> line.contains("waiting for the VRRP")).findFirst())
          .isPresent();
    }
    cluster.awaitThat(
        "the drill ends", () -> leader.readDaemonLog().contains("served clients, but"));
    assertThat(leader.readDaemonLog()).contains("served clients, but the command was interrupted");
    assertThat(cluster.awaitLeader()).isSameAs(leader);
  }

  private void assertDrillFails(String cause) {
    ExternalCommand.ExitCodeAndOutput drill = leader.runCtl("-o", "json", "drill");
    assertThat(drill.exitCode()).as("%s", drill).isEqualTo(1);
    assertThat(drill.stdout()).contains(cause);
    assertThat(cluster.awaitLeader()).isSameAs(leader);
  }

  @Test
  void reportsForeignRoutersButNotAMemberWhoseDaemonIsDown() throws Exception {
    start(/* dumps= */ true, List.of(PLAIN));
    KeepalivedProcess foreign =
        new KeepalivedProcess(network.namespaces().get(3), dir.resolve("foreign"));
    keepalived.add(foreign);
    foreign.writeConfigFile(new Router(52, "10.213.0.200", V3).configFor(4, "")).start();
    assertStaysQuiet();
    for (Router router : List.of(new Router(51, "10.213.0.200", V2 + "PASS\n}"), PLAIN)) {
      foreign.stop();
      awaitNoWarning("vrrp-");
      foreign.writeConfigFile(router.configFor(4, "priority 250")).start();
      awaitWarning("10.213.0.4 has advertised " + router.vip + " with router ID 51");
    }
    foreign.stop();
    awaitNoWarning("vrrp-");

    standby.kill();
    Files.writeString(standby.keepalivedTrackFile(), "150\n");
    assertStaysQuiet();
    assertThat(network.namespaceOf(standby).run("ip", "address")).contains(PLAIN.vip);
  }

  @Test
  void requestsNoMoreDumpsAfterKeepalivedHasDiedDuringOne() throws Exception {
    start(/* dumps= */ true, List.of(PLAIN));
    KeepalivedProcess victim = keepalived.get(cluster.members().indexOf(standby));
    assertThat(standby.stop()).isIn(0, 143);
    // The suspended VRRP process cannot complete the dump before it is killed.
    String child = victim.pids().get(1).toString();
    ExternalCommand.run(List.of("kill", "-STOP", child)).assertSuccess();
    long dumps = countDumps(victim);
    standby.start();
    await("SIGUSR1 is pending")
        .atMost(DaemonCluster.TIMEOUT)
        .until(
            () ->
                Files.readString(Path.of("/proc", child, "status"))
                    .contains("ShdPnd:\t0000000000000200"));
    ExternalCommand.run(List.of("kill", "-KILL", child)).assertSuccess();
    awaitWarning("keepalived died during a dump");

    standby.kill();
    standby.start();
    cluster.awaitThat(
        "the new daemon refuses too",
        () -> standby.status().toString().contains("died during a dump"));
    assertThat(countDumps(victim)).isEqualTo(dumps);

    Files.delete(standby.keepalivedTrackFile().resolveSibling("keepalived-died-during-dump"));
    victim.reload();
    awaitNoWarning("keepalived-unchecked");
    assertThat(countDumps(victim)).isGreaterThan(dumps);
  }

  private static long countDumps(KeepalivedProcess process) {
    return process.readLog().lines().filter(line -> line.contains("Printing VRRP data")).count();
  }
}
