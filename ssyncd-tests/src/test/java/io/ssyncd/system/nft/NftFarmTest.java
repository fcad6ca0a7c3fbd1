package io.ssyncd.system.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.L4Farm;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.Nftlb;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends clients through balancers that forward by nftables rules, and checks that the clients keep
 * their backends after the leader's daemon is killed and the VIP moves.
 */
@Tag("nftables")
@ExtendWith(ShowsLogsOnFailure.class)
class NftFarmTest {
  private static final Logger log = LoggerFactory.getLogger(NftFarmTest.class);
  private static final Path RULES = Path.of("src", "test", "resources", "nft");

  /** A long hold-down, so that its expiry cannot be what moves leadership to the VIP holder. */
  private static final String LONG_HOLD_DOWN = "promotion.hold-down = 10 m";

  private final long seed = Long.getLong("ssyncd.seed", System.nanoTime());
  private final Random random = new Random(seed);
  private final List<String> clients = L4Farm.clientAddresses(1000, 200);

  @TempDir Path dir;
  private BalancerNetwork network;
  private L4Farm farm;

  @BeforeEach
  void createFarm() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes network namespaces");
    log.info("seed {}", seed);
    network = BalancerNetwork.createWithBalancers(3);
    farm = L4Farm.create(network.namespaces().subList(0, 2));
  }

  @AfterEach
  void tearDown() throws Exception {
    if (farm != null) {
      farm.close();
    }
    if (network != null) {
      network.close();
    }
  }

  /**
   * The control experiment for this class: without ssyncd, nothing keeps clients on their backends.
   */
  @Test
  void clientsLoseTheirBackendOnFailoverWithoutSsyncd() throws Exception {
    NetworkNamespace first = network.namespaces().get(0);
    NetworkNamespace second = network.namespaces().get(1);
    L4Farm.loadNftRules(first, NftExample.RULES);
    L4Farm.loadNftRules(second, NftExample.RULES);

    farm.assignVip(first);
    Map<String, String> before = requestFromAllClients();
    assertThat(L4Farm.countClientsWithChangedBackend(before, requestFromAllClients())).isZero();
    farm.releaseVip(first);
    farm.assignVip(second);
    long moved = L4Farm.countClientsWithChangedBackend(before, requestFromAllClients());

    log.info("{} of {} moved", moved, clients.size());
    assertThat(moved).isGreaterThan(clients.size() / 4);
  }

  /** Removes the backend as the manual describes, by editing and reloading the ruleset. */
  @Test
  void removingABackendMovesOnlyItsOwnClients() throws Exception {
    NetworkNamespace balancer = network.namespaces().get(0);
    L4Farm.loadNftRules(balancer, NftExample.RULES);
    farm.assignVip(balancer);
    Map<String, String> before = requestFromAllClients();

    String rules = Files.readString(NftExample.RULES);
    String fewer =
        rules
            .replace("{ $web1, $web2 }", "{ $web1 }")
            .replace("mod 2 map { 0 : $web1, 1 : $web2 }", "mod 1 map { 0 : $web1 }");
    L4Farm.loadNftRules(balancer, Files.writeString(dir.resolve("fewer.nft"), fewer));
    Map<String, String> after = requestFromAllClients();
    L4Farm.loadNftRules(balancer, NftExample.RULES);

    assertThat(before.values()).contains("11", "12");
    assertThat(after.values()).containsOnly("11");
    assertThat(requestFromAllClients())
        .as("both take clients again, and nobody moves")
        .isEqualTo(after);
  }

  @Test
  void clientsKeepTheirBackendAfterFailover() throws Exception {
    for (NetworkNamespace balancer : network.namespaces().subList(0, 2)) {
      L4Farm.loadNftRules(balancer, NftExample.RULES);
    }
    try (DaemonCluster cluster =
        startWithVipOnFirstBalancer(spec().addConfigLine(NftExample.section()))) {
      Map<String, String> before = requestFromAllClients();
      cluster.awaitRecordCount("nft", "inet shop clients4", 1000);
      cluster.awaitRecordCount("nft", "inet shop clients6", 200);
      assertFailoverKeepsBackends(cluster, "lb1", "lb2", before);
    }
  }

  /** Simulates a rolling installation in which the daemon on the serving balancer starts last. */
  @Test
  void mappingsCreatedBeforeTheClusterStartedSurviveFailover() throws Exception {
    for (NetworkNamespace balancer : network.namespaces().subList(0, 2)) {
      L4Farm.loadNftRules(balancer, NftExample.RULES);
    }
    farm.assignVip(network.namespaces().get(0));
    Map<String, String> before = requestFromAllClients();
    ClusterSpec spec =
        spec()
            .addConfigLine(NftExample.section())
            .addConfigLine("promotion.deadline = 1 s")
            .addConfigLine(LONG_HOLD_DOWN);
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember standby = cluster.member("lb2");
      cluster.start("lb2", "w1");
      cluster.awaitThat(
          "the standby leads, and says why the address is not to come",
          () -> trackFileReason(standby).matches("(?s).*still empty.* lb1 .*may be serving.*"));

      cluster.start("lb1");
      cluster.awaitThat(
          "who serves leads, and the standby was never ready",
          () -> {
            assertThat(NftExample.isReady(standby)).isFalse();
            return NftExample.isReady(cluster.member("lb1"));
          });
      cluster.awaitRecordCount("nft", "inet shop clients4", 1000);
      cluster.awaitRecordCount("nft", "inet shop clients6", 200);
      assertFailoverKeepsBackends(cluster, "lb1", "lb2", before);
    }
  }

  private static String trackFileReason(TestClusterMember member) {
    return member.status().map(s -> s.path("keepalived").path("trackWhy").asText()).orElse("");
  }

  /**
   * With nftlb's rules, every packet refreshes the client's element, and the map has neither a size
   * nor the {@code dynamic} flag.
   */
  @Test
  void nftlbClientsKeepTheirBackendAfterFailoverUntilItGoesDown() throws Exception {
    assumeTrue(Nftlb.isInstalled(), "needs nftlb");
    clients.removeIf(client -> client.contains(":"));
    NetworkNamespace second = network.namespaces().get(1);
    for (NetworkNamespace balancer : network.namespaces().subList(0, 2)) {
      Nftlb.start(balancer, dir, Nftlb.exampleFarm("up", "up")).close();
    }
    String section = "nft { enabled = true, maps = [\"ip nftlb persist-*\"] }";
    try (DaemonCluster cluster = startWithVipOnFirstBalancer(spec().addConfigLine(section))) {
      Map<String, String> before = requestFromAllClients();
      cluster.awaitRecordCount("nft", "ip nftlb persist-shop", 1000);

      TestClusterMember leader = cluster.member("lb1");
      Nftlb.start(second, dir, Nftlb.exampleFarm("up", "down")).close();
      cluster.awaitThat(
          "the leader reports that the standby lacks web2",
          () ->
              nftReadiness(leader, "lb2")
                  .matches("state-lost .*ip nftlb persist-shop: 0x80000201\\)"));
      assertThat(leader.runCtl("status").exitCode()).isEqualTo(1);
      assertThat(nftReadiness(leader, "lb1")).startsWith("none");

      Nftlb.start(second, dir, Nftlb.exampleFarm("up", "up")).close();
      cluster.awaitThat(
          "the standby is ready again", () -> nftReadiness(leader, "lb2").startsWith("none"));
      assertFailoverKeepsBackends(cluster, "lb1", "lb2", before);

      Nftlb.start(second, dir, Nftlb.exampleFarm("up", "down")).close();
      cluster.awaitThat(
          "the leader refuses the clients of web2",
          () -> cluster.member("lb2").hasWarning("sink-partial"));
      assertThat(requestFromAllClients().values()).containsOnly("11");
    }
  }

  /** Returns the impact and reason of a member's nft readiness, as the observer reports them. */
  private static String nftReadiness(TestClusterMember observer, String name) {
    for (JsonNode member :
        observer.status().stream().flatMap(s -> s.path("members").valueStream()).toList()) {
      for (JsonNode subject : member.path("readiness").path("subjects")) {
        if (member.path("name").asText().equals(name)
            && subject.path("subject").asText().equals("nft")) {
          return subject.path("impact").asText() + " " + subject.path("reason").asText();
        }
      }
    }
    return "";
  }

  /**
   * Each balancer in turn switches from iptables to nftables rules while the other balancer serves.
   */
  @Test
  void clientsKeepTheirBackendDuringMigrationFromIptables() throws Exception {
    clients.subList(100, clients.size()).clear();
    NetworkNamespace iptablesBalancer = network.namespaces().get(0);
    String rules = RULES.resolve("iptables-farm").toAbsolutePath().toString();
    iptablesBalancer.run("iptables-legacy-restore", rules);
    L4Farm.loadNftRules(network.namespaces().get(1), NftExample.RULES);
    ClusterSpec spec =
        spec()
            .enableXtRecentReplication()
            .addConfigLine("recent.policies { \"_shop_*\" { seconds = 600 } }")
            .addConfigLine(NftExample.section())
            .addConfigLine("nft." + NftExample.fromRecent());
    try (DaemonCluster cluster = startWithVipOnFirstBalancer(spec)) {
      Map<String, String> before = requestFromAllClients();
      cluster.awaitRecordCount("recent", "_shop_0x200_sessions", 50);
      cluster.awaitRecordCount("recent", "_shop_0x201_sessions", 50);
      assertFailoverKeepsBackends(cluster, "lb1", "lb2", before);

      for (String table : List.of("mangle", "nat")) {
        iptablesBalancer.run("iptables-legacy", "-w", "-t", table, "-F");
      }
      L4Farm.loadNftRules(iptablesBalancer, NftExample.RULES);
      cluster.start();
      cluster.awaitRecordCount("nft", "inet shop clients4", 100);
      assertFailoverKeepsBackends(cluster, "lb2", "lb1", before);
    }
  }

  private ClusterSpec spec() {
    return ClusterSpec.inDirectory(dir)
        .onHosts(network.hosts())
        .setMemberNames("lb1", "lb2", "w1")
        .markAsWitness("w1")
        .addConfigLine("promotion.vip = [\"10.0.0.100\"]");
  }

  /** Starts a cluster in which lb1 holds the VIP and is the leader. */
  private DaemonCluster startWithVipOnFirstBalancer(ClusterSpec spec) throws Exception {
    DaemonCluster cluster = spec.build();
    farm.assignVip(network.namespaceOf(cluster.member("lb1")));
    assertThat(cluster.start().awaitLeader().name()).isEqualTo("lb1");
    return cluster;
  }

  /**
   * Kills one balancer's daemon, moves the VIP to the other balancer, and asserts that every client
   * reaches the same backend as before.
   */
  private void assertFailoverKeepsBackends(
      DaemonCluster cluster, String from, String to, Map<String, String> before) throws Exception {
    assertThat(before.values().stream().collect(Collectors.groupingBy(each -> each)))
        .hasSize(2)
        .allSatisfy((backend, its) -> assertThat(its).hasSizeGreaterThan(before.size() / 4));
    TestClusterMember last = cluster.member(from);
    TestClusterMember next = cluster.member(to);
    long began = System.nanoTime();
    last.kill();
    farm.releaseVip(network.namespaceOf(last));
    cluster.awaitThat("the other may take the address", () -> NftExample.isReady(next));
    farm.assignVip(network.namespaceOf(next));
    long without = (System.nanoTime() - began) / 1_000_000;

    long moved = L4Farm.countClientsWithChangedBackend(before, requestFromAllClients());

    log.info("{} of {} moved, {} ms without a balancer", moved, clients.size(), without);
    assertThat(moved).isZero();
    assertThat(cluster.awaitLeader()).isSameAs(next);
  }

  /**
   * Returns the backend of each client. The requests are shuffled, because round-robin balancing
   * could otherwise repeat the same assignment by chance.
   */
  private Map<String, String> requestFromAllClients() throws IOException {
    List<String> shuffled = new ArrayList<>(clients);
    Collections.shuffle(shuffled, random);
    return farm.probeBackendOfEachClient(shuffled);
  }
}
