package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.node.Readiness.Impact;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.internal.LeadershipTransferDecision.Verdict;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that every member knows each member's readiness for a failover, and that handovers take
 * readiness into account.
 */
class ClusterReadinessTest {
  private static final List<String> ALL = List.of("a", "b", "c");
  private static final String FARM = "http f1";
  private static final Readiness NO_RULES = Readiness.unavailable("the rules are missing");

  /** At an estimated 0.2 ms per session, writing this many sessions takes more than two seconds. */
  private static final int LARGE_SESSION_COUNT = 12_000;

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;

  @BeforeEach
  void createCluster() {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.feeds = List.of(F1, Feed.RECENT);
    Duration pause = Duration.ofMillis(10);
    cluster.materialise =
        new NodeConfig.Materialise(
            Set.of(Kind.HTTP, Kind.RECENT),
            Map.of(),
            Map.of(Kind.HTTP, pause, Kind.RECENT, pause),
            100,
            Set.of());
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private void start(String name, List<Feed> feeds) throws Exception {
    cluster.feeds = feeds;
    feeds.forEach(feed -> cluster.hosts.get(name).prepare(feed).readiness = Readiness.READY);
    cluster.start(name);
  }

  private void start() throws Exception {
    for (String name : ALL) {
      start(name, cluster.feeds);
    }
    electLeaderAndAddSession();
    awaitHealthy();
  }

  private void electLeaderAndAddSession() {
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("first", 1));
    cluster.awaitSessionCountOnAll(1);
  }

  private void addSessions() {
    for (int i = 0; i < LARGE_SESSION_COUNT; i++) {
      cluster.farmEndpoint("a").putRecord(session("k" + i, 1));
    }
    cluster.awaitSessionCountOnAll(LARGE_SESSION_COUNT + 1);
  }

  private MemberReadiness readinessSeenBy(String observer, String member) {
    return cluster.node(observer).status().members().stream()
        .filter(each -> each.name().equals(member))
        .findFirst()
        .orElseThrow()
        .readiness();
  }

  private void awaitReadinessOnAllMembers(
      String member, String subject, Predicate<Readiness> expected) {
    time.awaitAsserted(
        () ->
            ALL.forEach(
                name ->
                    assertThat(readinessSeenBy(name, member).readinessFor(subject))
                        .matches(expected)));
  }

  private List<Warning> notReadyWarnings(String observer) {
    return cluster.node(observer).status().warnings().stream()
        .filter(warning -> warning.code().equals("not-ready"))
        .toList();
  }

  private void awaitHealthy() {
    time.awaitAsserted(() -> ALL.forEach(name -> assertThat(notReadyWarnings(name)).isEmpty()));
  }

  @Test
  void refusesHandoverToStandbyWithoutFirewallRules() throws Exception {
    start();
    cluster.endpoint("b", Feed.RECENT).readiness = NO_RULES;

    awaitReadinessOnAllMembers("b", "recent", NO_RULES::equals);
    for (String name : ALL) {
      assertThat(notReadyWarnings(name))
          .extracting(Warning::fields)
          .containsExactly(
              Map.of("member", "b", "subject", "recent", "state", "not-ready", "impact", "outage"));
      assertThat(cluster.node(name).checkLeadershipTransfer("b").verdict())
          .isEqualTo(Verdict.REFUSE);
    }
    assertThat(cluster.node("a").checkLeadershipTransfer(null))
        .isEqualTo(new LeadershipTransferDecision("c", Verdict.PROCEED, ""));

    cluster.endpoint("b", Feed.RECENT).readiness = Readiness.READY;
    awaitHealthy();
  }

  @Test
  void memberIsNotReadyIfItLacksFirewallRuleThatLeaderHas() throws Exception {
    start();
    cluster.endpoint("b", Feed.RECENT).optionalParts = Map.of("a rule", false);
    cluster.endpoint("a", Feed.RECENT).optionalParts = Map.of("a rule", true);

    awaitReadinessOnAllMembers(
        "b",
        "recent",
        Readiness.unavailable("a rule exists on a but is missing on this member")::equals);
    assertThat(readinessSeenBy("a", "c").resourcesWithProblems())
        .as("c does not have the farm")
        .isEmpty();

    cluster.endpoint("a", Feed.RECENT).optionalParts = Map.of("a rule", false);
    cluster.endpoint("c", Feed.RECENT).optionalParts = Map.of("a rule", true);
    awaitHealthy();

    cluster.endpoint("b", Feed.RECENT).optionalParts = Map.of("a rule", true);
    awaitReadinessOnAllMembers("a", "recent", Readiness::isProblem);
  }

  @Test
  void newLeaderHandsOverIfItLacksFirewallRules() throws Exception {
    start();
    cluster.endpoint("b", Feed.RECENT).readiness = NO_RULES;
    awaitReadinessOnAllMembers("b", "recent", NO_RULES::equals);

    cluster.log.crash("a");
    cluster.log.elect("b");

    cluster.awaitState("c", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("c");
  }

  @Test
  void handoverWaitsUntilStandbyPoundHasCaughtUp() throws Exception {
    start();
    CompletableFuture<Void> stalled = new CompletableFuture<>();
    cluster.farmEndpoint("b").gate = stalled;
    addSessions();

    awaitReadinessOnAllMembers(
        "b",
        FARM,
        reported -> reported.impact() == Impact.DELAY && reported.backlog() >= LARGE_SESSION_COUNT);
    assertThat(readinessSeenBy("a", "b").readinessFor(FARM).estimate())
        .isGreaterThan(Readiness.MAX_DELAY);
    assertThat(cluster.node("b").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.WAIT);

    stalled.complete(null);
    awaitHealthy();
    assertThat(cluster.node("b").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.PROCEED);
  }

  @Test
  void standbyIsValidHandoverTargetAsSoonAsItsProxyRecovers() throws Exception {
    start();
    ScriptedEndpoint proxy = cluster.farmEndpoint("b");
    proxy.readiness = NO_RULES;
    proxy.unreachable = true;
    cluster.farmEndpoint("a").putRecord(session("second", 1));
    time.awaitThat(() -> cluster.hasWarning("b", "sink-failed"));
    Readiness stillDead = Readiness.unavailable("it is still dead");
    proxy.readiness = stillDead;
    awaitReadinessOnAllMembers("b", FARM, stillDead::equals);

    proxy.unreachable = false;
    proxy.readiness = Readiness.READY;
    time.awaitThat(() -> readinessSeenBy("b", "b").readinessFor(FARM).impact() != Impact.OUTAGE);
    assertThat(cluster.node("b").checkLeadershipTransfer("b").verdict())
        .isNotEqualTo(Verdict.REFUSE);
    awaitHealthy();
  }

  @Test
  void leaderHandsOverToReadyStandbyAfterProxyRestart() throws Exception {
    start();
    addSessions();
    time.awaitThat(() -> cluster.farmEndpoint("c").localRecords.size() == LARGE_SESSION_COUNT + 1);
    cluster.farmEndpoint("b").readiness = NO_RULES;
    awaitReadinessOnAllMembers("b", FARM, NO_RULES::equals);

    cluster.farmEndpoint("a").gate = new CompletableFuture<>();
    cluster.farmEndpoint("a").restart();

    cluster.awaitState("c", NodeState.INGESTING);
    awaitReadinessOnAllMembers("a", FARM, reported -> reported.impact() == Impact.DELAY);
  }

  @Test
  void memberWithPoundReplicationDisabledIsNotReady() throws Exception {
    start("a", List.of(F1));
    start("b", List.of(F1));
    start("c", List.of(Feed.RECENT));
    electLeaderAndAddSession();

    awaitReadinessOnAllMembers(
        "c",
        FARM,
        reported -> reported.isProblem() && reported.reason().matches(".*http.*not enabled.*"));
  }

  @Test
  void farmConfiguredOnOnlySomeMembersCausesNoReadinessWarning() throws Exception {
    start("a", List.of(F1, F2));
    start("b", List.of(F1, F2));
    start("c", List.of(F2));
    electLeaderAndAddSession();

    awaitReadinessOnAllMembers(
        "c", FARM, reported -> reported.deliberate() && reported.backlog() == 1);
    awaitHealthy();
    assertThat(cluster.node("c").checkLeadershipTransfer("c").verdict()).isEqualTo(Verdict.PROCEED);
  }

  @Test
  void deliberatelyDisabledReplicationCausesNoReadinessWarning() throws Exception {
    cluster.materialise = NodeConfig.Materialise.ON_PROMOTION;
    start();
    addSessions();
    awaitReadinessOnAllMembers(
        "b",
        FARM,
        reported -> reported.deliberate() && reported.backlog() == LARGE_SESSION_COUNT + 1);
    assertThat(cluster.node("b").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.PROCEED);
    awaitHealthy();

    time.await(cluster.node("a").execute(new Entry.Operation.StopFeed(F1)));
    awaitReadinessOnAllMembers(
        "a", FARM, reported -> reported.deliberate() && reported.impact() == Impact.STATE_LOST);
    awaitHealthy();
  }

  @Test
  void neverStartedProxyDoesNotBlockHandover() throws Exception {
    cluster.usesTrackFile = false;
    ScriptedEndpoint absent = cluster.hosts.get("b").prepare(F1);
    absent.unreachable = true;
    start();
    awaitReadinessOnAllMembers(
        "b", FARM, reported -> reported.deliberate() && reported.impact() == Impact.OUTAGE);
    assertThat(cluster.node("b").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.PROCEED);

    for (String name : List.of("a", "c")) {
      cluster.farmEndpoint(name).unreachable = true;
      cluster.farmEndpoint(name).readiness = NO_RULES;
      awaitReadinessOnAllMembers(name, FARM, NO_RULES::equals);
    }
    cluster.farmEndpoint("c").unreachable = false;
    cluster.electAndAwaitIngest("c");
    awaitReadinessOnAllMembers("a", FARM, NO_RULES::equals);
  }

  @Test
  void standbyReportsUnreachableProxyEvenAfterDaemonRestart() throws Exception {
    cluster.usesTrackFile = false;
    start();
    cluster.stop("b");
    Files.writeString(directory.resolve("b/proxies-run-on-standby"), "");
    ScriptedEndpoint failed = cluster.hosts.get("b").prepare(F1);
    failed.unreachable = true;
    failed.readiness = NO_RULES;
    cluster.start("b");

    awaitReadinessOnAllMembers("b", FARM, NO_RULES::equals);
  }

  @Test
  void allowsHandoverToUnreadyMemberThatAlreadyServesClients() throws Exception {
    cluster.usesTrackFile = false;
    start();
    cluster.endpoint("b", Feed.RECENT).readiness = NO_RULES;
    awaitReadinessOnAllMembers("b", "recent", NO_RULES::equals);
    assertThat(cluster.node("b").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.REFUSE);

    time.awaitThat(
        () -> {
          cluster.farmEndpoint("b").putRecord(session("client", 1));
          return cluster.node("b").checkLeadershipTransfer("b").verdict() == Verdict.PROCEED;
        });
  }

  @Test
  void refusesHandoverToStandbyWhoseProxyIsDown() throws Exception {
    cluster.materialise = NodeConfig.Materialise.ON_PROMOTION;
    cluster.hosts.get("b").prepare(F1).unreachable = true;
    start();
    awaitReadinessOnAllMembers(
        "b", FARM, reported -> reported.deliberate() && reported.impact() == Impact.OUTAGE);

    assertThat(cluster.node("b").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.REFUSE);
  }

  @Test
  void memberCountsAsReadyIfItsPluginDoesNotReportReadiness() throws Exception {
    start();
    cluster.farmEndpoint("b").readiness = null;
    cluster.farmEndpoint("b").gate = new CompletableFuture<>();
    cluster.farmEndpoint("c").gate = new CompletableFuture<>();
    addSessions();

    awaitReadinessOnAllMembers("c", FARM, reported -> reported.backlog() >= LARGE_SESSION_COUNT);
    assertThat(readinessSeenBy("b", "b").worstProblemState()).isEqualTo(Readiness.State.READY);
  }
}
