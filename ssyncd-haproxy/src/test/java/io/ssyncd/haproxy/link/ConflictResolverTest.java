package io.ssyncd.haproxy.link;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static io.ssyncd.haproxy.peers.TestEntries.SCOPE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.peer.SyncedReplica;
import java.util.Optional;
import io.ssyncd.haproxy.active.ConflictResolver;
import io.ssyncd.haproxy.active.StickChange;
import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.DataType;
import io.ssyncd.haproxy.peers.PeerEncoder;
import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.TestEntries;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.table.TableView;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Plays one balancer's updates and writes in a fixed order, on a virtual clock. */
class ConflictResolverTest implements HaproxyLink.Listener, ProposalChannel {
  private static final TableLayout LAYOUT =
      TestEntries.layout(DataType.SERVER_ID, DataType.GPT0, DataType.GPC0, DataType.SERVER_KEY);

  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private final long startMs = System.currentTimeMillis() - 50_000;
  private final AtomicLong elapsedMs = new AtomicLong();
  private final Set<String> downServers = new HashSet<>();
  private volatile boolean quorum = true;
  private volatile boolean erasing;
  private volatile boolean caughtUp = true;
  private HaproxyLink link;
  private LocalTables tables;
  private long barrier;

  @BeforeEach
  void connect() {
    MapGlobs none = new MapGlobs(List.of());
    link =
        new HaproxyLink(
            MemberRuntime.system(),
            new HaproxyConfig(
                UnixDomainSocketAddress.of("/nonexistent"),
                "haproxy",
                AdminAddress.of(UnixDomainSocketAddress.of("/nonexistent")),
                new MapGlobs(List.of("*")),
                none,
                true,
                none,
                /* ignoreHealth= */ new MapGlobs(List.of()),
                Duration.ofMillis(10),
                10,
                1_000_000,
                new HostClock(() -> startMs + elapsedMs.get(), () -> elapsedMs.get() * 1_000_000),
                Connector.system()));
    link.open(this);
    link.proposer().setChannel(this);
    tables = new LocalTables(link, null);
    tables.define(new TableDefinition(1, SCOPE, LAYOUT));
    tables.onFullWriteCompleted();
    tables.onTick();
  }

  @AfterEach
  void disconnect() {
    link.close();
  }

  private StickEntry entry(String server, long tag, long counter) {
    return TestEntries.entry(LAYOUT, startMs + elapsedMs.get(), server, 0, tag, counter);
  }

  private void commitElsewhere(StickEntry entry) {
    cluster.offer(new Mutation.Put(StickEntryCodec.encode(entry)));
  }

  /** Commits another balancer's entry, and writes it without confirming the write. */
  private void write(StickEntry entry) {
    commitElsewhere(entry);
    tables.conflicts.onWrite(entry.key(), tables.get(entry.key()), entry, ++barrier);
    tables.put(tables.mirror(SCOPE), new LocalEntry(entry, LocalEntry.Origin.SENT));
  }

  private void pass(long ms) {
    tables.conflicts.writeCorrections(new PeerEncoder(), ++barrier, false);
    tables.conflicts.onBarrierPassed(barrier);
    elapsedMs.addAndGet(ms);
    tables.onTick();
  }

  private void use(String server, long tag, long counter) {
    tables.onLiveEntry(entry(server, tag, counter), false);
  }

  private String committed() {
    await()
        .pollInterval(Duration.ofMillis(2))
        .until(() -> link.proposer().queueStatus().depth() == 0);
    StickEntry entry = StickEntryCodec.decode(cluster.table().get(KEY), null);
    return entry == null ? "none" : entry.describeData();
  }

  private String local() {
    return tables.get(KEY) == null ? "none" : tables.get(KEY).entry().describeData();
  }

  @ParameterizedTest
  @CsvSource({"a, a, 0, 1", "a, misnamed, 0, 1", "a, a, 1, 0", "'', '', 0, 1", "'', '', 1, 0"})
  void aLateTransferNeitherMovesAClientNorUndoesANewerChange(
      String server, String transferredServer, long oldTag, long newTag) {
    int id = server.isEmpty() ? 0 : 1;
    write(entry(server, oldTag, 7).withServerId(id));
    StickEntry transferred = entry(transferredServer, oldTag, 7).withServerId(id);
    tables.onClosed();
    tables = new LocalTables(link, tables);
    tables.define(new TableDefinition(1, SCOPE, LAYOUT));
    tables.onTransferStalled();
    tables.onFullWriteCompleted();
    StickEntry newer = entry(server, newTag, 7).withServerId(id);
    write(newer);
    pass(ConflictResolver.SETTLE_MS);

    tables.onReadEntry(transferred);

    StickEntry wanted = tables.conflicts.resolve(tables.get(KEY));
    assertThat(List.of(wanted.describeData(), committed())).containsOnly(newer.describeData());
  }

  @Test
  void aSlowResponseNeitherMovesANewClientNorReturnsItToTheLoser() {
    write(entry("a", 0, 0));
    pass(500);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
    pass(ConflictResolver.SETTLE_MS);
    use("b", 0, 0);
    assertThat(committed()).startsWith("server=b");
    pass(ConflictResolver.NO_RETURN_MS - 1);
    use("a", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
    pass(1);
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
    tables = new LocalTables(link, null);
    tables.define(new TableDefinition(1, SCOPE, LAYOUT));
  }

  private void writeAll(List<StickEntry> entries) {
    tables.onFullWriteStarted();
    entries.forEach(this::write);
    tables.onFullWriteCompleted();
    tables.onWriterClosed();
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
      tables.onReadEntry(entryOf("new" + client));
    }
    writeAll(replicated);
    pass(ConflictResolver.SETTLE_MS - 1);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
    pass(1);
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
    pass(ConflictResolver.SETTLE_MS - 1);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aResponseFromBeforeTheRefillMovesNoClient(boolean overtakenByAnotherRequest) {
    restartAndRefill("a");
    pass(ConflictResolver.SETTLE_MS - 1);
    if (overtakenByAnotherRequest) {
      use("a", 1, 1);
    }
    use("b", 1, 1);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=1 gpc0=1");
    pass(1);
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
    tables.remove(KEY);
    pass(100);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
  }

  @Test
  void aClientLeavesADeadServerRightAfterTheRefill() {
    restartAndRefill("a");
    pass(100);
    use("b", 1, 0);
    downServers.add("a");
    pass(1500);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=1 gpc0=0");
  }

  @Test
  void aClientMovesRightAfterAReloadThatMissedAnotherClient() {
    StickEntry assigned = entry("a", 0, 0);
    commitElsewhere(assigned);
    replaceProcess();
    tables.onReadEntry(assigned);
    writeAll(List.of(entryOf("missed"), entryOf("also missed")));
    pass(100);
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
  }

  private StickEntry entryOf(String client) {
    return new StickEntry(TestEntries.key(client), LAYOUT, startMs, Bytes.utf8("a"), new long[3]);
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
    downServers.add("a");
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
    for (int i = 0; i < ConflictResolver.MAX_HISTORIES; i++) {
      OpaqueKey key = TestEntries.key("flood" + i);
      tables.conflicts.onWrite(
          key, null, new StickEntry(key, LAYOUT, startMs, Bytes.utf8("a"), new long[3]), 1);
    }
    write(entry("a", 1, 0));
    use("a", 0, 0);
    assertThat(committed()).isEqualTo("server=a gpt0=1 gpc0=0");
  }

  @Test
  void anEvictionMovesNoClient() {
    write(entry("a", 0, 0));
    pass(2000);
    tables.evictions.setSizeLimits(Map.of(SCOPE, 1));
    use("b", 0, 0);
    assertThat(List.of(local(), committed())).containsOnly("server=a gpt0=0 gpc0=0");
  }

  @Test
  void aPurgeHoldsOnABalancerThatWasCutOffWhileTheClientKeptSending() {
    write(entry("a", 1, 0));
    pass(30_000);
    quorum = false;
    use("a", 1, 0);
    pass(1000);
    erasing = true;
    cluster.offer(new Mutation.Delete(KEY));
    link.proposer().discard(KEY::equals);
    quorum = true;
    use("a", 1, 0);
    assertThat(List.of(local(), committed())).containsOnly("none");
  }

  @ParameterizedTest
  @CsvSource({"other client, server=a gpt0=1 gpc0=0", "this client, none", "clear, none"})
  void anUnreplicatedBanSurvivesOnlyAPurgeOfAnotherClient(String command, String expected) {
    // An earlier entry of this client has expired.
    cluster.offer(new Mutation.Delete(KEY));
    LocalEntry banned = new LocalEntry(entry("a", 1, 0), LocalEntry.Origin.UNREPORTED);
    pass(2000);
    long commandMs = startMs + 1000;
    if (command.equals("clear")) {
      cluster.recordClearOrPurgeTime(SCOPE, commandMs);
    } else {
      OpaqueKey key = command.equals("this client") ? KEY : new OpaqueKey(SCOPE, Bytes.utf8("x"));
      Entry purge = new Entry.Purge(List.of(new Mutation.Delete(key)), false, commandMs);
      cluster.table().apply(cluster.table().appliedIndex() + 1, EntryCodec.encode(purge));
    }

    StickEntry wanted = tables.conflicts.resolve(banned);

    assertThat(List.of(wanted == null ? "none" : wanted.describeData(), committed()))
        .containsOnly(expected);
  }

  @Test
  void aClientThatWasOncePurgedCanMoveAfterAReloadThatLostTheTimes() {
    cluster.recordClearOrPurgeTime(SCOPE, System.currentTimeMillis());
    cluster.offer(new Mutation.Delete(KEY));
    pass(70_000);
    StickEntry recreated = entry("a", 0, 0);
    commitElsewhere(recreated);
    tables.put(
        tables.mirror(SCOPE),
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
    tables.onLiveEntry(
        new StickEntry(KEY, LAYOUT, moved.usedMs(), PeerProtocol.UNKNOWN_SERVER, moved.values)
            .withServerId(2),
        false);
    assertThat(tables.conflicts.writeCorrections(new PeerEncoder(), ++barrier, false)).isFalse();
    tables.onReadEntry(moved);
    assertThat(List.of(local(), committed())).containsOnly("server=b gpt0=0 gpc0=0");
  }

  @Test
  void aBanFromWhileTheDaemonWasDownIsProposedOnlyOnce() {
    StickEntry banned = entry("a", 1, 0);
    pass(5000);
    commitElsewhere(entry("a", 0, 0));
    tables.onReadEntry(banned);
    assertThat(committed()).isEqualTo("server=a gpt0=1 gpc0=0");
    commitElsewhere(entry("a", 0, 0));
    assertThat(tables.conflicts.resolve(tables.get(KEY)).describeData()).contains("gpt0=0");
    assertThat(committed()).isEqualTo("server=a gpt0=0 gpc0=0");
  }

  @Test
  void aBanFromWhileTheDaemonWasDownSurvivesRequestsAroundTheCatchUp() {
    commitElsewhere(entry("a", 0, 0));
    caughtUp = false;
    tables.onReadEntry(entry("a", 1, 0));
    use("a", 1, 0);

    caughtUp = true;
    use("a", 1, 0);

    assertThat(tables.conflicts.resolve(tables.get(KEY)).describeData()).contains("gpt0=1");
    assertThat(committed()).contains("gpt0=1");
  }

  @Test
  void aNewBanSurvivesAlthoughTheOutdatedReplicaStillHasAnEarlierOne() {
    commitElsewhere(entry("a", 1, 0));
    StickEntry lifted = entry("a", 0, 0);
    caughtUp = false;
    pass(2000);
    use("a", 1, 0);

    commitElsewhere(lifted);
    caughtUp = true;

    assertThat(tables.conflicts.resolve(tables.get(KEY)).describeData()).contains("gpt0=1");
    assertThat(committed()).contains("gpt0=1");
  }

  @Test
  void aReloadDoesNotRestoreABanThatAnotherBalancerLiftedMeanwhile() {
    StickEntry banned = entry("a", 1, 0).withServerId(1);
    write(banned);
    pass(2000);
    tables.onClosed();
    commitElsewhere(entry("a", 0, 0));
    tables = new LocalTables(link, tables);
    tables.define(new TableDefinition(1, SCOPE, LAYOUT));

    tables.onReadEntry(banned);

    assertThat(tables.conflicts.resolve(tables.get(KEY)).describeData()).contains("gpt0=0");
    assertThat(committed()).contains("gpt0=0");
  }

  @Test
  void aRequestBeforeTheCatchUpDoesNotProposeTheOutdatedReplicasBan() {
    commitElsewhere(entry("", 1, 0));
    caughtUp = false;
    quorum = false;
    pass(2000);
    use("a", 0, 0);

    assertThat(link.proposer().queueStatus().depth()).isZero();

    commitElsewhere(entry("", 0, 0));
    caughtUp = true;
    quorum = true;

    assertThat(tables.conflicts.resolve(tables.get(KEY))).isNotNull();
    assertThat(committed()).isEqualTo("server=a gpt0=0 gpc0=0");
  }

  @Test
  void changesWithoutAQuorumAreKeptLocallyAndCommittedInOrder() {
    write(entry("a", 0, 0));
    pass(2000);
    quorum = false;
    use("a", 1, 0);
    await().until(() -> link.proposer().lag().toMillis() > 20);
    use("b", 1, 0);
    assertThat(tables.conflicts.resolve(tables.get(KEY)).describeData())
        .isEqualTo("server=b gpt0=1 gpc0=0");
    use("b", 0, 0);
    quorum = true;
    assertThat(committed()).isEqualTo("server=b gpt0=0 gpc0=0");
  }

  @Override
  public void onIdle(LocalTables idle) {}

  @Override
  public void onOutdated(OpaqueKey key) {}

  @Override
  public boolean hasDownServer(StickEntry entry) {
    return downServers.contains(entry.server().latin1());
  }

  @Override
  public int serverId(StickEntry entry) {
    return 0;
  }

  @Override
  public TableView state() {
    return cluster.table();
  }

  @Override
  public boolean isCaughtUp() {
    return caughtUp;
  }

  @Override
  public boolean loadLastKnownState() {
    return true;
  }

  @Override
  public String member() {
    return "lb1";
  }

  @Override
  public Set<String> balancers() {
    return Set.of(member());
  }

  @Override
  public boolean isLeader() {
    return false;
  }

  @Override
  public long basis() {
    return 0;
  }

  @Override
  public boolean hasWholeReplica() {
    return true;
  }

  @Override
  public boolean isUpgraded() {
    return true;
  }

  @Override
  public boolean writesAtOnce() {
    return true;
  }

  @Override
  public boolean isOvertaken(SessionKey key, long basis) {
    return false;
  }

  @Override
  public void markSynced(long index, Bytes note) {}

@Override
public CompletableFuture<Optional<SyncedReplica>> previouslySynced() {
return CompletableFuture.completedFuture(Optional.empty());
}

@Override
public void releaseSynced() {}

@Override
public boolean isBeingErased(SessionKey key) {
    return erasing;
  }

  @Override
  public CompletableFuture<Boolean> propose(long basis, List<SessionRecord> proposals) {
    boolean committing = quorum;
    for (SessionRecord proposal : committing ? proposals : List.<SessionRecord>of()) {
      Mutation decision =
          StickChange.decide(
              (OpaqueRecord) proposal, (OpaqueRecord) state().get(proposal.key()), LAYOUT);
      if (decision != null) {
        cluster.offer(decision);
      }
    }
    return CompletableFuture.completedFuture(committing);
  }
}
