package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.node.internal.LeadershipTransferDecision.Verdict;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.node.warning.ClusterWarning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that one member's fault shows on all members, and moves neither leadership nor the VIP. */
class SharedFaultsTest {
  private static final List<String> ALL = List.of("a", "b", "c");
  private static final InetAddress VIP = InetAddress.getLoopbackAddress();

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;

  @BeforeEach
  void start() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.vip = List.of(VIP);
    cluster.addresses.get("a").add(VIP);
    cluster.startAll().electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(TestCluster.session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    ALL.forEach(this::awaitFaults);
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private void show(String member, Supplier<List<Warning>> source) {
    cluster
        .node(member)
        .show(
            new StatusPart() {
              @Override
              public List<Warning> warnings() {
                return source.get();
              }

              @Override
              public List<NodeStatus.QueueStatus> queues() {
                return List.of();
              }
            });
  }

  private List<Warning> raise(String member, Warning warning) {
    List<Warning> warnings = new CopyOnWriteArrayList<>(List.of(warning));
    show(member, () -> warnings);
    return warnings;
  }

  /** Lists the faults as "MEMBER CODE", with the original code for a reported fault. */
  private List<String> faults(String observer) {
    return cluster.node(observer).status().warnings().stream()
        .filter(each -> WarningCatalogue.severityOf(each).makesMemberUnhealthy())
        .map(
            each ->
                WarningField.MEMBER.valueIn(each)
                    + " "
                    + each.fields().getOrDefault("cause", each.code()))
        .toList();
  }

  private void awaitFaults(String observer, String... expected) {
    time.awaitAsserted(() -> assertThat(faults(observer)).containsExactlyInAnyOrder(expected));
  }

  private void assertNothingMovesAndHandoverProceeds() {
    time.assertHoldsFor(SETTLE_TIME, () -> cluster.readTrackValue("a").equals("100"));
    assertThat(cluster.log.transfers()).isEmpty();
    assertThat(cluster.node("a").checkLeadershipTransfer("b").verdict()).isEqualTo(Verdict.PROCEED);
  }

  @Test
  void memberWithOnlyANoticeSamplesAtTheIdleRate() {
    AtomicInteger samples = new AtomicInteger();
    List<Warning> shown = new CopyOnWriteArrayList<>();
    show(
        "b",
        () -> {
          samples.incrementAndGet();
          return shown;
        });
    time.runFor(Duration.ofMinutes(1));
    int withoutNotice = samples.getAndSet(0);

    shown.add(ClusterWarning.TWO_NODES.createWarning("Two voters."));
    time.runFor(Duration.ofMinutes(1));

    assertThat(samples).hasValueBetween(1, withoutNotice + 1);
  }

  @Test
  void expiringCertificateShowsOnAllMembersAndClearsWithoutEcho() {
    List<Warning> onB = raise("b", ClusterWarning.CERTIFICATE_EXPIRES.createWarning("In 2 days."));

    ALL.forEach(name -> awaitFaults(name, "b certificate-expires"));
    assertThat(cluster.node("a").status().warnings())
        .contains(new Warning("member-fault", "b reports certificate-expires: In 2 days."));
    assertNothingMovesAndHandoverProceeds();
    ALL.forEach(name -> assertThat(faults(name)).containsExactly("b certificate-expires"));

    onB.clear();
    ALL.forEach(this::awaitFaults);
  }

  @Test
  void invalidConfigurationOnLeaderAndSuccessorMovesNothing() {
    raise("a", HostWarning.RESTART_WOULD_FAIL.createWarning(""));
    raise("b", HostWarning.RESTART_WOULD_FAIL.createWarning(""));

    ALL.forEach(name -> awaitFaults(name, "a restart-would-fail", "b restart-would-fail"));
    assertNothingMovesAndHandoverProceeds();
  }

  @Test
  void lastReportOfUnreachableMemberIsNotShown() {
    raise("b", HostWarning.HOOK_FAILED.createWarning(""));
    awaitFaults("a", "b hook-failed");

    cluster.log.isolate("b");
    awaitFaults("a", "b member-unreachable");
  }

  @Test
  void blockedWarningSourceDoesNotStallTheMember() {
    CompletableFuture<Void> entered = new CompletableFuture<>();
    CompletableFuture<List<Warning>> released = new CompletableFuture<>();
    show(
        "a",
        () -> {
          entered.complete(null);
          return time.runtime().join(released);
        });
    try {
      time.awaitThat(entered::isDone);
      cluster.farmEndpoint("a").unreachable = true;
      time.awaitThat(() -> !cluster.log.transfers().isEmpty());
      time.awaitThat(() -> faults("b").contains("a not-ready"));
    } finally {
      released.complete(List.of());
    }
  }

  @Test
  void stopIsAFaultOnlyWhileTheServingProxyRuns() {
    cluster.hosts.values().forEach(host -> host.proxyRuns = true);
    time.runtime().join(cluster.node("c").execute(new Entry.Operation.StopFeed(F1)));

    ALL.forEach(name -> awaitFaults(name, "a stopped-but-serving"));
    assertNothingMovesAndHandoverProceeds();

    cluster.hosts.get("a").proxyRuns = false;
    ALL.forEach(this::awaitFaults);

    cluster.hosts.get("a").proxyRuns = true;
    awaitFaults("b", "a stopped-but-serving");
    time.runtime().join(cluster.node("c").execute(new Entry.Operation.StartFeed(F1)));
    ALL.forEach(this::awaitFaults);
  }

  @Test
  void stopOfAFarmThatIsNeitherConfiguredNorHasRecordsIsNoFault() {
    cluster.hosts.get("a").proxyRuns = true;
    time.runtime().join(cluster.node("a").execute(new Entry.Operation.StartFeed(TestCluster.F2)));
    time.runtime().join(cluster.node("a").execute(new Entry.Operation.StopFeed(TestCluster.F2)));

    time.assertHoldsFor(SETTLE_TIME, () -> faults("a").isEmpty());
  }

  @Test
  void missingQuorumNamesTheWipedMemberAndTheMemberToStart() {
    raise("b", ClusterWarning.NOT_A_MEMBER.createWarning("It waits for c."));
    cluster.log.isolate("c");
    cluster.log.depose();

    time.awaitAsserted(
        () ->
            assertThat(cluster.node("a").status().warnings())
                .filteredOn(ClusterWarning.NO_QUORUM::matches)
                .extracting(Warning::text)
                .singleElement()
                .asString()
                .contains("b cannot vote", "Start c."));
  }
}
