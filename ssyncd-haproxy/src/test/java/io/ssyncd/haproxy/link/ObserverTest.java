package io.ssyncd.haproxy.link;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static io.ssyncd.haproxy.peers.TestEntries.SCOPE;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.reconcile.Mode;
import io.ssyncd.haproxy.reconcile.RecentAssignments;
import io.ssyncd.haproxy.reconcile.RecentWrites;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.Mutation;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Plays one active-active balancer's updates, reads and writes in a fixed order. */
class ObserverTest {
  private final ScriptedCluster cluster = new ScriptedCluster(Mode.ACTIVE_ACTIVE);
  private final ScriptedBalancer balancer = cluster.balancer("a");

  @BeforeEach
  void stopTheOtherBalancers() {
    cluster.run("stop b; stop c");
  }

  private StickEntry entry(String server, long tag, long counter) {
    return cluster.entry(KEY, "server=%s gpt0=%d gpc0=%d".formatted(server, tag, counter));
  }

  private void commitElsewhere(StickEntry entry) {
    cluster.commit(entry);
    balancer.applyLog();
  }

  /** Commits another balancer's entry, and writes it without confirming the write. */
  private void write(StickEntry entry) {
    commitElsewhere(entry);
    balancer.tables.out.put(entry, balancer.tables.get(entry.key()), LocalEntry.Origin.SENT);
    balancer.tables.out.encoder.pending().clear();
  }

  private void pass(long ms) {
    cluster.pass(ms);
  }

  private void use(String server, long tag, long counter) {
    balancer.use(entry(server, tag, counter));
  }

  /** Commits the pending changes. That takes up to 5 ms, and confirms no write. */
  private String committed() {
    boolean idle = balancer.daemon().proposer.flush();
    cluster.time.advance(idle ? 0 : 5, () -> {});
    assertThat(balancer.daemon().proposer.pendingKeys()).doesNotContain(KEY);
    return describe(cluster.record(KEY));
  }

  private String local() {
    return describe(balancer.entry(KEY));
  }

  private static String describe(StickEntry entry) {
    return entry == null ? "none" : entry.describeData().replaceAll(" http_req_rate.*", "");
  }

  @ParameterizedTest
  @CsvSource({"a, a, 0, 1", "a, misnamed, 0, 1", "a, a, 1, 0", "'', '', 0, 1", "'', '', 1, 0"})
  void aLateTransferNeitherMovesAClientNorUndoesANewerChange(
      String server, String transferredServer, long oldTag, long newTag) {
    int id = server.isEmpty() ? 0 : 1;
    write(entry(server, oldTag, 7).withServerId(id));
    StickEntry transferred = entry(transferredServer, oldTag, 7).withServerId(id);
    balancer.replaceProcess();
    balancer.tables.transfers.onStalled();
    balancer.tables.onFullWriteCompleted();
    StickEntry newer = entry(server, newTag, 7).withServerId(id);
    write(newer);
    pass(RecentAssignments.SETTLE_MS);

    balancer.tables.observer.onReadEntry(transferred);

    balancer.writeAll();
    assertThat(List.of(local(), committed())).containsOnly(describe(newer));
  }

  @Test
  void aSlowResponseNeitherMovesANewClientNorReturnsItToTheLoser() {
    write(entry("a", 0, 0));
    pass(500);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
    pass(RecentAssignments.SETTLE_MS);
    use("b", 0, 0);
    assertThat(committed()).startsWith("server=b");
    pass(RecentAssignments.NO_RETURN_MS - 20);
    use("a", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
    pass(20);
    use("a", 0, 0);
    assertThat(committed()).startsWith("server=a");
  }

  /** Replaces HAProxy with an empty process, and restores a client that was assigned long ago. */
  private void restartAndRefill(String server) {
    StickEntry assigned = entry(server, 1, 0);
    replaceProcess();
    writeAll(List.of(assigned));
  }

  private void replaceProcess() {
    pass(30_000);
    balancer.replaceProcess();
    balancer.tables.onStartedEmpty();
  }

  private void writeAll(List<StickEntry> entries) {
    entries.forEach(this::commitElsewhere);
    balancer.write(entries.stream().map(StickEntry::key).toList());
  }

  @ParameterizedTest
  @CsvSource({"10, 0", "0, 20000"})
  void aRefillOfAnySizeProtectsItsServers(int newClients, int otherRestoredClients) {
    List<StickEntry> replicated = new ArrayList<>();
    for (int client = 0; client < otherRestoredClients; client++) {
      replicated.add(entryOf("restored" + client));
    }
    replicated.add(entry("a", 0, 0));
    replaceProcess();
    for (int client = 0; client < newClients; client++) {
      balancer.tables.observer.onReadEntry(entryOf("new" + client));
    }
    writeAll(replicated);
    pass(RecentAssignments.SETTLE_MS - 20);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
    pass(20);
    use("b", 0, 0);
    assertThat(committed()).startsWith("server=b");
  }

  @Test
  void theWriteAfterTheCatchUpProtectsItsServersToo() {
    StickEntry assigned = entry("a", 0, 0);
    replaceProcess();
    writeAll(List.of(entryOf("known before the boot")));
    pass(5000);
    writeAll(List.of(assigned));
    pass(RecentAssignments.SETTLE_MS - 20);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aResponseFromBeforeTheRefillMovesNoClient(boolean overtakenByAnotherRequest) {
    restartAndRefill("a");
    pass(RecentAssignments.SETTLE_MS - 20);
    if (overtakenByAnotherRequest) {
      use("a", 1, 1);
    }
    use("b", 1, 1);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=1 gpc0=1");
    pass(20);
    use("b", 1, 1);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=1 gpc0=1");
  }

  @Test
  void aSmallRefillAmongManyNewAssignmentsProtectsNoOtherClient() {
    write(entry("a", 0, 0));
    pass(30_000);
    for (int client = 0; client < 20_000; client++) {
      write(entryOf("new" + client));
    }
    writeAll(List.of(entryOf("missed")));
    pass(100);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
  }

  @Test
  void aClientThatIsEvictedRightAfterTheRefillReturnsToItsServer() {
    StickEntry assigned = entry("a", 0, 0);
    replaceProcess();
    writeAll(List.of(assigned));
    balancer.tables.mirrors.remove(KEY);
    pass(100);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
  }

  @Test
  void aClientLeavesADeadServerRightAfterTheRefill() {
    restartAndRefill("a");
    pass(100);
    use("b", 1, 0);
    cluster.downServers.add("a");
    pass(1500);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=1 gpc0=0");
  }

  @Test
  void aClientMovesRightAfterAReloadThatMissedAnotherClient() {
    StickEntry assigned = entry("a", 0, 0);
    write(assigned);
    pass(30_000);
    balancer.replaceProcess();
    balancer.tables.observer.onReadEntry(assigned);
    balancer.tables.ancestry.decide(/* transferComplete= */ true);
    writeAll(List.of(entryOf("missed"), entryOf("also missed")));
    pass(100);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
  }

  private StickEntry entryOf(String client) {
    return cluster.entry(TestEntries.key(client), "server=a").withUsedMs(ManualRuntime.START_MS);
  }

  @Test
  void aBanIsLiftedRightAfterTheRefill() {
    restartAndRefill("a");
    pass(100);
    use("a", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
  }

  @Test
  void anAssignmentThatArrivesLateDoesNotKeepAClientOnItsServerForLonger() {
    StickEntry assigned = entry("a", 0, 0);
    pass(900);
    write(assigned);
    pass(300);
    use("b", 0, 0);
    assertThat(committed()).startsWith("server=b");
  }

  @Test
  void anUndoneMoveIsRepeatedOnceTheServerIsKnownToBeDown() {
    write(entry("a", 0, 0));
    pass(100);
    use("b", 0, 0);
    assertThat(local()).startsWith("server=a");
    cluster.downServers.add("a");
    pass(700);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
  }

  @Test
  void anUpdateThatCrossesAWriteLowersNothing() {
    write(entry("a", 0, 5));
    pass(2000);
    write(entry("a", 0, 10));
    use("a", 0, 5);
    assertThat(committed()).isEqualTo("server=a gpt0=0 gpc0=10");
    pass(1);
    write(entry("a", 1, 10));
    use("a", 0, 10);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=1 gpc0=10");
    pass(1);
    use("a", 0, 10);
    assertThat(committed()).as("a lift after the barrier").isEqualTo("server=a gpt0=0 gpc0=10");
  }

  @Test
  void fullHistoriesStillProtectABan() {
    write(entry("a", 0, 0));
    pass(2000);
    for (int i = 0; i < RecentWrites.MAX_KEYS; i++) {
      balancer.tables.out.recentWrites.onWrite(null, entryOf("flood" + i), Long.MAX_VALUE);
    }
    write(entry("a", 1, 0));
    use("a", 0, 0);
    assertThat(committed()).isEqualTo("server=a gpt0=1 gpc0=0");
  }

  @Test
  void anEvictionMovesNoClient() {
    write(entry("a", 0, 0));
    pass(2000);
    balancer.tables.evictions.setSizeLimits(Map.of(SCOPE, 1));
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
  }

  @ParameterizedTest
  @CsvSource({
    "60000, 94, 0, gpt0=0",
    "60000, 24, 70, gpt0=0",
    "60000, 0, 94, gpt0=1",
    "0, 94, 0, gpt0=1"
  })
  void aBanInANearlyFullTableIsLiftedUnlessItMayHaveBeenEvicted(
      int expireMs, int older, int newer, String expected) {
    for (Mode mode : Mode.values()) {
      ScriptedCluster site = new ScriptedCluster(mode, expireMs);
      ScriptedBalancer full = site.balancer("a");
      full.tables.evictions.setSizeLimits(Map.of(SCOPE, 100));
      for (int i = 0; i < older; i++) {
        full.use(site.entry(TestEntries.key("older" + i), "server=web1"));
      }
      site.run("wait 5000; set server=web1 gpt0=1 on a; wait 5000");
      for (int i = 0; i < newer; i++) {
        full.use(site.entry(TestEntries.key("newer" + i), "server=web1"));
      }
      site.run("wait 5000; lift on a; wait 2000; expect " + expected + " on all");
    }
  }

  @Test
  void aRequestForAFullWriteOutlastsTheOneThatIsRunning() {
    LocalTables tables = balancer.tables;
    tables.requestFullWrite();
    tables.onFullWriteStarted();
    tables.requestFullWrite();
    tables.onFullWriteCompleted();
    tables.onWriterClosed();
    assertThat(tables.needsFullWrite()).isTrue();

    tables.onFullWriteStarted();
    tables.onWriterClosed();
    assertThat(tables.needsFullWrite()).as("after an interrupted write").isTrue();

    balancer.writeAll();
    assertThat(tables.needsFullWrite()).isFalse();
  }

  @Test
  void aClientThatWasOncePurgedCanMoveAfterAReloadThatLostTheTimes() {
    cluster.run("purge");
    pass(70_000);
    StickEntry recreated = entry("a", 0, 0);
    commitElsewhere(recreated);
    balancer.tables.mirrors.put(
        balancer.tables.mirror(SCOPE),
        new LocalEntry(recreated.withUsedMs(StickEntry.UNKNOWN_TIME), LocalEntry.Origin.READ));
    pass(2000);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
  }

  @Test
  void aMoveToAServerWhoseNameIsWithheldWaitsForTheName() {
    write(entry("a", 0, 0).withServerId(1));
    pass(2000);
    StickEntry moved = entry("b", 0, 0).withServerId(2);
    balancer.tables.observer.onUpdate(
        new StickEntry(
                KEY, cluster.layout, moved.usedMs(), PeerProtocol.UNKNOWN_SERVER, moved.values)
            .withServerId(2),
        false);
    assertThat(balancer.tables.out.encoder.pending().position()).as("no correction").isZero();
    balancer.tables.observer.onReadEntry(moved);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
  }

  @Test
  void aPurgeHoldsOnABalancerThatWasCutOffWhileTheClientKeptSending() {
    cluster.run("commit server=a gpt0=1; wait 30000; isolate a; use on a; wait 1000; purge; heal");
    balancer.erasing = true;
    use("a", 1, 0);
    assertThat(List.of(local(), committed())).containsOnly("none");
  }

  @ParameterizedTest
  @CsvSource({"other client, server=a gpt0=1 gpc0=0", "client, none", "all, none"})
  void anUnreplicatedBanSurvivesOnlyAPurgeOfAnotherClient(String purged, String expected) {
    // An earlier entry of this client has expired.
    cluster.run("commit server=a; wait 61000; delete; wait 2000; stop a; set server=a gpt0=1 on a");
    pass(2000);
    if (purged.equals("all")) {
      balancer.replica.recordClearOrPurgeTime(SCOPE, cluster.nowMs());
    } else {
      cluster.append(new Mutation.Delete(TestEntries.key(purged)), /* purge= */ true);
    }
    cluster.run("wait 1000; start a; wait 1000");
    assertThat(List.of(local(), committed())).containsOnly(expected);
  }

  @Test
  void aBanFromWhileTheDaemonWasDownIsProposedOnlyOnce() {
    cluster.run(
        """
        stop a baseless; set server=a gpt0=1 on a; wait 5000; commit server=a
        start a; wait 100; expect gpt0=1 on a log
        commit gpt0=0; refill a; wait 100; expect gpt0=0 on a log
        """);
  }

  @ParameterizedTest
  @ValueSource(strings = {"stop a", "stop a baseless"})
  void aBanFromWhileTheDaemonWasDownSurvivesRequestsAroundTheCatchUp(String stop) {
    cluster.run(
        "commit server=a; %s; ban on a; isolate a; start a; use on a; heal; use on a; wait 1000"
            .formatted(stop));
    cluster.run("expect gpt0=1 on a log");
  }

  @ParameterizedTest
  @ValueSource(strings = {"stop a", "stop a baseless"})
  void aNewBanSurvivesAlthoughTheOutdatedReplicaStillHasAnEarlierOne(String stop) {
    cluster.run(
        """
        commit server=a gpt0=1; %s; commit gpt0=0; lift on a; isolate a; start a; wait 2000
        ban on a; heal; wait 1000; expect gpt0=1 on a log
        """
            .formatted(stop));
  }

  @Test
  void aRequestBeforeTheCatchUpDoesNotProposeTheOutdatedReplicasBan() {
    cluster.run(
        """
        commit gpt0=1; restart a; stop a baseless; commit gpt0=0; isolate a; start a; wait 2000
        set server=a on a; heal; wait 1000; expect server=a gpt0=0 on a log
        """);
  }
}
