package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.concurrent.DeadlineTimer;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends this balancer's counters directly to the others, and stores theirs. It needs no quorum.
 * Each destination has one request in flight, so a slow one receives fewer, larger requests.
 * Thread-safe; the state is guarded by the {@link CounterStore}'s monitor.
 *
 * <pre>
 * request:  1 | incarnation i64 | sequence i64 | entries, as in {@link CounterCodec}
 * response: incarnation i64, or empty if the receiver sums no table
 * </pre>
 *
 * <p>An incarnation identifies one run of a member. A new one gets all keys. An entry with only
 * zeros removes the key. {@link CounterPeer#COMPLETE} in the sequence number removes the keys that
 * only earlier incarnations have sent. After the sequence number 0, the request and the response
 * continue as in {@link ShareCopies}.
 */
public final class CounterExchange {
  /** The first byte of a request. */
  public static final byte REQUEST_TYPE = 1;

  private static final long SWEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Further summed tables would not fit into a request. */
  public static final int MAX_TABLES = 256;

  private static final Logger log = LoggerFactory.getLogger(CounterExchange.class);

  /**
   * What this member knows about another balancer.
   *
   * @param isSilent whether it has missed several heartbeats, although it is reachable
   * @param tables the layouts of its summed tables, by name
   * @param isSettled whether it has run long enough to have announced its tables
   */
  public record PeerView(boolean isSilent, Map<String, TableLayout> tables, boolean isSettled) {}

  private final MemberRuntime runtime;
  public final AtomicLong bytesSent = new AtomicLong();
  private final HaproxyConfig config;
  private final CounterStore store;
  private final Runnable onSumsChanged;
  private final DeadlineTimer timer;
  private final long incarnation;
  private final Map<String, CounterPeer> peers = new HashMap<>();
  private final CounterCodec codec = new CounterCodec();

  // Both need the store's monitor.
  final ShareCopies copies;
  final ShareRecovery recovery;

  private volatile @Nullable PeerEndpoints cluster;
  private Set<String> reachable = Set.of();
  private long nextSweepNanos;
  private long nextSendNanos;

  public CounterExchange(
      MemberRuntime runtime,
      HaproxyConfig config,
      CounterStore store,
      NodeLoop thread,
      Runnable onSumsChanged) {
    this.runtime = runtime;
    this.incarnation = runtime.random().nextLong() | 1;
    this.nextSweepNanos = runtime.nanoTime();
    this.nextSendNanos = nextSweepNanos;
    this.config = config;
    this.store = store;
    this.onSumsChanged = onSumsChanged;
    this.timer = thread.newTimer(this::run);
    this.copies = new ShareCopies(config, store, codec);
    this.recovery =
        new ShareRecovery(runtime, config, store, copies, () -> timer.runWithin(Duration.ZERO));
  }

  /** Supplies this member's name and purges. No copy of a share is fetched or served before. */
  public void setProposalChannel(ProposalChannel channel) {
    setMember(channel.member(), ShareCopies.Purges.of(channel));
  }

  void setMember(String name, ShareCopies.Purges purges) {
    synchronized (store) {
      recovery.setMember(name);
      copies.setPurges(purges);
    }
  }

  public void setPeers(PeerEndpoints endpoints) {
    if (config.sumsAnyTable()) {
      cluster = endpoints;
      timer.runWithin(Duration.ZERO);
    }
  }

  /** Queues a changed key of this balancer's share. Needs the store's monitor. */
  void onOwnChange(OpaqueKey key, boolean repeatedUse) {
    for (CounterPeer peer : peers.values()) {
      peer.unsent.add(key, repeatedUse);
    }
    timer.runBy(nextSendNanos);
  }

  /** Like {@link #onOwnChange}, for a removed key. */
  void onOwnRemoval(OpaqueKey key) {
    peers.values().forEach(peer -> peer.unsent.addRemoved(key));
    timer.runBy(nextSendNanos);
  }

  /**
   * Declares that a key which this balancer's shares lack was cleared, and not lost in a reboot.
   * The other balancers then drop what they still have from the daemon's earlier runs.
   */
  void onOwnSharesComplete() {
    synchronized (store) {
      recovery.onOwnSharesComplete();
    }
  }

  /** Removes a key from all shares, and returns whether any had it. */
  public boolean reset(OpaqueKey key) {
    synchronized (store) {
      if (!store.removeEverywhere(key)) {
        return false;
      }
      // A request that is in flight may still carry the old count to the other balancers.
      onOwnRemoval(key);
      return true;
    }
  }

  private void run() {
    PeerEndpoints endpoints = cluster;
    try {
      if (endpoints != null) {
        sweepAndSend(endpoints);
      }
    } catch (RuntimeException e) {
      log.error("Summed counters could not be sent because of an internal error.", e);
      timer.runBy(runtime.nanoTime() + CounterPeer.HEARTBEAT_NANOS);
    }
  }

  private void sweepAndSend(PeerEndpoints endpoints) {
    long now = runtime.nanoTime();
    if (now - nextSweepNanos >= 0) {
      nextSweepNanos = now + SWEEP_NANOS;
      updateMembers(endpoints.reachableBalancers(), endpoints.otherBalancers(), now);
      store.sweep();
    }
    timer.runBy(store.size() > 0 ? nextSweepNanos : now + CounterPeer.HEARTBEAT_NANOS / 2);
    for (String member : reachable) {
      fetchIfDue(endpoints, member);
      List<OpaqueKey> keys = new ArrayList<>();
      byte[] request = beginRequestIfDue(member, keys, now);
      if (request.length > 0) {
        send(
            endpoints,
            member,
            request,
            (response, error) -> onResponse(member, keys, response, error));
      }
    }
    boolean sumsChanged;
    synchronized (store) {
      sumsChanged = !store.changedSums.isEmpty();
    }
    if (sumsChanged) {
      onSumsChanged.run();
    }
  }

  private void send(
      PeerEndpoints endpoints,
      String member,
      byte[] request,
      BiConsumer<byte @Nullable [], @Nullable Throwable> onDone) {
    bytesSent.addAndGet(request.length);
    var unused =
        CompletableFuture.completedFuture(request)
            .thenCompose(bytes -> endpoints.request(member, bytes))
            .whenComplete(onDone);
  }

  private void updateMembers(Set<String> nowReachable, Set<String> balancers, long nowNanos) {
    synchronized (store) {
      for (String member : nowReachable) {
        if (!reachable.contains(member)) {
          peer(member).receivedNanos = nowNanos;
        }
      }
      reachable = nowReachable;
      recovery.retainSources(nowReachable);
      Set<String> departed = copies.sweep(balancers);
      store.setDeparted(departed);
      departed.forEach(member -> peer(member).unsent.replaceWithPass());
    }
  }

  private CounterPeer peer(String member) {
    return peers.computeIfAbsent(
        member,
        absent ->
            new CounterPeer(
                new KeyQueue(
                    () -> store.shares(CounterStore.SELF::equals), config.maxMirroredEntries()),
                runtime.nanoTime()));
  }

  private void onIncarnation(String member, long current) {
    if (peer(member).onIncarnation(current, runtime.nanoTime())) {
      copies.onRestart(member);
      recovery.onRestart(member);
      timer.runWithin(Duration.ZERO);
    }
  }

  private byte[] header(long sequence) {
    return ByteBuffer.allocate(1 + 2 * Long.BYTES)
        .put(REQUEST_TYPE)
        .putLong(incarnation)
        .putLong(sequence)
        .array();
  }

  private void fetchIfDue(PeerEndpoints endpoints, String member) {
    ShareRecovery.Request request;
    synchronized (store) {
      request = recovery.beginRequestIfDue(member, header(0));
    }
    if (request != null) {
      send(
          endpoints,
          member,
          request.bytes,
          (response, error) -> onFetched(member, request, response, error));
    }
  }

  private void onFetched(
      String member,
      ShareRecovery.Request request,
      byte @Nullable [] response,
      @Nullable Throwable error) {
    synchronized (store) {
      if (response == null || response.length < Long.BYTES) {
        log.debug("{} did not offer its copies of counters: {}", member, String.valueOf(error));
        recovery.onFailure(member);
        return;
      }
      try {
        ByteBuffer from = ByteBuffer.wrap(response);
        onIncarnation(member, from.getLong());
        recovery.onResponse(member, request, from);
      } catch (BufferUnderflowException | IllegalArgumentException e) {
        log.debug("The copies of counters from {} are unreadable.", member, e);
        recovery.onFailure(member);
      }
    }
    if (request.isForPage()) {
      onSumsChanged.run();
    }
  }

  private byte[] beginRequestIfDue(String member, List<OpaqueKey> keys, long nowNanos) {
    synchronized (store) {
      CounterPeer peer = peer(member);
      boolean maySendKeys = !recovery.holdsKeysFor(member) && peer.accepting;
      boolean hasKeys = maySendKeys && !peer.unsent.isEmpty();
      if (!peer.needsRequest(hasKeys, nowNanos)) {
        return new byte[0];
      }
      if (nowNanos - peer.notBeforeNanos < 0) {
        timer.runBy(peer.notBeforeNanos);
        return new byte[0];
      }
      byte[] request =
          codec.encode(
              header(peer.nextSequence()),
              store.shares(CounterStore.SELF::equals),
              peer.unsent::poll,
              maySendKeys ? CounterCodec.MAX_ENTRY_BYTES : 0,
              config.nowMs(),
              keys);
      // If this request fails, the member lacks its keys only until they are sent again.
      peer.sentAll =
          peer.sentAll
              || (maySendKeys && peer.unsent.isEmpty() && recovery.areOwnSharesCompleteFor(member));
      peer.onRequest(hasKeys, nowNanos);
      nextSendNanos = peer.notBeforeNanos;
      return request;
    }
  }

  private void onResponse(
      String member, List<OpaqueKey> keys, byte @Nullable [] response, @Nullable Throwable error) {
    synchronized (store) {
      CounterPeer peer = peer(member);
      if (response != null && response.length >= Long.BYTES) {
        peer.onAccepted();
        onIncarnation(member, ByteBuffer.wrap(response).getLong());
      } else {
        log.debug("{} did not accept counters: {}", member, String.valueOf(error));
        peer.onFailure(keys, runtime.nanoTime());
      }
      if (!peer.unsent.isEmpty()) {
        timer.runBy(peer.notBeforeNanos);
      }
    }
  }

  /** Stores another balancer's counters, or serves a copy to it. Returns the response. */
  public byte[] respond(String member, byte[] request) {
    if (!config.sumsAnyTable()) {
      return new byte[0];
    }
    byte[] response = ByteBuffer.allocate(Long.BYTES).putLong(incarnation).array();
    try {
      synchronized (store) {
        ByteBuffer from = ByteBuffer.wrap(request).position(1);
        onIncarnation(member, from.getLong());
        CounterPeer peer = peer(member);
        long sequence = from.getLong();
        if (sequence == 0) {
          boolean confirms = peer.sentAll && peer.accepting && !peer.unsent.isInPass();
          return copies.respond(member, from, response, confirms);
        }
        // The sender has given up on an earlier request, and has sent newer values.
        if (sequence > peer.lastSequence) {
          receive(member, peer, sequence, from);
        }
      }
    } catch (BufferUnderflowException | IllegalArgumentException e) {
      // The sender then counts as silent, which raises a warning.
      log.debug("The counters from {} are unreadable.", member, e);
      return new byte[0];
    }
    onSumsChanged.run();
    return response;
  }

  private void receive(String member, CounterPeer peer, long sequence, ByteBuffer from) {
    boolean completes =
        sequence >= CounterPeer.COMPLETE && peer.lastSequence < CounterPeer.COMPLETE;
    peer.lastSequence = sequence;
    List<TableDefinition> tables = CounterCodec.readTables(from, peer.tables);
    Map<String, TableLayout> layouts = new HashMap<>();
    Map<Scope, CounterShare> shares = new HashMap<>();
    for (TableDefinition table : tables) {
      layouts.put(table.scope().name(), table.layout());
      if (config.isSummed(table.scope().name())) {
        shares.put(table.scope(), store.define(member, table.scope(), table.layout()));
      }
    }
    if (!tables.isEmpty()) {
      copies.onReceived(member);
    }
    long nowMs = config.nowMs();
    while (from.hasRemaining()) {
      StickEntry entry = CounterCodec.readEntry(from, tables, nowMs);
      OpaqueKey key = entry.key();
      CounterShare share = shares.get(key.scope());
      int keysBefore = store.size();
      if (share != null && entry.isBlank()) {
        store.withdraw(share, key);
        store.changedSums.addRemoved(key);
      } else if (share != null && store.put(share, entry, peer.mark, nowMs)) {
        store.changedSums.add(key, /* repeatedUse= */ store.size() == keysBefore);
      }
    }
    if (completes) {
      for (CounterShare share : store.shares(member::equals)) {
        share
            .keysMarkedBelow(peer.mark)
            .forEachRemaining(
                key -> {
                  store.remove(share, key);
                  store.changedSums.addRemoved(key);
                });
      }
    }
    peer.tables = layouts;
    peer.receivedNanos = runtime.nanoTime();
  }

  /** Describes the reachable balancers. */
  public SortedMap<String, PeerView> view() {
    SortedMap<String, PeerView> view = new TreeMap<>();
    synchronized (store) {
      for (String member : reachable) {
        view.put(member, peer(member).view(runtime.nanoTime()));
      }
    }
    return view;
  }

  public List<NodeStatus.QueueStatus> queues() {
    synchronized (store) {
      return reachable.stream()
          .sorted()
          .map(member -> peer(member).unsent.status("haproxy counters to " + member))
          .toList();
    }
  }
}
