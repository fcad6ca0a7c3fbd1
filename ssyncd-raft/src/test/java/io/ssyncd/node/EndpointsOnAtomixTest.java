package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.AtomixLogTest;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.ProposingEndpoint;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests what an endpoint gets from {@link PeerEndpoints} and {@link ProposalChannel} after
 * restarts.
 */
@Tag("raft")
class EndpointsOnAtomixTest {
  private static final Bytes NOTE = Bytes.utf8("note");
  private static final SessionKey KEY = session("first", 1).key();

  @TempDir Path directory;
  private final SortedMap<String, LogConfig.MemberAddress> addresses = new TreeMap<>();
  private final Map<String, Member> running = new TreeMap<>();

  private final class Member implements ProposingEndpoint, TableListener {
    final String name;
    final ScriptedEndpoint farm = new ScriptedEndpoint(F1);
    final AtomixLog log;
    final SyncNode node;
    final List<String> received = new CopyOnWriteArrayList<>();
    final List<Long> snapshotIndexes = new CopyOnWriteArrayList<>();
    volatile ProposalChannel channel;
    volatile PeerEndpoints peers;

    Member(String name) {
      this.name = name;
      LogConfig config =
          new LogConfig(
                  name,
                  directory.resolve(name).resolve("log"),
                  "test",
                  addresses,
                  Duration.ofMillis(1000),
                  Duration.ofMillis(100),
                  Durability.OS)
              .withPlainText();
      log = new AtomixLog(config, AtomixLogTest.SMALL_WITHOUT_AUTOMATIC_SNAPSHOTS);
      node =
          new SyncNode(
              new NodeConfig(directory.resolve(name), config, List.of(F1)),
              log,
              List.of(new Factory(this)));
    }

    Optional<SyncedReplica> previouslySynced() throws Exception {
      return channel.previouslySynced().get(30, TimeUnit.SECONDS);
    }

    void kill() {
      log.abort();
      stop();
    }

    void stop() {
      running.remove(name).node.close();
    }

    @Override
    public SessionSource source() {
      return farm;
    }

    @Override
    public SessionSink sink() {
      return farm;
    }

    @Override
    public SortedMap<Scope, Integer> clear(Set<Scope> scopes) throws IOException {
      return farm.clear(scopes);
    }

    @Override
    public void setProposalChannel(ProposalChannel given) {
      channel = given;
    }

    @Override
    public void setPeers(PeerEndpoints given) {
      peers = given;
    }

    @Override
    public @Nullable Mutation decide(
        SessionRecord proposal, @Nullable SessionRecord held, TableView state) {
      return null;
    }

    @Override
    public byte[] respond(String member, byte[] request) {
      return request;
    }

    @Override
    public void receive(String member, byte[] message) {
      received.add(member + ByteBuffer.wrap(message).getInt());
    }

    @Override
    public void applied(long index, @Nullable Entry entry, Outcome outcome) {}

    @Override
    public void restored(long index) {
      snapshotIndexes.add(index);
    }

    @Override
    public void close() {}
  }

  private record Factory(Endpoint endpoint) implements EndpointFactory {
    @Override
    public Kind kind() {
      return F1.kind();
    }

    @Override
    public Endpoint open(Feed feed) {
      return endpoint;
    }
  }

  @AfterEach
  void stopAll() {
    List.copyOf(running.values()).forEach(Member::kill);
  }

  private static void awaitThat(Callable<Boolean> condition) {
    await().atMost(LogCluster.TIMEOUT).pollInterval(Duration.ofMillis(20)).until(condition);
  }

  private Member start(String name) throws Exception {
    Member member = new Member(name);
    running.put(name, member);
    member.node.onApplied(member);
    member.node.start();
    awaitThat(() -> member.peers != null);
    return member;
  }

  private void startCluster(String... names) throws Exception {
    LoopbackNetwork network = LoopbackNetwork.findUnused();
    for (String name : names) {
      addresses.put(
          name,
          new LogConfig.MemberAddress(
              network.address(addresses.size() + 1), LoopbackNetwork.PORT, false));
    }
    for (String name : names) {
      start(name);
    }
    awaitThat(
        () ->
            running.values().stream()
                .allMatch(each -> each.channel.isUpgraded() && each.channel.isCaughtUp()));
  }

  private Member leader() {
    return await()
        .atMost(LogCluster.TIMEOUT)
        .until(
            () ->
                running.values().stream()
                    .filter(
                        each ->
                            each.node.status().quorum()
                                && each.node.status().state() == NodeState.INGESTING)
                    .findFirst(),
            Optional::isPresent)
        .orElseThrow();
  }

  private void put(String key) {
    SessionRecord record = session(key, System.currentTimeMillis());
    leader().farm.putRecord(record);
    awaitThat(
        () ->
            running.values().stream()
                .allMatch(each -> each.channel.state().get(record.key()) != null));
  }

  @Test
  void markSurvivesAStopAKillAndTheLeadersSnapshot() throws Exception {
    startCluster("a", "b", "c");
    put("first");
    Member member = running.get(leader().name.equals("c") ? "b" : "c");
    String name = member.name;
    assertThat(member.previouslySynced()).isEmpty();
    member.log.snapshot().get(30, TimeUnit.SECONDS);
    put("second");
    long marked = member.channel.state().appliedIndex();
    member.channel.markSynced(marked, NOTE);
    Path file = directory.resolve(name).resolve("synced-" + F1.kind().word());
    awaitThat(() -> Files.exists(file) && Files.size(file) > 0);
    put("third");
    member.stop();

    member = start(name);
    assertThat(member.previouslySynced().orElseThrow().records().count(F1.kind())).isEqualTo(2);
    member.kill();

    put("fourth");
    long missed = leader().channel.state().appliedIndex();
    for (Member other : running.values()) {
      other.log.erase(missed).get(40, TimeUnit.SECONDS);
    }
    Member behind = start(name);
    awaitThat(() -> behind.channel.isCaughtUp());

    assertThat(behind.snapshotIndexes).anyMatch(index -> index >= missed);
    SyncedReplica base = behind.previouslySynced().orElseThrow();
    assertThat(base.note()).isEqualTo(NOTE);
    assertThat(base.records().appliedIndex()).isEqualTo(marked);
    assertThat(base.records().count(F1.kind())).isEqualTo(2);
    assertThat(base.records().get(KEY)).isNotNull().isEqualTo(behind.channel.state().get(KEY));
    behind.channel.releaseSynced();
    assertThat(behind.previouslySynced()).isEmpty();
    behind.kill();

    Member again = start(name);
    assertThat(again.previouslySynced().orElseThrow().records().digest())
        .isEqualTo(base.records().digest());
    again.kill();
    OwnFiles.deleteRecursively(directory.resolve(name).resolve("log"));
    assertThat(start(name).previouslySynced()).isEmpty();
  }

  @Test
  void ownSnapshotWaitsForTheMarkAndYieldsToAStop() throws Exception {
    startCluster("a", "b", "c");
    put("first");
    Member member = running.get(leader().name.equals("c") ? "b" : "c");
    String name = member.name;
    member.channel.markSynced(member.channel.state().appliedIndex(), NOTE);
    Path file = directory.resolve(name).resolve("synced-" + F1.kind().word());
    awaitThat(() -> Files.exists(file) && Files.size(file) > 0);
    put("second");
    CompletableFuture<Void> held = member.log.snapshot();
    assertThatThrownBy(() -> held.get(2, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);
    member.stop();

    Member next = start(name);
    assertThat(next.previouslySynced().orElseThrow().records().count(F1.kind())).isEqualTo(1);
    awaitThat(() -> next.channel.isCaughtUp());
    CompletableFuture<Void> released = next.log.snapshot();
    awaitThat(
        () -> {
          next.channel.markSynced(next.channel.state().appliedIndex(), NOTE);
          return released.isDone();
        });
    next.stop();

    assertThat(released).isCompleted();
    assertThat(start(name).previouslySynced().orElseThrow().records().count(F1.kind()))
        .isEqualTo(2);
  }

  @Test
  void markSurvivesAnOwnSnapshotThatCouldNotWaitForIt() throws Exception {
    startCluster("a", "b", "c");
    put("first");
    Member member = running.get(leader().name.equals("c") ? "b" : "c");
    member.channel.markSynced(member.channel.state().appliedIndex(), NOTE);
    Path file = directory.resolve(member.name).resolve("synced-" + F1.kind().word());
    awaitThat(() -> Files.exists(file) && Files.size(file) > 0);
    put("second");
    member.log.snapshot().get(40, TimeUnit.SECONDS);
    member.kill();

    SyncedReplica base = start(member.name).previouslySynced().orElseThrow();

    assertThat(base.records().count(F1.kind())).isEqualTo(1);
    assertThat(base.note()).isEqualTo(NOTE);
  }

  @Test
  void daemonsThatStartWithoutAQuorumCooperate() throws Exception {
    startCluster("a", "b", "c", "d");
    put("first");
    running.get("d").kill();
    leader().node.execute(new Entry.Operation.Clear(F1.kind(), null)).get(30, TimeUnit.SECONDS);
    put("second");
    Member former = running.get("a");
    long cleared = former.channel.state().lastDeletionIndex();
    assertThat(cleared).isPositive();
    assertThat(former.channel.state().get(KEY)).isNull();
    awaitThat(() -> Files.readString(directory.resolve("a/confirmed")).equals(cleared + "\n"));
    List<SessionRecord> marked = former.channel.state().records(KEY.scope());
    former.channel.markSynced(former.channel.state().appliedIndex(), NOTE);
    // The snapshot then covers the whole log, so the next start applies no entry.
    former.log.snapshot().get(40, TimeUnit.SECONDS);
    Path file = directory.resolve("a/synced-" + F1.kind().word());
    awaitThat(() -> Files.exists(file) && Files.size(file) > 0);
    stopAll();
    Files.writeString(directory.resolve("b/confirmed"), "0\n");

    Member a = start("a");
    Member b = start("b");

    assertThat(a.previouslySynced().orElseThrow().records().records(KEY.scope()))
        .isEqualTo(marked)
        .hasSize(1);
    awaitThat(() -> a.channel.loadLastKnownState() && b.channel.loadLastKnownState());
    assertThat(a.channel.hasWholeReplica()).isTrue();
    assertThat(a.channel.isUpgraded()).isTrue();
    assertThat(a.channel.basis()).isEqualTo(cleared);
    assertThat(a.channel.isBeingErased(KEY)).isFalse();
    assertThat(b.channel.basis()).isLessThan(cleared);
    assertThat(b.channel.isBeingErased(KEY)).isTrue();
    assertThat(a.channel.isOvertaken(KEY, b.channel.basis())).isTrue();
    assertThat(b.channel.isOvertaken(KEY, a.channel.basis())).isFalse();

    awaitThat(() -> a.peers.reachableBalancers().contains("b"));
    assertThat(a.peers.reachableBalancers()).containsExactly("b");
    assertThat(a.peers.request("b", new byte[] {7}).get(30, TimeUnit.SECONDS)).containsExactly(7);
    for (int i = 0; i < 200; i++) {
      // Large messages take another path to the socket.
      byte[] message = ByteBuffer.allocate(i % 10 == 0 ? 20_000 : 100).putInt(i).array();
      a.peers.send("b", message);
      a.peers.send("c", message);
    }
    awaitThat(() -> b.received.size() == 200);
    assertThat(b.received).isEqualTo(IntStream.range(0, 200).mapToObj(i -> "a" + i).toList());
    assertThatIllegalArgumentException()
        .isThrownBy(() -> a.peers.send("b", new byte[PeerEndpoints.MAX_REQUEST_BYTES + 1]));
    assertThat(a.node.status().quorum()).isFalse();

    start("c");
    start("d");
    SessionKey other = session("other", 1).key();
    awaitThat(() -> !a.channel.state().isOvertaken(KEY, 0));
    assertThat(a.channel.isOvertaken(other, cleared - 1)).as("a forgotten clear").isTrue();
    assertThat(a.channel.isOvertaken(other, cleared)).isFalse();
  }
}
