package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.KeepalivedExample.VIP;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.haproxy.GuideBalancers.Balancer;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.LoopDisk;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Adds the lines of real keepalived configurations to the setup of the HAProxy guide. A line works
 * if a verified handover passes and every client keeps its server. The steps of a test share one
 * cluster, because starting it takes longer than most of them.
 */
@Tag("keepalived")
@Timeout(240)
@ExtendWith(ShowsLogsOnFailure.class)
class KeepalivedLinesTest {
  private static final String ADDRESS = VIP + "/24";
  private static final String INNER_VIP = "10.214.0.100";
  private static final String GROUP = "vrrp_sync_group both {\n group {\n VI_1\n VI_2\n }\n%s}\n";

  @TempDir Path dir;
  private BalancerNetwork network;
  private GuideBalancers site;
  private ShopClients clients;
  private final Map<Balancer, String> examples = new HashMap<>();
  private Map<String, String> servers;
  private Balancer leader;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(KeepalivedProcess.isInstalled(), "keepalived is not installed");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    network = BalancerNetwork.createWithBalancers(GuideBalancers.COUNT + 1);
    site = new GuideBalancers(network, dir, "promotion.probes.shop.port = 80");
    clients =
        new ShopClients(
            network.namespaces().get(GuideBalancers.COUNT),
            IntStream.range(0, 12).mapToObj(number -> "client" + number).toList());
    for (Balancer each : site.all()) {
      Path file = each.member().directory().resolve("keepalived/keepalived.conf");
      examples.put(each, Files.readString(file).replaceFirst("net_namespace .*\n", ""));
      // A second network, which reaches the other balancers through the same bridge.
      ip(each, "link add eth1 link eth0 up type macvlan mode bridge");
      ip(each, "address add 10.214.0." + numberOf(each) + "/24 dev eth1");
    }
    site.boot(site.all());
    site.daemons()
        .awaitThat("the dumps", () -> site.all().stream().allMatch(each -> countDumps(each) > 0));
    leader = site.awaitHealthy();
    servers = clients.logIn().awaitServers();
  }

  @AfterEach
  void stop() throws Exception {
    for (AutoCloseable each : new AutoCloseable[] {clients, site, network}) {
      if (each != null) {
        each.close();
      }
    }
  }

  @Test
  void optionsOfAddressesWork() throws Exception {
    for (Balancer each : site.all()) {
      ip(each, "address add 192.0.2.1/32 dev lo label unrelated");
    }
    loadOnAll(text -> replace(text, ADDRESS, ADDRESS + " label vip no_track"));
    assertHandoverWorks();
    assertThat(ip(leader, "-4 -oneline address")).contains(" vip");
    assertVipStays(Duration.ofSeconds(5));

    loadOnAll(
        text ->
            addToInstance(
                replace(
                    replace(text, ADDRESS, INNER_VIP + "/24"), "interface eth0", "interface eth1"),
                "virtual_ipaddress_excluded {\n " + ADDRESS + " dev eth0 label eth0:1\n }",
                "virtual_routes {\n 198.51.100.0/24 via 10.214.0.254 dev eth1\n }",
                "virtual_rules {\n from 198.51.100.0/24 table 7\n }",
                "promote_secondaries"));
    assertHandoverWorks();
    assertThat(ip(leader, "route")).contains("198.51.100.0/24");
  }

  @Test
  void handoversWorkWithAVirtualMacAddress() throws Exception {
    loadOnAll(text -> addToInstance(text, "use_vmac"));
    assertHandoverWorksAfterArpRequestsOfTheHolder();
    assertHandoverWorksAfterArpRequestsOfTheHolder();

    loadOnAll(
        (host, text) ->
            addToInstance(
                replace(text, ADDRESS, VIP + "/32"),
                "use_vmac shop 02:00:00:00:51:51",
                "vmac_xmit_base",
                unicastPeersOf(host)));
    assertHandoverWorksAfterArpRequestsOfTheHolder();
  }

  @Test
  void optionsOfInstancesWork() throws Exception {
    loadOnAll(
        (host, text) ->
            addToInstance(
                replace(
                    addToGlobals(text, "vrrp_garp_interval 0.001", "vrrp_skip_check_adv_addr"),
                    "state BACKUP",
                    "state MASTER"),
                unicastPeersOf(host),
                "dont_track_primary",
                "garp_master_delay 1",
                "garp_master_repeat 2",
                "garp_master_refresh 5",
                "preempt_delay 1",
                "track_interface {\n eth1\n }"));
    assertHandoverWorks();

    Balancer standby = standbys().get(0);
    ip(standby, "link set eth1 down");
    awaitWarningOnAll("stays in FAULT because it tracks eth1, which is down");
    ip(standby, "link set eth1 up");
    assertThat(site.awaitHealthy()).isEqualTo(leader);

    standby.keepalived().stop();
    standby
        .keepalived()
        .writeConfigFile(
            addToInstance(
                addToGlobals(examples.get(standby), "vrrp_startup_delay 12"),
                unicastPeersOf(standby)))
        .start();
    awaitWarningOnAll("until its vrrp_startup_delay has passed");
    assertHandoverWorks();
  }

  @Test
  void acceptModeIsRequired() throws Exception {
    Balancer standby = standbys().get(0);
    load(standby, addToGlobals(examples.get(standby), "vrrp_strict"));
    awaitWarningOnAll("drops all packets to the VIP " + VIP + "; remove vrrp_strict");
    assertThat(leader.isHealthy()).isFalse();
    load(standby, addToInstance(examples.get(standby), "no_accept"));
    awaitWarningOnAll("; remove no_accept");

    loadOnAll(text -> addToInstance(addToGlobals(text, "vrrp_strict"), "accept"));
    assertHandoverWorks();

    // keepalived accepts another name for its table only at a start.
    Balancer other = standbys().get(0);
    other.keepalived().stop();
    other
        .keepalived()
        .writeConfigFile(addToGlobals(examples.get(other), "nftables lb", "vrrp_strict"))
        .start();
    awaitWarningOnAll("; remove vrrp_strict");

    Balancer holder = leader;
    load(holder, addToGlobals(examples.get(holder), "vrrp_strict"));
    site.daemons().awaitThat("the VIP on the only working balancer", standbys().get(1)::holdsVip);
    assertClientsKeepTheirServers();
  }

  @Test
  void siteServesWhileKeepalivedIgnoresWeightsAndStatusNamesTheLine() throws Exception {
    loadOnAll(text -> addSecondInstance(text) + GROUP.formatted(""));
    awaitWarningOnAll("add sync_group_tracking_weight to the group");
    site.daemons()
        .awaitThat(
            "the notice about the guard names the group",
            () ->
                warningsOf(leader)
                    .contains(
                        "does not run: keepalived's instance VI_1 is in vrrp_sync_group both"));
    assertThat(warningsOf(leader)).doesNotContain("with weight 1", "Install curl");
    assertClientsKeepTheirServers();
    Balancer crashed = site.all().stream().filter(Balancer::holdsVip).findFirst().orElseThrow();
    site.cutPower(List.of(crashed));
    assertClientsKeepTheirServers();
    site.boot(List.of(crashed));
    site.daemons()
        .awaitThat(
            "its dump",
            () -> warningsOf(crashed).contains(crashed.member().name() + " is not ready"));

    loadOnAll(text -> addSecondInstance(text) + GROUP.formatted("sync_group_tracking_weight\n"));
    assertHandoverWorks();
    assertThat(ip(leader, "-4 -oneline address")).contains(INNER_VIP);

    loadOnAll(
        (host, text) ->
            text.replaceFirst(
                " priority \\d+\n", " priority " + (host.equals(leader) ? 255 : 100) + "\n"));
    awaitWarningOnAll("has priority 255, so it ignores");
    awaitWarningOnAll("and priority 100 on ");
    assertClientsKeepTheirServers();
  }

  @Test
  void siteWithAPlainSyncGroupServesAfterAllDaemonsHaveStopped() throws Exception {
    loadOnAll(text -> addSecondInstance(text) + GROUP.formatted(""));
    for (Balancer each : site.all()) {
      site.daemons()
          .awaitThat(
              "the dump with the group",
              () -> Files.exists(Path.of(each.member().keepalivedTrackFile() + ".unweighted")));
    }

    standbys().forEach(each -> each.member().stop());
    leader.member().stop();

    site.daemons()
        .awaitThat(
            "one VIP holder", () -> site.all().stream().filter(Balancer::holdsVip).count() == 1);
    assertClientsKeepTheirServers();
  }

  @Test
  void siteWithAPlainSyncGroupServesAfterABootWithoutDaemonsOrADump() throws Exception {
    site.daemons().awaitRecordCount("haproxy", "shop", servers.size());
    site.cutPower(site.all());
    for (Balancer each : site.all()) {
      network.connectAfterBoot(each.namespace());
      each.haproxy().start();
      each.keepalived()
          .writeConfigFile(addSecondInstance(examples.get(each)) + GROUP.formatted(""))
          .start();
    }
    site.daemons()
        .awaitThat(
            "one VIP holder", () -> site.all().stream().filter(Balancer::holdsVip).count() == 1);

    for (Balancer each : site.all()) {
      each.member().replaceInConfigFile("track-file =", "check-keepalived = false, track-file =");
      each.member().start();
    }

    leader = site.awaitHealthy();
    assertClientsKeepTheirServers();
    assertVipStays(Duration.ofSeconds(5));

    Balancer failed = leader;
    failed.haproxy().close();
    site.daemons()
        .awaitThat(
            "the VIP on a working balancer",
            () -> !failed.holdsVip() && site.all().stream().anyMatch(Balancer::holdsVip));
    assertClientsKeepTheirServers();
  }

  @Test
  void holderKeepsAdvertisingWhileTheDirectoryOfItsDumpIsFrozen() throws Exception {
    assumeTrue(LoopDisk.isAvailable(), "There are no loop devices");
    Balancer host = standbys().get(0);
    Path directory = new LoopDisk(host.namespace(), dir.resolve("disk")).root();
    long before = countDumps(host);
    host.keepalived().stop();
    host.keepalived().setDumpDirectory(directory);
    host.keepalived().start();
    site.daemons().awaitThat("a dump on that disk", () -> countDumps(host) > before);
    assertHandoverWorks();
    assertThat(leader).isEqualTo(host);

    long dumps = countDumps(host);
    ExternalCommand.run(List.of("fsfreeze", "--freeze", directory.toString())).assertSuccess();
    try {
      host.keepalived().reload();
      // A standby reports missing advertisements after five seconds.
      assertVipStays(Duration.ofSeconds(9));
      assertThat(host.keepalived().readLog().split("Printing VRRP data", -1))
          .hasSize((int) dumps + 1);
    } finally {
      ExternalCommand.run(List.of("fsfreeze", "--unfreeze", directory.toString())).assertSuccess();
    }
    site.daemons().awaitThat("the postponed dump", () -> countDumps(host) > dumps);
  }

  /** Gives the standbys the entry that they learn from an ARP request of the holder. */
  private void assertHandoverWorksAfterArpRequestsOfTheHolder() throws Exception {
    leader = site.awaitHealthy();
    String mac = ip(leader, "-brief link show eth0").split(" +", -1)[2];
    for (Balancer each : standbys()) {
      ip(each, "neighbour replace " + VIP + " dev eth0 lladdr " + mac + " nud reachable");
    }
    assertHandoverWorks();
    assertThat(ip(leader, "-4 -oneline address show to " + VIP)).doesNotContain("eth0");
  }

  private void assertHandoverWorks() throws Exception {
    leader = site.awaitHealthy();
    Balancer successor = standbys().get(0);
    assertThat(successor.member().runCtl("-o", "json", "switch", "master").assertSuccess().stdout())
        .containsPattern("\"verified\" *: *true");
    leader = site.awaitHealthy();
    assertThat(leader).isEqualTo(successor);
    assertClientsKeepTheirServers();
  }

  private void assertClientsKeepTheirServers() throws Exception {
    assertThat(clients.revisit().awaitServers()).isEqualTo(servers);
  }

  private void assertVipStays(Duration time) {
    await()
        .during(time)
        .atMost(time.plusSeconds(5))
        .failFast(() -> !leader.holdsVip())
        .until(() -> !warningsOf(leader).matches("(?s).*\"(vip-refused|vrrp-not-received)\".*"));
  }

  private void awaitWarningOnAll(String text) {
    site.daemons()
        .awaitThat(
            "all members say: " + text,
            () -> site.all().stream().allMatch(each -> warningsOf(each).contains(text)));
  }

  private static String warningsOf(Balancer host) {
    return host.member().status().map(status -> status.path("warnings").toString()).orElse("");
  }

  /** The next balancer comes first, so that successive handovers visit all of them. */
  private List<Balancer> standbys() {
    List<Balancer> all = site.all();
    return IntStream.range(1, all.size())
        .mapToObj(step -> all.get((all.indexOf(leader) + step) % all.size()))
        .toList();
  }

  private void loadOnAll(UnaryOperator<String> edit) {
    loadOnAll((host, text) -> edit.apply(text));
  }

  private void loadOnAll(BiFunction<Balancer, String, String> edit) {
    List<Balancer> hosts = new ArrayList<>(standbys());
    hosts.add(leader);
    hosts.forEach(each -> load(each, edit.apply(each, examples.get(each))));
  }

  private void load(Balancer host, String text) {
    long before = countDumps(host);
    host.keepalived().writeConfigFile(text).reload();
    site.daemons().awaitThat("a new dump", () -> countDumps(host) > before);
  }

  private static long countDumps(Balancer host) {
    return host.member()
        .readDaemonLog()
        .lines()
        .filter(line -> line.contains("Read the configuration that keepalived has loaded"))
        .count();
  }

  private int numberOf(Balancer host) {
    return site.all().indexOf(host) + 1;
  }

  private String unicastPeersOf(Balancer host) {
    return site.all().stream()
        .filter(each -> !each.equals(host))
        .map(each -> BalancerNetwork.PREFIX + numberOf(each))
        .collect(
            Collectors.joining(
                "\n",
                "unicast_src_ip " + BalancerNetwork.PREFIX + numberOf(host) + "\nunicast_peer {\n",
                "\n}"));
  }

  private static String addSecondInstance(String text) {
    return text
        + text.substring(text.indexOf("vrrp_instance VI_1"))
            .replace("VI_1", "VI_2")
            .replace("eth0", "eth1")
            .replace("virtual_router_id 51", "virtual_router_id 52")
            .replace(VIP, INNER_VIP);
  }

  private static String addToGlobals(String text, String... lines) {
    return replace(text, "global_defs {\n", "global_defs {\n" + String.join("\n", lines) + "\n");
  }

  private static String addToInstance(String text, String... lines) {
    String anchor = "virtual_router_id 51\n";
    return replace(text, anchor, anchor + String.join("\n", lines) + "\n");
  }

  private static String replace(String text, String from, String to) {
    assertThat(text).contains(from);
    return text.replace(from, to);
  }

  private static String ip(Balancer host, String arguments)
      throws IOException, InterruptedException {
    return host.namespace().run(("ip " + arguments).split(" ", -1));
  }
}
