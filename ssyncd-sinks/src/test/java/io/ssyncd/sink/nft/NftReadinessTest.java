package io.ssyncd.sink.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.sink.readiness.IpForwardingSettings;
import io.ssyncd.source.nft.FieldType;
import io.ssyncd.source.nft.FieldTypes;
import io.ssyncd.source.nft.HostMaps;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftConfig.RecentTables;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.nft.NftSource;
import io.ssyncd.source.recent.ProcTables;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.InMemoryReplicatedState;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the failover readiness check against the real kernel, with the rules from
 * deploy/examples/nftables-farm.nft.
 */
@Tag("nftables")
class NftReadinessTest {
  private static final String RULES =
      Path.of("../deploy/examples/nftables-farm.nft").toAbsolutePath().toString();
  private static final String CLIENTS4 = "inet shop clients4";

  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private NetworkNamespace host;
  private NftReadiness check;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    host = NetworkNamespace.create();
    host.run("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=0");
    host.run("nft", "-f", RULES);
    configure(Map.of(), "inet shop clients*");
  }

  @AfterEach
  void tearDown() throws Exception {
    if (host != null) {
      check.close();
      host.close();
    }
  }

  private static NftConfig config(Map<String, RecentTables> fromRecent, String... maps) {
    return new NftConfig(
        new MapGlobs(List.of(maps)),
        Duration.ofSeconds(1),
        10,
        false,
        Map.of("inet shop clients*", "inet shop backends"),
        fromRecent);
  }

  private void configure(Map<String, RecentTables> fromRecent, String... maps) {
    if (check != null) {
      check.close();
    }
    check =
        new NftReadiness(
            config(fromRecent, maps),
            HostMaps::open,
            new IpForwardingSettings(Path.of("/proc/sys/net")),
            new ProcTables(host.recentTablesDirectory()));
  }

  private Readiness readiness() throws Exception {
    return host.callInNamespace(() -> check.run(cluster.table()));
  }

  private void replicateElements(String map, FieldType key, int clients) {
    FieldTypes keyType = new FieldTypes(List.of(key));
    for (int i = 1; i <= clients; i++) {
      Bytes address = Bytes.of(ByteBuffer.allocate(keyType.bytes()).putInt(0x0a090000 + i).array());
      NftEntry entry =
          new NftEntry(
              map,
              keyType,
              address,
              NftSinkFixture.MARK,
              NftSinkFixture.mark(0x200),
              600_000,
              System.currentTimeMillis());
      cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(entry.toRecord()));
    }
  }

  @Test
  void stoppedFarmTakesClientsUntilItsRulesAreRemoved() throws Exception {
    NftEndpoints nft = new NftEndpoints(config(Map.of(), "inet shop clients*"), List.of());
    Callable<Boolean> serves = () -> nft.takesNewClients(NftSource.FEED, cluster.table());

    assertThat(host.callInNamespace(serves)).isTrue();
    host.run("nft", "flush table inet shop");
    assertThat(host.callInNamespace(serves)).as("the maps remain, without rules").isFalse();
    host.run("nft", "flush ruleset");
    assertThat(host.callInNamespace(serves)).isFalse();
  }

  @Test
  void detectsMissingRulesEvenIfNoElementsAreReplicated() throws Exception {
    String[][] faults = {
      {"flush ruleset", "is missing"},
      {"flush table inet shop", "no active rule uses the map inet shop clients4"},
      {"flush chain inet shop choose", "no active rule uses the map inet shop clients4"},
      {"flush chain inet shop translate", "the nat chain inet shop translate is empty"},
      {"add table inet shop { flags dormant; }", "no active rule"},
    };
    for (String[] fault : faults) {
      assertThat(readiness()).isEqualTo(Readiness.READY);
      host.run("nft", fault[0]);
      assertThat(readiness().impact()).as(fault[0]).isEqualTo(Impact.OUTAGE);
      assertThat(readiness().reason()).as(fault[0]).contains(fault[1]);
      host.run("nft", "flush ruleset");
      host.run("nft", "-f", RULES);
    }
  }

  @Test
  void findsRulesReachableThroughVerdictMaps() throws Exception {
    host.run(
        "nft",
        """
        flush chain inet shop choose
        add map inet shop farms { type inet_service : verdict; elements = { 80 : goto choose4 }; }
        add rule inet shop choose tcp dport vmap @farms
        add rule inet shop choose udp dport vmap { 53 : jump choose6, 54 : drop }
        """);
    assertThat(readiness()).isEqualTo(Readiness.READY);
    host.run("nft", "flush map inet shop farms");
    replicateElements(CLIENTS4, FieldType.IPV4_ADDR, 1);
    assertThat(readiness().reason()).isEqualTo("no active rule uses the map " + CLIENTS4);
  }

  @Test
  void requiresIpForwardingOnlyForAddressFamiliesInUse() throws Exception {
    host.run("sysctl", "-qw", "net.ipv4.ip_forward=0");
    assertThat(readiness().reason()).contains("net.ipv4.ip_forward");
    host.run("ip", "link", "add", "front", "type", "bridge");
    host.run("sysctl", "-qw", "net.ipv4.conf.front.forwarding=1");
    assertThat(readiness()).isEqualTo(Readiness.READY);
    replicateElements("inet shop clients6", FieldType.IPV6_ADDR, 1);
    assertThat(readiness().reason()).contains("net.ipv6.conf.all.forwarding");
    host.run("sysctl", "-qw", "net.ipv6.conf.all.forwarding=1");
    assertThat(readiness()).isEqualTo(Readiness.READY);
  }

  @Test
  void needsNoIpForwardingIfAllBackendsAreLocal() throws Exception {
    host.run("sysctl", "-qw", "net.ipv4.ip_forward=0");
    host.run("ip", "address", "add", "10.1.0.11/32", "dev", "lo");
    assertThat(readiness().reason()).contains("net.ipv4.ip_forward");
    host.run("ip", "address", "add", "10.1.0.12/32", "dev", "lo");
    assertThat(readiness()).isEqualTo(Readiness.READY);
    host.run("nft", "add rule inet shop translate tcp dport 81 dnat ip to 10.1.0.11-10.1.0.20");
    assertThat(readiness().reason()).contains("net.ipv4.ip_forward");
  }

  @Test
  void staysReadyWhenOptionalRulesAreMissing() throws Exception {
    String[][] changes = {
      {"flush chain inet shop answers", "a masquerade or snat rule in the table inet shop"},
      {"flush chain inet shop choose6", "an active rule that uses the map inet shop clients6"},
      {"delete chain inet shop translate", "an IPv4 dnat rule in the table inet shop"},
    };
    for (String[] change : changes) {
      assertThat(readiness()).isEqualTo(Readiness.READY);
      assertThat(check.presenceOfOptionalRules()).containsEntry(change[1], true);
      host.run("nft", change[0]);
      assertThat(readiness()).as(change[0]).isEqualTo(Readiness.READY);
      assertThat(check.presenceOfOptionalRules()).containsEntry(change[1], false);
      host.run("nft", "-f", RULES);
    }
  }

  @Test
  void mapMatchingAGlobIsRequiredOnlyIfItHasReplicatedElements() throws Exception {
    configure(Map.of(), "inet shop clients*", "ip later *");
    assertThat(readiness()).isEqualTo(Readiness.READY);
    replicateElements("ip other farm", FieldType.IPV4_ADDR, 1);
    assertThat(readiness().deliberate()).as("a farm of other hosts").isTrue();
    replicateElements("ip later farm", FieldType.IPV4_ADDR, 1);
    assertThat(readiness()).isEqualTo(Readiness.unavailable("the map ip later farm is missing"));
    configure(Map.of(), "inet shop clients*", "ip named map");
    assertThat(readiness()).isEqualTo(Readiness.unavailable("the map ip named map is missing"));
  }

  @Test
  void isNotReadyWhenMapSizeOrTypeDoesNotFitRecords() throws Exception {
    String small = "inet shop clients_small";
    host.run(
        "nft",
        """
        add map inet shop clients_small { type ipv4_addr : mark; timeout 10m; size 3; }
        add rule inet shop choose ct mark set ip saddr map @clients_small
        """);
    replicateElements(small, FieldType.IPV4_ADDR, 3);
    assertThat(readiness()).as("full everywhere").isEqualTo(Readiness.READY);
    host.run("nft", "flush set inet shop backends");
    assertThat(readiness().reason()).contains("backends is empty");
    host.run("nft", "add element inet shop backends { 0x200 }");
    replicateElements(small, FieldType.IPV4_ADDR, 4);
    assertThat(readiness().reason()).contains("has the size 3");
    replicateElements(CLIENTS4, FieldType.IPV6_ADDR, 1);
    assertThat(readiness().reason()).containsSubsequence("ipv4_addr : mark", "ipv6_addr : mark");
  }

  @Test
  void missingMapsAreNotAFaultWhileHostStillUsesIptables() throws Exception {
    configure(Map.of(CLIENTS4, new RecentTables("_shop_0x*_sessions", 600)), "inet shop clients*");
    host.run("nft", "flush ruleset");
    host.createRecentTable("_shop_0x200_sessions", false);
    assertThat(readiness().deliberate()).isTrue();
    replicateElements("inet shop clients6", FieldType.IPV6_ADDR, 1);
    assertThat(readiness().deliberate()).isTrue();
    host.dropRecentTable("_shop_0x200_sessions", false);
    assertThat(readiness().isProblem()).as("it has neither farm").isTrue();
  }

  @Test
  void reportsUnavailableWhenNftablesCannotBeRead() throws Exception {
    NftReadiness denied =
        new NftReadiness(
            config(Map.of(), CLIENTS4),
            () -> {
              throw new IOException("denied");
            },
            new IpForwardingSettings(Path.of("/proc/sys/net")),
            new ProcTables(host.recentTablesDirectory()));
    assertThat(denied.run(cluster.table()))
        .isEqualTo(Readiness.unavailable("nftables cannot be read (nft-unavailable)"));
  }

  @Test
  void anIdleStandbyRefillsAMapThatLostElements() throws Exception {
    replicateElements(CLIENTS4, FieldType.IPV4_ADDR, 300);
    Set<Scope> map = Set.of(new Scope(Kind.NFT, CLIENTS4));
    WriteOrder standbySyncOrder =
        WriteOrder.ofStandbySync(cluster.table(), map, WriteOrder.Fence.NONE);
    try (NftEndpoint standby =
        new NftEndpoint(config(Map.of(), CLIENTS4), this::open, ProxyStart.Factory::none)) {
      assertThat(standby.sink().write(standbySyncOrder).get(0).applied()).isEqualTo(300);
      // The readiness call above starts a polling thread, which inherits the test's network
      // namespace.
      host.callInNamespace(() -> standby.readiness(cluster.table()));

      host.run("nft", "flush map " + CLIENTS4);
      await().until(() -> standby.sink().emptied().equals(map));
      assertThat(standby.sink().write(standbySyncOrder).get(0).applied()).isEqualTo(300);

      host.run("nft", "delete element " + CLIENTS4 + " { 10.9.0.77 }");
      await().until(() -> standby.sink().emptied().equals(map));
      assertThat(standby.sink().write(standbySyncOrder).get(0).applied()).isEqualTo(1);
      assertThat(standby.readiness(cluster.table())).contains(Readiness.READY);
    }
  }

  private NftMaps open() throws IOException {
    try {
      return host.callInNamespace(HostMaps::open);
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }
}
