package io.ssyncd.haproxy.link;

import static io.ssyncd.haproxy.peers.TestEntries.KEY;
import static io.ssyncd.haproxy.peers.TestEntries.SCOPE;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.reconcile.Action;
import io.ssyncd.haproxy.reconcile.Mode;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.table.TableView;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.lang.reflect.Proxy;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * One member of a {@link ScriptedCluster}: the daemon's classes that do no I/O. Its mirror stands
 * in for HAProxy, which thus receives every write at once.
 */
public final class ScriptedBalancer
    implements ProposalChannel, PeerEndpoints, HaproxyLink.Listener {
  private final ScriptedCluster cluster;
  private final String name;
  final InMemoryReplicatedState replica = new InMemoryReplicatedState();
  private HaproxyLink link;
  private SyncedReplica mark;

  /** The mark that the daemon itself has saved. Only one without a quorum does so here. */
  private SyncedReplica savedMark;

  private Instant processStart = Instant.EPOCH;
  private int applied;
  private long basis;
  private boolean caughtUp;
  private boolean startsEmpty;

  /** HAProxy's entry while the daemon is stopped. */
  private StickEntry unobserved;

  /** The last record that HAProxy has received, with the versions that its mirror lacks. */
  StickEntry synced;

  LocalTables tables;
  boolean running;
  boolean reachesLog = true;
  private boolean reachesPeers = true;
  boolean writes = true;
  boolean erasing;
  int proposals;
  long clockErrorMs;

  /** When the host booted, or null if that was long ago. */
  Long bootMs;

  /** Whether a reload since that boot has transferred a part of the entries. */
  boolean transferStarted;

  ScriptedBalancer(ScriptedCluster cluster, String name) {
    this.cluster = cluster;
    this.name = name;
  }

  public MemberState daemon() {
    return link.member;
  }

  void startDaemon() {
    MapGlobs none = new MapGlobs(List.of());
    UnixDomainSocketAddress unused = UnixDomainSocketAddress.of("/nonexistent");
    link =
        new HaproxyLink(
            cluster.time.runtime,
            new HaproxyConfig(
                unused,
                name,
                AdminAddress.of(unused),
                new MapGlobs(List.of("*")),
                none,
                cluster.mode == Mode.ACTIVE_ACTIVE,
                none,
                none,
                Duration.ofMillis(100),
                10,
                1_000_000,
                HostClock.steady(() -> cluster.time.nowMs() + clockErrorMs),
                Connector.system()));
    link.member.proposer.setChannel(this);
    link.member.proposer.direct().setPeers(this);
    link.member.peers = this;
    if (bootMs != null) {
      link.member.start.onUnknownProcess(
          /* filled= */ false,
          new AdminSocket.PeersSection("ssyncd", transferStarted, /* transferComplete= */ false, 1),
          Duration.ofMillis(cluster.nowMs() - bootMs));
    }
    link.open(this);
    running = true;
    tables = null;
    connect();
    if (startsEmpty) {
      startsEmpty = false;
      tables.onStartedEmpty();
    }
    if (cluster.reachesLog(this)) {
      applyLog();
    }
    caughtUp = cluster.reachesLog(this);
    if (unobserved != null) {
      read(unobserved);
    }
    tables.ancestry.decide(/* transferComplete= */ true);
    tables.ancestry.recallRestoredSessions();
    writeAll();
  }

  void stopDaemon(boolean keepsBase) {
    unobserved = entry();
    mark = !keepsBase ? null : caughtUp ? markOfReplica(MarkNote.of(tables).encode()) : savedMark;
    savedMark = mark;
    running = false;
    link.close();
  }

  private SyncedReplica markOfReplica(Bytes note) {
    InMemoryReplicatedState copy = new InMemoryReplicatedState();
    cluster.log.subList(0, applied).forEach(entry -> entry.applyTo(copy));
    return new SyncedReplica(copy.table(), note);
  }

  /** Loses the base and HAProxy's entry. The daemon stays stopped. */
  void losePower() {
    stopDaemon(/* keepsBase= */ false);
    unobserved = null;
    processStart = processStart.plusSeconds(1);
    bootMs = cluster.nowMs();
  }

  /** Restarts the daemon together with HAProxy. */
  void reboot() {
    reboot(null);
  }

  /** Like {@link #reboot()}, but HAProxy creates an entry before the daemon connects. */
  void reboot(StickEntry created) {
    stopDaemon(/* keepsBase= */ true);
    unobserved = created;
    processStart = processStart.plusSeconds(1);
    startsEmpty = true;
    startDaemon();
  }

  /** Connects to a new HAProxy process, which is neither read nor written yet. */
  void replaceProcess() {
    tables.onClosed();
    processStart = processStart.plusSeconds(1);
    connect();
  }

  void connect() {
    tables = new LocalTables(link, tables);
    tables.process.started = processStart;
    tables.define(new TableDefinition(1, SCOPE, cluster.layout));
    tables.evictions.setSizeLimits(Map.of(SCOPE, 1_000_000));
  }

  /** Returns HAProxy's entry for the client of the scripts, or null. */
  StickEntry entry() {
    StickEntry entry = running ? entry(KEY) : unobserved;
    return entry == null || entry.isExpiredAt(cluster.time.nowMs()) ? null : entry;
  }

  public StickEntry entry(OpaqueKey key) {
    LocalEntry local = tables.get(key);
    return local == null ? null : local.entry();
  }

  /** Reports a use. HAProxy knows nothing of versions. */
  public void use(StickEntry entry) {
    if (running) {
      tables.observer.onUpdate(withoutVersions(entry), /* mayBeReplay= */ false);
    } else {
      unobserved = entry;
    }
  }

  /** Reports an entry as part of a full read. */
  void read(StickEntry entry) {
    tables.observer.onReadEntry(
        withoutVersions(
            entry.layout().expireMs() == 0 ? entry.withUsedMs(StickEntry.UNKNOWN_TIME) : entry));
  }

  static StickEntry withoutVersions(StickEntry entry) {
    return entry.withValues(entry.values, new long[0]);
  }

  void writeAll() {
    Set<OpaqueKey> keys = new LinkedHashSet<>();
    state().records(SCOPE).forEach(record -> keys.add((OpaqueKey) record.key()));
    keys.addAll(link.member.proposer.pendingKeys());
    tables.mirror(SCOPE).keys().forEachRemaining(keys::add);
    write(new ArrayList<>(keys));
  }

  /** Runs a full write that visits the keys in the given order. */
  void write(List<OpaqueKey> keys) {
    tables.onFullWriteStarted();
    for (OpaqueKey key : keys) {
      LocalEntry local = tables.get(key);
      Action action = tables.reconciler.reconcile(key, local, null, /* propose= */ true);
      if (action.effect() == Action.Effect.WRITE) {
        tables.out.put(
            tables.reconciler.withLocalServerId(action.wanted(), local),
            local,
            EntryReconciler.originOfWrite(action, local));
      } else if (action.effect() == Action.Effect.ERASE && local != null) {
        tables.out.erase(local.entry());
      }
      tables.out.encoder.pending().clear();
    }
    tables.onFullWriteCompleted();
    tables.onWriterClosed();
  }

  void applyLog() {
    for (; applied < cluster.log.size(); applied++) {
      ScriptedCluster.LogEntry entry = cluster.log.get(applied);
      entry.applyTo(replica);
      if (entry.purge()) {
        SessionKey key = entry.key();
        link.member.discard(key::equals);
        StickEntry local = entry((OpaqueKey) key);
        if (local != null) {
          tables.out.erase(local);
        }
        basis = state().lastDeletionIndex();
      } else {
        link.member.writeAtOnce(List.of(entry.mutation()), mutation -> false);
      }
    }
  }

  /** Does the work of the connection's thread. */
  void step() {
    if (cluster.reachesLog(this)) {
      applyLog();
      if (!caughtUp) {
        caughtUp = true;
        writeAll();
      }
    }
    do {
      tables.out.deferred.onLookedUp(tables.out.deferred.nextLookup(), Set.of());
      tables.out.encoder.pending().clear();
    } while (writes && tables.isWritten() && tables.reconciler.writeDueKeys(1000));
    synced = writes ? link.member.proposer.recordOf(KEY, cluster.layout) : synced;
    link.member.proposer.direct().flush();
    if (link.member.erasures.hasWork()) {
      link.member.erasures.finish(List.of(), link.member.erasures.start().keySet());
    }
    long barrier = tables.out.sendBarrier();
    while (!tables.out.hasPassed(barrier)) {
      tables.out.onBarrierConfirmed();
    }
    tables.out.encoder.pending().clear();
  }

  void pollLosses() {
    try {
      link.pollLosses();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public TableView state() {
    return clockErrorMs == 0 || caughtUp
        ? replica.table()
        : (TableView)
            Proxy.newProxyInstance(
                TableView.class.getClassLoader(),
                new Class<?>[] {TableView.class},
                (proxy, method, arguments) ->
                    method.getName().equals("hasGuessedTimes")
                        ? true
                        : method.invoke(replica.table(), arguments));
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
  public boolean hasWholeReplica() {
    return true;
  }

  @Override
  public boolean isUpgraded() {
    return cluster.upgraded;
  }

  @Override
  public boolean writesAtOnce() {
    return true;
  }

  @Override
  public boolean isLeader() {
    return false;
  }

  @Override
  public String leader() {
    return null;
  }

  @Override
  public String member() {
    return name;
  }

  @Override
  public Set<String> balancers() {
    return cluster.balancers.keySet();
  }

  @Override
  public long basis() {
    return basis;
  }

  @Override
  public boolean isBeingErased(SessionKey key) {
    return erasing;
  }

  @Override
  public boolean isOvertaken(SessionKey key, long otherBasis) {
    return state().isOvertaken(key, otherBasis);
  }

  @Override
  public CompletableFuture<Boolean> propose(long proposalBasis, List<SessionRecord> records) {
    if (!cluster.reachesLog(this)) {
      return CompletableFuture.completedFuture(false);
    }
    proposals += records.size();
    records.forEach(record -> cluster.decide(record, proposalBasis));
    applyLog();
    return CompletableFuture.completedFuture(true);
  }

  @Override
  public void markSynced(long index, Bytes note) {
    savedMark = markOfReplica(note);
  }

  @Override
  public CompletableFuture<Optional<SyncedReplica>> previouslySynced() {
    return CompletableFuture.completedFuture(Optional.ofNullable(mark));
  }

  @Override
  public void releaseSynced() {
    mark = null;
  }

  @Override
  public Set<String> otherBalancers() {
    Set<String> others = new TreeSet<>(balancers());
    others.remove(name);
    return others;
  }

  @Override
  public Set<String> reachableBalancers() {
    Set<String> others = otherBalancers();
    others.removeIf(other -> !reachesPeers || !cluster.balancer(other).isReachable());
    return others;
  }

  void setLinks(boolean log, boolean peers) {
    reachesLog = log;
    reachesPeers = peers;
  }

  boolean isReachable() {
    return running && reachesPeers;
  }

  @Override
  public CompletableFuture<byte[]> request(String other, byte[] request) {
    HaproxyLink to = cluster.balancer(other).link;
    return CompletableFuture.completedFuture(
        request[0] == LossPoll.REQUEST_TYPE
            ? to.voteOnLosses(request)
            : to.member.receiver.respond(name, request));
  }

  @Override
  public void send(String other, byte[] message) {
    cluster.send(new ScriptedCluster.Message(name, other, message.clone()));
  }

  @Override
  public boolean hasDownServer(StickEntry entry) {
    return cluster.downServers.contains(entry.server().latin1());
  }

  @Override
  public Bytes serverName(Scope table, int serverId) {
    return Bytes.EMPTY;
  }

  @Override
  public int serverId(StickEntry entry) {
    return 0;
  }

  @Override
  public long writtenIndex(LocalTables written) {
    return -1;
  }

  @Override
  public void onIdle(LocalTables idle) {}
}
