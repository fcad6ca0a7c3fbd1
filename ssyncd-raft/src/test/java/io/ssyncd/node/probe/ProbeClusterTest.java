package io.ssyncd.node.probe;

import static io.ssyncd.node.NodeStatus.ProbeStatus.State.FAILING;
import static io.ssyncd.node.NodeStatus.ProbeStatus.State.NOT_READY;
import static io.ssyncd.node.NodeStatus.ProbeStatus.State.PASSING;
import static io.ssyncd.node.NodeStatus.ProbeStatus.State.UNCHECKED;
import static io.ssyncd.node.probe.ScriptedServer.status;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeConfig.Probes;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus.ProbeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.runtime.VirtualTime;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs three members whose proxies and VIP are servers on loopback addresses. Virtual time stands
 * still while such a server responds.
 */
@Tag("node")
@Tag("short")
class ProbeClusterTest {
  private static final String VIP = "127.0.9.100";
  private static final Map<String, String> ADDRESSES =
      Map.of("a", "127.0.9.1", "b", "127.0.9.2", "c", "127.0.9.3");

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private final Map<String, ScriptedServer> proxies = new HashMap<>();
  private final Map<String, List<InetAddress>> addresses = new HashMap<>();
  private ScriptedServer onVip;
  private InetAddress vip;
  private TestCluster cluster;

  @BeforeEach
  void startServers() throws Exception {
    vip = InetAddress.getByName(VIP);
    onVip = new ScriptedServer(VIP, 0);
    for (var member : ADDRESSES.entrySet()) {
      proxies.put(member.getKey(), new ScriptedServer(member.getValue(), onVip.port()));
      addresses.put(member.getKey(), List.of(InetAddress.getByName(member.getValue())));
    }
    create("a", "b", "c");
  }

  private void create(String... members) {
    if (cluster != null) {
      cluster.close();
    }
    cluster = new TestCluster(time, directory.resolve(String.join("", members)), members);
    cluster.vip = List.of(vip);
    cluster.probes = name -> probes("/");
  }

  @AfterEach
  void close() throws Exception {
    cluster.close();
    onVip.close();
    for (ScriptedServer server : proxies.values()) {
      server.close();
    }
  }

  private Probes probes(String path) {
    var probe =
        new Probe(
            "shop",
            Probe.Type.HTTP,
            Optional.of(vip),
            onVip.port(),
            "",
            path,
            List.of(),
            Probe.TIMEOUT,
            /* standbys= */ true,
            Probe.ProxyProtocol.NONE);
    return new Probes(List.of(probe), addresses);
  }

  private void start() throws Exception {
    cluster.addresses.get("a").add(vip);
    cluster.startAll().electAndAwaitIngest("a");
    cluster
        .farmEndpoint("a")
        .putRecord(TestCluster.session("client", time.runtime().currentTimeMillis()));
  }

  private void startHealthy() throws Exception {
    start();
    awaitStates(PASSING, PASSING, PASSING);
  }

  /** Waits until every member shows these states for the balancers, in the order of their names. */
  private void awaitStates(ProbeStatus.State... states) {
    time.awaitAsserted(
        () ->
            assertThat(cluster.nodes.values())
                .allSatisfy(
                    node ->
                        assertThat(node.status().probes())
                            .extracting(ProbeStatus::state)
                            .containsExactly(states)));
  }

  private void awaitDetail(String member, String detail) {
    time.awaitAsserted(
        () ->
            assertThat(cluster.node("a").status().probes())
                .filteredOn(probe -> probe.member().equals(member) && probe.state() == UNCHECKED)
                .singleElement()
                .satisfies(probe -> assertThat(probe.detail()).contains(detail)));
  }

  private void awaitMoreRounds(ScriptedServer server) {
    int before = server.requests.size();
    time.runFor(
        NodeTuning.defaults().probeInterval().multipliedBy(3L * (ProbeVerdict.SERVING_ROUNDS + 1)));
    assertThat(server.requests).hasSizeGreaterThan(before + ProbeVerdict.SERVING_ROUNDS);
  }

  private List<String> warnings(String member) {
    return cluster.node(member).status().warnings().stream().map(Warning::text).toList();
  }

  private MemberReadiness readiness(String member) {
    return cluster.node(member).status().members().stream()
        .filter(each -> each.name().equals(member))
        .findAny()
        .orElseThrow()
        .readiness();
  }

  /** Does what keepalived would do after the handover, and returns the new leader. */
  private String awaitHandoverAndMoveVip(String from) {
    String next =
        time.awaitValue(
            () -> cluster.node("c").status().leader(), name -> name != null && !name.equals(from));
    cluster.addresses.get(from).remove(vip);
    cluster.addresses.get(next).add(vip);
    cluster.awaitState(next, NodeState.INGESTING);
    return next;
  }

  private void reload(String member) {
    cluster
        .node(member)
        .exchange(cluster.config(member), cluster.endpoints.apply(member), feed -> false);
  }

  @Test
  void failingStandbyIsNotReadyOnEveryMemberUntilItPasses() throws Exception {
    startHealthy();
    proxies.get("b").response = status(503);
    awaitStates(PASSING, NOT_READY, PASSING);
    for (String member : ADDRESSES.keySet()) {
      time.awaitThat(
          () ->
              warnings(member)
                  .toString()
                  .contains("127.0.9.2:" + onVip.port() + " responded with status 503"));
    }
    proxies.get("b").response = status(200);
    awaitStates(PASSING, PASSING, PASSING);
    time.awaitThat(() -> readiness("b").resourcesWithProblems().isEmpty());
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void probeThatFailsEverywhereWarnsAndMovesNothing() throws Exception {
    startHealthy();
    ScriptedServer.Response backends = (request, to) -> onVip.response.send(request, to);
    proxies.values().forEach(proxy -> proxy.response = backends);
    onVip.response = status(503);
    awaitStates(FAILING, FAILING, FAILING);
    awaitMoreRounds(proxies.get("a"));
    assertThat(cluster.node("c").status().warnings())
        .extracting(Warning::code)
        .contains("probe-failing")
        .doesNotContain("not-ready");
    onVip.response = status(200);
    awaitStates(PASSING, PASSING, PASSING);
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void failingLeaderHandsOverToThePassingStandbyAndStaysUnready() throws Exception {
    startHealthy();
    proxies.get("b").response = status(503);
    awaitStates(PASSING, NOT_READY, PASSING);
    proxies.get("a").response = status(503);
    onVip.response = status(503);
    assertThat(awaitHandoverAndMoveVip("a")).isEqualTo("c");
    onVip.response = status(200);
    awaitStates(NOT_READY, NOT_READY, PASSING);
    awaitMoreRounds(proxies.get("a"));
    assertThat(cluster.log.transfers()).containsExactly("c");
  }

  @Test
  void leaderWithADeadProxyHandsOverToTheOnlyStandbyAlthoughItFailsAProbe() throws Exception {
    create("a", "b", "w");
    start();
    awaitStates(PASSING, PASSING);
    proxies.get("b").response = status(503);
    awaitStates(PASSING, NOT_READY);
    proxies.get("a").response = status(503);
    onVip.response = status(503);
    cluster.farmEndpoint("a").readiness = Readiness.unavailable("the proxy is down");
    time.awaitThat(() -> cluster.log.transfers().contains("b"));
  }

  @Test
  void faultOnTheVipOfAllMembersTriesEachOnce() throws Exception {
    startHealthy();
    onVip.response = status(503);
    String second = awaitHandoverAndMoveVip("a");
    String third = awaitHandoverAndMoveVip(second);
    assertThat(third).isNotEqualTo("a");
    time.awaitThat(() -> warnings("a").toString().contains("keeps failing on " + third));
    awaitMoreRounds(onVip);
    assertThat(cluster.log.transfers()).containsExactly(second, third);
    assertThat(readiness("a").describe())
        .contains("probe shop failed when this member last held the VIP");
  }

  @Test
  void vipThatProbersNeverReachedMovesNothing() throws Exception {
    onVip.response = status(403);
    start();
    awaitStates(FAILING, PASSING, PASSING);
    awaitMoreRounds(onVip);
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void farmThatMatchesOnlyTheVipLeavesStandbysUnchecked() throws Exception {
    proxies.values().forEach(proxy -> proxy.response = ScriptedServer.text(""));
    start();
    awaitDetail("b", "the service answers only on the VIP");
    awaitStates(PASSING, UNCHECKED, UNCHECKED);
    assertThat(readiness("b").subjects()).doesNotContainKey("probe shop");
  }

  @Test
  void farmThatMatchesOnlyTheVipIsRecognisedAlthoughTheHolderLacksTheProbe() throws Exception {
    proxies.values().forEach(proxy -> proxy.response = ScriptedServer.text(""));
    cluster.probes = name -> name.equals("a") ? new Probes(List.of(), addresses) : probes("/");
    start();
    time.awaitAsserted(
        () ->
            assertThat(cluster.node("b").status().probes())
                .filteredOn(probe -> probe.member().equals("b"))
                .singleElement()
                .satisfies(probe -> assertThat(probe.detail()).contains("only on the VIP")));
    assertThat(readiness("b").subjects()).doesNotContainKey("probe shop");
  }

  @Test
  void serviceThatRunsOnlyOnTheHolderLeavesStandbysReady() throws Exception {
    var probe =
        new Probe(
            "shop",
            Probe.Type.HTTP,
            Optional.of(vip),
            onVip.port(),
            "",
            "/",
            List.of(),
            Probe.TIMEOUT,
            /* standbys= */ false,
            Probe.ProxyProtocol.NONE);
    cluster.probes = name -> new Probes(List.of(probe), addresses);
    proxies.get("b").response = status(503);
    start();
    awaitDetail("b", "the service does not run on a standby");
    awaitStates(PASSING, UNCHECKED, UNCHECKED);
  }

  @Test
  void witnessProbesButIsNotProbed() throws Exception {
    create("a", "b", "w");
    start();
    awaitStates(PASSING, PASSING);
    cluster.stop("b");
    awaitDetail("b", "unreachable");
    onVip.requests.clear();
    time.awaitThat(() -> onVip.requests.size() > 3);
    awaitStates(PASSING, UNCHECKED);
  }

  @Test
  void reloadAddsChangesAndRemovesProbes() throws Exception {
    cluster.probes = name -> Probes.NONE;
    start();
    awaitStates();
    cluster.probes = name -> probes(name.equals("c") ? "/other" : "/");
    reload("a");
    awaitDetail("a", "no other balancer can run this probe");
    awaitDetail("b", "has no probes");
    reload("b");
    reload("c");
    awaitDetail("c", "defines this probe differently");
    awaitStates(PASSING, PASSING, UNCHECKED);
    assertThat(proxies.get("c").requests).noneMatch(request -> request.contains("/other"));

    proxies.get("b").response = status(503);
    awaitStates(PASSING, NOT_READY, UNCHECKED);
    cluster.probes = name -> Probes.NONE;
    ADDRESSES.keySet().forEach(this::reload);
    awaitStates();
    time.awaitThat(() -> !readiness("b").subjects().containsKey("probe shop"));
  }

  @Test
  void memberInMaintenanceIsNotProbed() throws Exception {
    startHealthy();
    cluster.node("b").takeOutOfService(true);
    awaitDetail("b", "maintenance mode");
    cluster.node("b").takeOutOfService(false);
    awaitStates(PASSING, PASSING, PASSING);
  }

  @Test
  void memberWithoutAnAddressOfTheVipsFamilyIsUnchecked() throws Exception {
    addresses.put("b", List.of(InetAddress.getByName("::1")));
    start();
    awaitDetail("b", "set promotion.probe-addresses");
  }

  @Test
  void standbyThatLacksAProbeReceivesNoneOfItsRequests() throws Exception {
    startHealthy();
    cluster.probes = name -> new Probes(List.of(), addresses);
    reload("b");
    // Failures make the other two compare all balancers in every round.
    proxies.get("c").response = status(503);
    awaitMoreRounds(proxies.get("c"));

    int before = proxies.get("b").requests.size();
    awaitMoreRounds(proxies.get("c"));
    assertThat(proxies.get("b").requests).hasSize(before);
    assertThat(readiness("c").subjects()).containsKey("probe shop");
  }

  @Test
  void proberRunsOnlyItsOwnProbesAgainstMembersAndTheVip() throws Exception {
    startHealthy();
    Probe shop = probes("/").list().get(0);
    try (ScriptedServer stranger = new ScriptedServer("127.0.9.50", onVip.port());
        ProbeRunner c =
            new ProbeRunner(
                time.runtime(), "c", probes("/"), cluster.logs.get("c"), address -> false, false)) {
      assertThat(time.await(c.run("b", shop, "127.0.9.50", Probe.TIMEOUT)))
          .isEqualTo(ProbeResult.notRun("shop", "127.0.9.50 is not a member"));
      assertThat(stranger.requests).isEmpty();
      assertThat(time.await(c.probeVip("b", probes("/admin").list(), Probe.TIMEOUT)))
          .containsExactly(ProbeResult.notRun("shop", "b defines this probe differently"));
      assertThat(time.await(c.probeVip("a", c.probes(), Probe.TIMEOUT)))
          .containsExactly(ProbeResult.notRun("shop", "a holds the VIP itself"));
      assertThat(time.await(c.probeVip("b", c.probes(), Probe.TIMEOUT)))
          .singleElement()
          .matches(ProbeResult::passed);
      assertThat(time.await(c.probeVip("c", c.probes(), Probe.TIMEOUT)))
          .singleElement()
          .matches(ProbeResult::passed);
      cluster.stop("b");
      assertThat(time.await(c.probeVip("b", c.probes(), Probe.TIMEOUT)))
          .extracting(ProbeResult::outcome)
          .containsExactly(ProbeResult.Outcome.NOT_RUN);
    }
  }
}
