package io.ssyncd.sink.nft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.WriteOrder.Fence;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.HostMaps;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.source.start.ProxyStart;
import io.ssyncd.testkit.InMemoryReplicatedState;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.Nftlb;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests, with the real nftlb, that no client is restored to a backend that nftlb lacks. */
@Tag("nftables")
class NftlbBackendsTest {
  private static final String MAP = "ip nftlb persist-shop";
  private static final String WEB1 = "0x80000200";
  private static final String WEB2 = "0x80000201";
  private static final String WEB1_MAC = "02:00:00:00:00:11";
  private static final String WEB2_MAC = "02:00:00:00:00:12";

  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  @TempDir Path dir;
  private NetworkNamespace host;
  private NftMaps kernel;
  private NftEndpoint endpoint;
  private Nftlb nftlb;

  @BeforeEach
  void createHost() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    assumeTrue(Nftlb.isInstalled(), "needs nftlb");
    host = NetworkNamespace.create();
    host.run("ip", "link", "add", "front", "up", "type", "veth", "peer", "name", "back");
    kernel = open();
    MapGlobs maps = new MapGlobs(List.of("* nftlb persist-*"));
    endpoint =
        new NftEndpoint(
            new NftConfig(maps, Duration.ofSeconds(1), 10, false, Map.of(), Map.of()),
            this::open,
            ProxyStart.Factory::none);
  }

  @AfterEach
  void tearDown() throws Exception {
    if (nftlb != null) {
      nftlb.close();
    }
    if (host != null) {
      endpoint.close();
      kernel.close();
      host.close();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "snat,     rr,      ip,     ipv4, 0x80000200,        0x80000201",
    "snat,     symhash, ip6,    ipv6, 0x80000200,        0x80000201",
    "dnat,     hash,    ip,     ipv4, 0x200,             0x201",
    "dsr,      weight,  netdev, ipv4, 02:00:00:00:00:11, 02:00:00:00:00:12",
    "stlsdnat, rr,      netdev, ipv4, 10.1.0.11,         10.1.0.12",
    "stlsdnat, symhash, netdev, ipv6, 2001:db8:1:0:0:0:0:11, 2001:db8:1:0:0:0:0:12"
  })
  void restoresOnlyClientsOfUsableBackendsAfterRestart(
      String mode, String scheduler, String tableFamily, String ipVersion, String web1, String web2)
      throws Exception {
    String map = tableFamily + " nftlb persist-shop";
    boolean ipv6 = ipVersion.equals("ipv6");
    String farm = farm(mode, "up", "down").replace("\"rr\"", '"' + scheduler + '"');
    startNftlb(
        ipv6
            ? farm.replace("ipv4", "ipv6")
                .replace("10.0.0.", "2001:db8::")
                .replace("10.1.0.", "2001:db8:1::")
            : farm);
    String network = ipv6 ? "2001:db8:9::" : "10.9.0.";
    replicate(map, network + 1, web1);
    replicate(map, network + 2, web2);

    assertThat(promote().reasons()).containsOnly(entry(Reason.UNKNOWN_BACKEND, 1L));
    assertThat(backendsIn(map)).containsExactly(web1);
  }

  @Test
  void restoresClientsOfDrainingBackendButNotOfRemovedBackend() throws Exception {
    startNftlb(Nftlb.exampleFarm("up", "off"));
    replicate(MAP, "10.9.0.2", WEB2);
    replicate(MAP, "10.9.0.3", "0x80000202");

    assertThat(promote().reasons()).containsOnly(entry(Reason.UNKNOWN_BACKEND, 1L));
    assertThat(backendsIn(MAP)).containsExactly(WEB2);
  }

  @Test
  void standbyRemovesAndRestoresClientsAsTheirBackendGoesDownAndUp() throws Exception {
    startNftlb(Nftlb.exampleFarm("up", "up"));
    replicate(MAP, "10.9.0.1", WEB1);
    replicate(MAP, "10.9.0.2", WEB2);
    assertThat(syncMap(MAP).applied()).isEqualTo(2);

    changeBackendAndAwaitWriteRequest("web2", "down");
    assertThat(endpoint.sink().emptied()).contains(new Scope(Kind.NFT, MAP));
    assertThat(syncMap(MAP).reasons()).containsOnly(entry(Reason.UNKNOWN_BACKEND, 1L));
    assertThat(backendsIn(MAP)).containsExactly(WEB1);

    changeBackendAndAwaitWriteRequest("web2", "up");
    assertThat(syncMap(MAP).complete()).isTrue();
    assertThat(backendsIn(MAP)).containsExactlyInAnyOrder(WEB1, WEB2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void standbyIsUnreadyOnlyWhileTheLeaderHasItsMissingBackend(boolean configuredSet)
      throws Exception {
    // No client uses 0x80000203, and both members lack 0x80000202.
    startNftlb(Nftlb.exampleFarm("up", configuredSet ? "up" : "down"));
    replicate(MAP, "10.9.0.1", WEB1);
    replicate(MAP, "10.9.0.2", WEB2);
    replicate(MAP, "10.9.0.3", "0x80000202");
    host.run("nft", "add set ip nftlb few { type mark; elements = { %s }; }".formatted(WEB1));
    host.run(
        "nft",
        "add set ip nftlb big { type mark; elements = { %s, %s, 0x80000203 }; }"
            .formatted(WEB1, WEB2));
    Peers peers = new Peers();
    NftBackendComparison leader = new NftBackendComparison();
    NftBackendComparison standby = new NftBackendComparison();
    standby.setPeers(peers);
    Map<String, String> leaderSets = Map.of(MAP, "ip nftlb big");
    Callable<Readiness> pollStandby =
        () -> poll(standby, configuredSet ? Map.of(MAP, "ip nftlb few") : Map.of());
    peers.responder = request -> CompletableFuture.completedFuture(leader.respond(request));

    poll(leader, leaderSets);
    String backend = MAP + ": " + WEB2;
    assertThat(leader.respond((MAP + ": unknown\n" + backend).getBytes(UTF_8)))
        .as("the format that members exchange")
        .isEqualTo(backend.getBytes(UTF_8));
    assertThat(pollStandby.call()).as("during the grace period").isEqualTo(Readiness.READY);
    Readiness unready = await().until(pollStandby, Readiness::isProblem);
    assertThat(unready.impact()).isEqualTo(Readiness.Impact.STATE_LOST);
    assertThat(unready.reason()).endsWith("(" + MAP + ": " + WEB2 + ")");

    peers.leader = Peers.SELF;
    assertThat(standby.readiness()).as("as the leader").isEqualTo(Readiness.READY);
    peers.leader = null;
    assertThat(pollStandby.call()).as("during an election").isEqualTo(unready);

    peers.leader = "lb1";
    if (configuredSet) {
      host.run("nft", "delete element ip nftlb big { %s }".formatted(WEB2));
      poll(leader, leaderSets);
      assertThat(pollStandby.call()).as("gone on the leader too").isEqualTo(Readiness.READY);
    } else {
      peers.responder = request -> CompletableFuture.failedFuture(new IOException("no response"));
      assertThat(pollStandby.call()).as("after a timeout").isEqualTo(unready);
    }
  }

  @Test
  void restoresNothingUntilOneBackendIsUp() throws Exception {
    String feature = "a usable backend for the map " + MAP;
    startNftlb(Nftlb.exampleFarm("down", "down"));
    replicate(MAP, "10.9.0.1", WEB1);
    replicate(MAP, "10.9.0.2", WEB2);
    assertThat(promote().reasons()).containsOnly(entry(Reason.UNKNOWN_BACKEND, 2L));
    assertThat(endpoint.readiness(cluster.table())).isPresent();
    await()
        .untilAsserted(
            () -> assertThat(endpoint.optionalHostFeatures()).containsEntry(feature, false));

    changeBackendAndAwaitWriteRequest("web1", "up");
    assertThat(syncMap(MAP).applied()).isEqualTo(1);
    assertThat(backendsIn(MAP)).containsExactly(WEB1);
    assertThat(endpoint.optionalHostFeatures()).containsEntry(feature, true);

    // The other balancers get time to notice the same outage.
    changeBackendAndAwaitWriteRequest("web1", "down");
    assertThat(endpoint.optionalHostFeatures()).doesNotContainKey(feature);
  }

  @Test
  void promotionRemovesElementsThatRetryingClientsHaveRefreshed() throws Exception {
    startNftlb(Nftlb.exampleFarm("up", "down"));
    replicate(MAP, "10.9.0.1", WEB1);
    replicate(MAP, "10.9.0.2", WEB2);
    for (String client : List.of("10.9.0.1", "10.9.0.2", "10.9.0.3")) {
      addElementAsPacketWould(MAP, client, WEB2);
    }

    ScopeReport plan = write(new WriteOrder(cluster.table(), Set.of(), true, false, Fence.NONE));
    assertThat(plan.removed()).isEqualTo(3);
    assertThat(backendsIn(MAP)).containsExactly(WEB2, WEB2, WEB2);

    assertThat(promote().removed()).isEqualTo(3);
    assertThat(backendsIn(MAP)).containsExactly(WEB1);
  }

  @Test
  void leaderKeepsItsElementsUntilAnOperatorRequestsAWrite() throws Exception {
    startNftlb(Nftlb.exampleFarm("up", "up"));
    addElementAsPacketWould(MAP, "10.9.0.2", WEB2);
    endpoint.source().start(cluster);
    await().until(() -> cluster.table().count(Kind.NFT) == 1);
    nftlb.setBackendState("web2", "down");

    assertThat(syncMap(MAP).removed()).isZero();
    assertThat(backendsIn(MAP)).containsExactly(WEB2);

    ScopeReport report = write(WriteOrder.ofOperatorRequest(cluster.table(), Set.of(), Fence.NONE));
    assertThat(report.removed()).isEqualTo(1);
    assertThat(backendsIn(MAP)).isEmpty();
  }

  @Test
  void keepsActiveClientsOfDrainingBackendInDsrMode() throws Exception {
    String map = "netdev nftlb persist-shop";
    startNftlb(farm("dsr", "up", "up"));
    replicate(map, "10.9.0.1", WEB2_MAC);
    replicate(map, "10.9.0.2", WEB2_MAC);
    addElementAsPacketWould(map, "10.9.0.2", WEB2_MAC);
    assertThat(syncMap(map).applied()).isEqualTo(1);
    nftlb.setBackendState("web2", "off");

    assertThat(promote().removed()).isEqualTo(1);
    assertThat(host.run("nft", "list map " + map)).contains("10.9.0.2").doesNotContain("10.9.0.1");

    write(WriteOrder.ofStandbySync(cluster.table(), Set.of(), Fence.NONE));
    assertThat(backendsIn(map)).as("a standby without the VIP has no active clients").isEmpty();
  }

  @Test
  void acceptsEveryBackendInHandWrittenTableWithNftlbsNames() throws Exception {
    host.run("nft", "table ip nftlb { map persist-shop { type ipv4_addr : mark; timeout 10m; }; }");
    replicate(MAP, "10.9.0.2", WEB2);

    assertThat(promote().applied()).isEqualTo(1);
  }

  /** Returns the example farm in another mode, with the addresses that nftlb would look up. */
  private static String farm(String mode, String web1State, String web2State) throws IOException {
    return Nftlb.exampleFarm(web1State, web2State)
        .replace(
            "\"mode\": \"snat\"",
            "\"iface\": \"front\", \"oface\": \"front\", \"ether-addr\": \"02:00:00:00:00:01\","
                + (" \"mode\": \"" + mode + '"'))
        .replace("\"10.1.0.11\"", "\"10.1.0.11\", \"ether-addr\": \"" + WEB1_MAC + '"')
        .replace("\"10.1.0.12\"", "\"10.1.0.12\", \"ether-addr\": \"" + WEB2_MAC + '"');
  }

  private Readiness poll(NftBackendComparison comparison, Map<String, String> backendSets)
      throws IOException {
    MapShape map = kernel.find(MAP).orElseThrow();
    comparison.poll(
        Map.of(map, new NftBackendSets(backendSets).load(map, kernel, Assertions::fail)),
        cluster.table());
    return comparison.readiness();
  }

  /** The cluster as the member lb2 sees it. */
  private static final class Peers implements PeerEndpoints {
    static final String SELF = "lb2";

    volatile @Nullable String leader = "lb1";
    volatile Function<byte[], CompletableFuture<byte[]>> responder =
        request -> new CompletableFuture<>();

    @Override
    public Set<String> reachableBalancers() {
      return Set.of("lb1", "lb3");
    }

    @Override
    public boolean isLeader() {
      return SELF.equals(leader);
    }

    @Override
    public @Nullable String leader() {
      return leader;
    }

    @Override
    public void send(String member, byte[] message) {
      throw new AssertionError("unexpected one-way message");
    }

    @Override
    public CompletableFuture<byte[]> request(String member, byte[] request) {
      return responder.apply(request);
    }
  }

  private void startNftlb(String farm) throws Exception {
    nftlb = Nftlb.start(host, dir, farm);
  }

  private void changeBackendAndAwaitWriteRequest(String backend, String state) throws Exception {
    AtomicBoolean requested = new AtomicBoolean();
    endpoint.sink().setWriteRequestHandler(() -> requested.set(true));
    nftlb.setBackendState(backend, state);
    // The first call starts the readiness checks, which detect the change.
    assertThat(endpoint.readiness(cluster.table())).isPresent();
    await().untilTrue(requested);
  }

  /** Replicates a client that another balancer served a minute ago, leaving the local map as is. */
  private void replicate(String map, String client, String backend) throws Exception {
    MapShape shape = kernel.find(map).orElseThrow();
    host.run("nft", "add element %s { %s expires 9m : %s }".formatted(map, client, backend));
    for (Element each : elementsIn(shape)) {
      NftEntry entry = NftEntry.of(shape, each, System.currentTimeMillis());
      cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(entry.toRecord()));
    }
    host.run("nft", "flush map " + map);
  }

  private void addElementAsPacketWould(String map, String client, String backend) throws Exception {
    host.run("nft", "add element %s { %s : %s }".formatted(map, client, backend));
  }

  private List<Element> elementsIn(MapShape map) throws IOException {
    List<Element> elements = new ArrayList<>();
    kernel.list(map, elements::add);
    return elements;
  }

  private List<String> backendsIn(String map) throws IOException {
    MapShape shape = kernel.find(map).orElseThrow();
    return elementsIn(shape).stream()
        .map(each -> shape.data().text(shape.data().swapMarks(each.data())))
        .toList();
  }

  private ScopeReport promote() throws Exception {
    return write(WriteOrder.ofPromotion(cluster.table(), Fence.NONE));
  }

  /** Runs the background write of a member that may hold the VIP. */
  private ScopeReport syncMap(String map) throws Exception {
    return write(
        WriteOrder.ofStandbySyncToLiveProxy(
            cluster.table(), Set.of(new Scope(Kind.NFT, map)), Fence.NONE));
  }

  private ScopeReport write(WriteOrder order) throws Exception {
    return endpoint.sink().write(order).get(0);
  }

  private NftMaps open() throws IOException {
    try {
      return host.callInNamespace(HostMaps::open);
    } catch (InterruptedException e) {
      throw new IOException(e);
    }
  }
}
