package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.AWAIT_TIMEOUT;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import com.sun.net.httpserver.HttpServer;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.handover.HandoverReport;
import io.ssyncd.node.handover.HandoverReport.Outcome;
import io.ssyncd.node.handover.HandoverReport.Standby;
import io.ssyncd.node.internal.LeadershipTransferDecision.Verdict;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.runtime.VirtualTime;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests verified handovers and drills. A loop moves the VIP to the highest track value, as
 * keepalived would, and a server on the VIP responds as the current holder would. That server is
 * real, and virtual time stands still while it responds.
 */
@Tag("node")
@Tag("short")
class VerifiedHandoverTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;
  private HttpServer server;
  private final NodeLoop keepalived = time.runtime().newLoop("keepalived");
  private final Set<String> ignoringTrackFile = ConcurrentHashMap.newKeySet();
  private final Set<String> failingOnVip = ConcurrentHashMap.newKeySet();
  private volatile String holder = "";
  private boolean probesStandbys = true;
  private boolean probesPeriodically = true;
  private List<String> probeNames = List.of("web", "down");
  private List<ClusterService> servicesOfA = List.of();
  private final AtomicInteger failingResponses = new AtomicInteger();

  /** Starts the members with a serving. The probe "down" fails everywhere. */
  private void start(boolean withProbes, String... names) throws Exception {
    InetAddress vip = InetAddress.getByName("127.0.53.100");
    server = HttpServer.create(new InetSocketAddress(vip, 0), 0);
    server.createContext(
        "/",
        exchange -> {
          boolean up =
              exchange.getRequestURI().getPath().equals("/web")
                  && failingResponses.getAndDecrement() <= 0;
          exchange.sendResponseHeaders(
              up && !holder.isEmpty() && !failingOnVip.contains(holder) ? 200 : 503, -1);
          exchange.close();
        });
    server.start();
    cluster = new TestCluster(time, directory, names);
    if (!probesPeriodically) {
      cluster.probeInterval = Duration.ofDays(1);
    }
    cluster.vip = List.of(vip);
    cluster.gate = NodeConfig.Gate.STRICT;
    cluster.holdDown = Duration.ofSeconds(30);
    if (withProbes) {
      cluster.probes =
          name ->
              new NodeConfig.Probes(
                  probeNames.stream().map(each -> probe(each, vip)).toList(), Map.of());
    }
    cluster.services = name -> name.equals("a") ? servicesOfA : List.of();
    cluster.startAll();
    keepalived.scheduleRepeating(Duration.ofMillis(50), () -> moveVip(vip));
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    for (String name : names) {
      time.awaitThat(
          () ->
              cluster.node(name).status().members().stream()
                  .allMatch(member -> member.state() != null));
    }
  }

  private Probe probe(String name, InetAddress vip) {
    return new Probe(
        name,
        Probe.Type.HTTP,
        Optional.of(vip),
        server.getAddress().getPort(),
        "",
        "/" + name,
        List.of(),
        Probe.TIMEOUT,
        probesStandbys,
        Probe.ProxyProtocol.NONE);
  }

  private void moveVip(InetAddress vip) {
    holder =
        cluster.addresses.keySet().stream()
            .filter(name -> !ignoringTrackFile.contains(name) && trackValue(name) > 0)
            .max(Comparator.comparing(this::trackValue))
            .orElse("");
    cluster.addresses.forEach(
        (name, addresses) -> {
          boolean unused = name.equals(holder) ? addresses.add(vip) : addresses.remove(vip);
        });
  }

  private int trackValue(String name) {
    String text = cluster.readTrackValue(name);
    return text.isEmpty() ? 0 : Integer.parseInt(text);
  }

  @AfterEach
  void stop() {
    ignoringTrackFile.addAll(cluster.addresses.keySet());
    cluster.close();
    keepalived.close();
    server.stop(0);
  }

  private HandoverReport switchTo(String member) throws Exception {
    return cluster.node(member).verifiedHandovers().handOver(member, step -> {});
  }

  private HandoverReport drillFrom(String member) throws Exception {
    return cluster.node(member).verifiedHandovers().drill(AWAIT_TIMEOUT, step -> {});
  }

  private NodeStatus.MemberStatus statusOf(String member, String seenBy) {
    return cluster.node(seenBy).status().members().stream()
        .filter(each -> each.name().equals(member))
        .findFirst()
        .orElseThrow();
  }

  private boolean isMarked(String member, String seenBy) {
    MemberReadiness readiness = statusOf(member, seenBy).readiness();
    return readiness != null && readiness.readinessFor(MemberReadiness.HANDOVER).isProblem();
  }

  private void assertServing(String member) {
    assertThat(cluster.log.leader()).isEqualTo(member);
    assertThat(holder).isEqualTo(member);
  }

  @Test
  void aDrillVisitsEachStandbyAndCountsOnlyProbesThatPassedBefore() throws Exception {
    start(true, "a", "b", "c");
    assertThat(statusOf("b", "c").lastServed()).isNull();
    HandoverReport report = drillFrom("c");
    assertThat(report.outcome()).as(report.text()).isEqualTo(Outcome.PASSED);
    assertThat(report.serving()).isEqualTo("a");
    assertThat(report.standbys())
        .extracting(Standby::member, Standby::outcome, Standby::probes, Standby::sessionsComplete)
        .containsExactly(tuple("b", Outcome.PASSED, 1, true), tuple("c", Outcome.PASSED, 1, true));
    assertThat(cluster.log.transfers()).containsExactly("b", "a", "c", "a");
    assertServing("a");
    cluster.stop("b");
    cluster.start("b");
    time.awaitThat(
        () -> statusOf("b", "b").lastServed() != null && statusOf("c", "b").lastServed() != null);
  }

  @Test
  void aFailedSuccessorStaysMarkedAcrossARestartUntilASwitchPasses() throws Exception {
    start(true, "a", "b", "c");
    failingOnVip.add("b");
    HandoverReport report = switchTo("b");
    assertThat(report.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(report.text())
        .contains(
            "probe web failed on the VIP",
            "status 503",
            "a is serving again",
            "b is not ready until");
    assertThat(report.standbys().get(0).interruption()).isPositive();
    assertServing("a");

    cluster.stop("b");
    cluster.start("b");
    time.awaitThat(() -> isMarked("b", "a") && isMarked("b", "b") && isMarked("b", "c"));
    time.awaitThat(
        () -> cluster.node("b").verifiedHandovers().checkRetry("b").verdict() == Verdict.PROCEED);
    assertThat(statusOf("b", "b").lastServed()).isNull();
    assertThat(cluster.node("a").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.REFUSE);
    assertThat(cluster.node("a").checkLeadershipTransfer(null).target()).isEqualTo("c");

    failingOnVip.clear();
    assertThat(switchTo("b").outcome()).isEqualTo(Outcome.PASSED);
    assertServing("b");
    time.awaitThat(() -> !isMarked("b", "b") && !isMarked("b", "c"));
  }

  @Test
  void withoutProbesADrillStopsAtAStandbyThatDoesNotTakeTheVip() throws Exception {
    start(false, "a", "b", "c");
    ignoringTrackFile.add("b");
    HandoverReport report = drillFrom("a");
    assertThat(report.text()).contains("b did not take the VIP");
    assertThat(report.standbys())
        .extracting(Standby::outcome, Standby::interruption)
        .containsExactly(tuple(Outcome.FAILED, null), tuple(Outcome.SKIPPED, null));
    assertThat(cluster.log.transfers()).doesNotContain("c");
    assertServing("a");
    time.awaitThat(() -> isMarked("b", "c"));

    ignoringTrackFile.clear();
    assertThat(drillFrom("b").outcome()).isEqualTo(Outcome.PASSED);
    time.awaitThat(() -> !isMarked("b", "c"));
  }

  @Test
  void twoBalancersProbeEachOtherIfTheWitnessCannot() throws Exception {
    start(true, "a", "b", "w");
    cluster.stop("w");
    var configured = cluster.probes;
    cluster.probes = name -> name.equals("w") ? NodeConfig.Probes.NONE : configured.apply(name);
    cluster.start("w");
    assertThat(drillFrom("w").standbys())
        .extracting(Standby::member, Standby::outcome, Standby::probes)
        .containsExactly(tuple("b", Outcome.PASSED, 1));
    failingOnVip.add("b");
    assertThat(switchTo("b").text()).contains("probe web failed on the VIP");
    assertServing("a");

    cluster.farmEndpoint("a").unreachable = true;
    cluster.farmEndpoint("a").readiness = Readiness.unavailable("the proxy is down");
    time.awaitThat(() -> holder.equals("b"));
  }

  @Test
  void anInterruptedDrillReturnsAndVisitsNoFurtherStandby() throws Exception {
    start(true, "a", "b", "c");
    CompletableFuture<Void> writes = new CompletableFuture<>();
    cluster.farmEndpoint("b").gate = writes;
    assertThatThrownBy(
            () ->
                cluster
                    .node("c")
                    .verifiedHandovers()
                    .drill(
                        AWAIT_TIMEOUT,
                        step -> {
                          if ("b".equals(cluster.log.leader())) {
                            throw new IOException("Broken pipe");
                          }
                        }))
        .isInstanceOf(IOException.class);
    for (String member : List.of("a", "b", "c")) {
      assertThatThrownBy(cluster.node(member).verifiedHandovers()::requireIdle)
          .isInstanceOf(LogUnavailableException.class)
          .hasMessageContaining("Another drill");
    }
    assertThat(switchTo("c").outcome()).isEqualTo(Outcome.REFUSED);
    writes.complete(null);
    time.awaitAsserted(
        () ->
            assertThatNoException().isThrownBy(cluster.node("a").verifiedHandovers()::requireIdle));
    assertThat(cluster.log.transfers()).containsExactly("b", "a");
    assertServing("a");
  }

  @Test
  void aServiceThatStartsOnPromotionGetsMoreTime() throws Exception {
    probesStandbys = false;
    start(true, "a", "b", "c");
    failingOnVip.add("b");
    var unused = keepalived.schedule(Duration.ofMillis(2_500), failingOnVip::clear);
    assertThat(switchTo("b").outcome()).isEqualTo(Outcome.PASSED);
    assertServing("b");
  }

  @Test
  void leadershipReturnsIfTheSuccessorCrashes() throws Exception {
    start(true, "a", "b", "c");
    cluster.farmEndpoint("b").gate = new CompletableFuture<>();
    FutureTask<HandoverReport> drill = new FutureTask<>(() -> drillFrom("a"));
    time.runtime().start("drill", drill);
    cluster.awaitState("b", NodeState.WRITING);
    cluster.log.crash("b");
    cluster.log.elect("c");
    time.awaitThat(drill::isDone);
    assertThat(drill.get().text())
        .contains("leadership moved to c", "a is serving again", "b could not be marked");
    assertServing("a");
  }

  @Test
  void aDrillReportsMissingSessionsAndSkipsAMemberInMaintenance() throws Exception {
    start(false, "a", "b", "c");
    cluster.node("b").takeOutOfService(true);
    time.awaitThat(() -> statusOf("b", "a").readiness().isInMaintenance());
    cluster.farmEndpoint("c").refusal = Reason.TABLE_FULL;
    cluster.farmEndpoint("c").refusals = 1;
    HandoverReport report = drillFrom("a");
    assertThat(report.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(report.standbys())
        .extracting(Standby::outcome, Standby::sessionsComplete)
        .containsExactly(tuple(Outcome.SKIPPED, null), tuple(Outcome.FAILED, false));
    assertServing("a");
  }

  @Test
  void aDrillDoesNotHandOverToAStandbyWithAnotherFault() throws Exception {
    start(false, "a", "b", "c");
    cluster.farmEndpoint("b").readiness = Readiness.unavailable("the proxy is down");
    time.awaitThat(
        () -> cluster.node("a").verifiedHandovers().checkRetry("b").verdict() == Verdict.REFUSE);
    assertThat(drillFrom("a").text()).contains("did not take place", "the proxy is down");
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void aProbeThatFailsOnceBeforeTheHandoverStillCounts() throws Exception {
    probesPeriodically = false;
    start(true, "a", "b", "c");
    failingOnVip.add("b");
    failingResponses.set(2);
    HandoverReport report = switchTo("b");
    assertThat(report.text()).contains("probe web failed on the VIP");
    assertServing("a");
  }

  @Test
  void aDrillFailsIfTheStandbyDiesWhileItServes() throws Exception {
    start(true, "a", "b", "c");
    AtomicBoolean stopped = new AtomicBoolean();
    HandoverReport report =
        cluster
            .node("a")
            .verifiedHandovers()
            .drill(
                AWAIT_TIMEOUT,
                step -> {
                  if (holder.equals("b") && !stopped.getAndSet(true)) {
                    cluster.stop("b");
                  }
                });

    assertThat(report.standbys())
        .extracting(Standby::outcome)
        .containsExactly(Outcome.FAILED, Outcome.SKIPPED);
  }

  @Test
  void aDrillNamesAProbeThatItLeftOut() throws Exception {
    start(true, "a", "b", "w");

    assertThat(drillFrom("a").text()).contains("The drill passed", "left out (probe down: ");
  }

  @Test
  void aProbeCountsForTheRestOfADrill() throws Exception {
    probesPeriodically = false;
    start(true, "a", "b", "c");
    failingOnVip.add("c");
    // This makes the drill pause before it probes for c, so that a's probes can break just then.
    cluster.farmEndpoint("c").readiness = Readiness.unavailable("the proxy is down");
    time.awaitThat(
        () -> cluster.node("a").verifiedHandovers().checkRetry("c").verdict() == Verdict.REFUSE);
    HandoverReport report =
        cluster
            .node("a")
            .verifiedHandovers()
            .drill(
                AWAIT_TIMEOUT,
                step -> {
                  if (step.contains("c is less ready")) {
                    failingOnVip.add("a");
                    cluster.farmEndpoint("c").readiness = Readiness.READY;
                  } else if (holder.equals("c")) {
                    failingOnVip.remove("a");
                  }
                });
    assertThat(report.standbys())
        .extracting(Standby::outcome, Standby::probes)
        .containsExactly(tuple(Outcome.PASSED, 1), tuple(Outcome.FAILED, 1));
  }

  @Test
  void aMarkIsRemovedOnlyByProbesThatPass() throws Exception {
    probeNames = List.of("web");
    start(true, "a", "b", "w");
    failingOnVip.add("b");
    assertThat(switchTo("b").outcome()).isEqualTo(Outcome.FAILED);
    time.awaitThat(() -> isMarked("b", "a"));

    failingOnVip.add("a");
    HandoverReport drill = drillFrom("a");
    assertThat(drill.outcome()).isEqualTo(Outcome.FAILED);
    assertThat(drill.text()).contains("tried no handover", "no probe passed", "status 503");
    HandoverReport report = switchTo("b");
    assertThat(report.outcome()).as(report.text()).isEqualTo(Outcome.UNCHECKED);
    assertThat(report.text()).contains("unchecked", "stays not ready");
    time.awaitThat(() -> isMarked("b", "b"));
    assertThat(statusOf("b", "b").lastServed()).isNull();

    ignoringTrackFile.add("a");
    cluster.stop("a");
    cluster.log.elect("b");
    time.awaitThat(() -> holder.equals("b") && "b".equals(cluster.node("b").status().leader()));
    assertThat(switchTo("b").text()).contains("b stays not ready", "status 503");
    assertThat(isMarked("b", "b")).isTrue();
    failingOnVip.clear();
    assertThat(switchTo("b").outcome()).isEqualTo(Outcome.PASSED);
    time.awaitThat(() -> !isMarked("b", "w"));
    assertServing("b");
  }

  @Test
  void anOriginThatFailsItsProbesOnTheWayBackIsMarkedAndHandsOver() throws Exception {
    start(true, "a", "b", "w");
    HandoverReport report =
        cluster
            .node("a")
            .verifiedHandovers()
            .drill(
                AWAIT_TIMEOUT,
                step -> {
                  if (!step.contains("before the handover") && holder.equals("b")) {
                    failingOnVip.add("a");
                  }
                });
    assertThat(report.text()).contains("the handover back to a failed", "probe web failed");
    time.awaitThat(() -> isMarked("a", "b") && holder.equals("b"));
  }

  @Test
  void anAbortedDrillNeitherUndoesAForcedTransferNorMarksAMember() throws Exception {
    start(true, "a", "b", "c");
    assertThat(cluster.node("c").verifiedHandovers().abort()).isFalse();
    cluster.farmEndpoint("b").gate = new CompletableFuture<>();
    FutureTask<HandoverReport> drill = new FutureTask<>(() -> drillFrom("a"));
    time.runtime().start("drill", drill);
    cluster.awaitState("b", NodeState.WRITING);
    assertThat(cluster.node("c").verifiedHandovers().abort()).isTrue();
    time.await(cluster.node("c").transfer("c"));
    time.awaitThat(drill::isDone);
    assertThat(drill.get().text()).contains("--force");
    time.awaitThat(() -> holder.equals("c"));
    assertThat(cluster.log.transfers()).containsExactly("b", "c");
    assertThat(isMarked("b", "b")).isFalse();
  }

  @Test
  void aRollbackPreparesTheDatasetsButDoesNotDependOnThem() throws Exception {
    StuckOnTheWayBack service = new StuckOnTheWayBack();
    servicesOfA = List.of(service);
    start(true, "a", "b", "c");
    failingOnVip.add("b");
    assertThat(switchTo("b").text()).contains("a is serving again");
    assertThat(service.prepared).containsSubsequence("b", "a");
    assertServing("a");
  }

  /** A service whose replica on member a never catches up. */
  private static final class StuckOnTheWayBack implements ClusterService {
    final List<String> prepared = new CopyOnWriteArrayList<>();

    @Override
    public CompletionStage<Void> beforeTransfer(String successor) {
      prepared.add(successor);
      return successor.equals("a")
          ? new CompletableFuture<>()
          : CompletableFuture.completedFuture(null);
    }

    @Override
    public int code() {
      return 201;
    }

    @Override
    public void start(ClusterLink link) {}

    @Override
    public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence) {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<byte[]> answer(String from, byte[] question) {
      throw new UnsupportedOperationException();
    }

    @Override
    public io.ssyncd.log.Outcome apply(long index, byte[] entry) {
      throw new UnsupportedOperationException();
    }

    @Override
    public long stateDigest() {
      return 0;
    }

    @Override
    public void writeSnapshot(OutputStream to) {}

    @Override
    public void readSnapshot(InputStream from) {}
  }

  @Test
  void nothingIsVerifiedIfTheVipIsUnwatched() throws Exception {
    start(false, "a", "b", "c");
    cluster.stop("b");
    cluster.vip = List.of();
    cluster.start("b");
    time.awaitThat(
        () ->
            cluster.node("a").checkLeadershipTransfer("b").verdict() == Verdict.PROCEED
                && statusOf("b", "a").reachable());
    assertThat(switchTo("b").outcome()).isEqualTo(Outcome.UNVERIFIABLE);
    assertThat(cluster.node("a").verifiedHandovers().handOver("b", step -> {}).outcome())
        .isEqualTo(Outcome.UNVERIFIABLE);
    assertThat(drillFrom("a").text()).contains("b lacks promotion.track-file or promotion.vip");
    assertThat(cluster.log.transfers()).isEmpty();

    cluster.log.elect("b");
    time.awaitThat(() -> "b".equals(cluster.node("c").status().leader()));
    assertThat(drillFrom("c").outcome()).isEqualTo(Outcome.UNVERIFIABLE);
  }
}
