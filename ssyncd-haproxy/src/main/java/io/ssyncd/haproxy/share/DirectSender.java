package io.ssyncd.haproxy.share;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.OpaqueKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Sends this balancer's new entries, decisions and uses straight to the other balancers.
 * Thread-safe; no method blocks. It never calls the proposer while it holds its own monitor.
 *
 * <p>A message has no response, because the log delivers whatever is lost. While nothing can be
 * committed, the sender therefore asks each balancer twice a second whether it has missed a
 * message, and then sends it all pending changes again.
 */
public final class DirectSender {
  /**
   * Beyond this many new entries, or decisions, in a table and period, the log is the cheaper path.
   */
  private static final int MAX_CHANGES_PER_PERIOD = 200;

  private static final long PERIOD_MS = 100;

  /**
   * A flood arrives in bursts, so it counts as over only after this many periods below the limit.
   */
  private static final int QUIET_PERIODS = 5;

  /**
   * Further uses between two messages are not shared. Their own balancer still renews the records.
   */
  private static final int MAX_USES = 65_536;

  private static final int KEYS_PER_STEP = 512;
  private static final Duration STEP_INTERVAL = Duration.ofMillis(10);

  private record Change(StickChange change, long assignedMs) {}

  /** Counts one table's decisions, or its other changes, in the current period. */
  private static final class Lane {
    long period;
    int count;

    /** The first period after the flood of new entries. */
    long floodEnd;
  }

  /** The numbered messages to one member since it last needed all pending changes. */
  private static final class Stream {
    final long id;
    long sent;

    /** A probe can overtake a message, so it asks about those up to the previous tick. */
    long sentAtLastTick;

    boolean probing;

    Stream(long id) {
      this.id = id;
    }
  }

  private final MemberRuntime runtime;
  private final HaproxyConfig config;
  private final NodeLoop thread;
  private final ChangeProposer proposer;
  private final List<Change> changes = new ArrayList<>();
  private final Map<OpaqueKey, Long> uses = new LinkedHashMap<>();
  private final Map<String, Lane> decisions = new HashMap<>();
  private final Map<String, Lane> others = new HashMap<>();
  private final Map<String, Stream> streams = new HashMap<>();

  /** Whether a change was left to the log since the last tick. */
  private boolean skipped;

  /** The period in which uses were last sent. */
  private long usesPeriod;

  /** The first period in which no table has a flood. */
  private volatile long floodEnd;

  private volatile @Nullable PeerEndpoints peers;

  DirectSender(
      MemberRuntime runtime, HaproxyConfig config, NodeLoop thread, ChangeProposer proposer) {
    this.runtime = runtime;
    this.config = config;
    this.thread = thread;
    this.proposer = proposer;
  }

  public void setPeers(PeerEndpoints endpoints) {
    peers = endpoints;
  }

  /**
   * A leader of 1.3.0 drops the versions, so a change that arrives twice could undo a later one.
   */
  private Set<String> receivers() {
    PeerEndpoints endpoints = peers;
    ProposalChannel channel = proposer.channel();
    return endpoints == null || channel == null || !channel.isUpgraded()
        ? Set.of()
        : endpoints.reachableBalancers();
  }

  /**
   * Queues a change for {@link #flush}, and returns whether any balancer will receive it.
   *
   * @param stuck whether the log cannot deliver it
   */
  synchronized boolean add(StickChange change, long assignedMs, boolean decision, boolean stuck) {
    long now = config.nowMs() / PERIOD_MS;
    Lane lane =
        (decision ? decisions : others)
            .computeIfAbsent(change.entry().key().scopeName(), table -> new Lane());
    if (lane.period != now) {
      lane.period = now;
      lane.count = 0;
    }
    if (++lane.count > MAX_CHANGES_PER_PERIOD) {
      lane.floodEnd = now + 1 + (decision ? 0 : QUIET_PERIODS);
      floodEnd = Math.max(floodEnd, lane.floodEnd);
    }
    if ((now < lane.floodEnd && !stuck) || receivers().isEmpty()) {
      skipped = true;
      return false;
    }
    changes.add(new Change(change, assignedMs));
    if (changes.size() >= KEYS_PER_STEP) {
      flush();
    }
    return true;
  }

  /** Returns whether any table has too many changes for direct messages. */
  public boolean isFlooded() {
    return config.nowMs() / PERIOD_MS < floodEnd;
  }

  synchronized void addUse(StickEntry entry) {
    if (entry.layout().expireMs() != 0
        && (uses.size() < MAX_USES || uses.containsKey(entry.key()))) {
      uses.put(entry.key(), entry.usedMs());
    }
  }

  synchronized void discard(Predicate<OpaqueKey> keys) {
    changes.removeIf(each -> keys.test(each.change().entry().key()));
    uses.keySet().removeIf(keys);
  }

  /** Sends the queued changes on the caller's thread, and the uses once in each period. */
  public synchronized void flush() {
    if (!changes.isEmpty()) {
      Set<String> receivers = receivers();
      streams.forEach((member, stream) -> stream.sent += receivers.contains(member) ? 0 : 1);
      send(changes, basis(), receivers);
      changes.clear();
    }
    // A use that waited for the tick would be lost with its host.
    if (!uses.isEmpty() && usesPeriod != config.nowMs() / PERIOD_MS) {
      sendUses(receivers());
    }
  }

  private long basis() {
    return Objects.requireNonNull(proposer.channel()).basis();
  }

  private void send(List<Change> all, long basis, Set<String> members) {
    long aheadMs = proposer.clusterTimeOf(0);
    DirectMessage message = new DirectMessage();
    for (int i = 0; i < all.size(); i++) {
      message.addChange(all.get(i).change(), all.get(i).assignedMs(), aheadMs);
      if (message.isFull() || i == all.size() - 1) {
        for (String member : members) {
          Stream stream = streamTo(member);
          Objects.requireNonNull(peers)
              .send(member, message.encode(DirectMessage.CHANGES, stream.id, ++stream.sent, basis));
        }
        message = new DirectMessage();
      }
    }
  }

  /** A member without a stream may lack any change, so its first stream starts with a gap. */
  private Stream streamTo(String member) {
    return streams.computeIfAbsent(
        member,
        absent -> {
          Stream stream = newStream();
          stream.sent = 1;
          return stream;
        });
  }

  private Stream newStream() {
    return new Stream(runtime.random().nextLong() >>> Integer.SIZE);
  }

  void onTick() {
    boolean stuck = proposer.isStuck();
    synchronized (this) {
      Set<String> receivers = receivers();
      sendUses(receivers);
      if (skipped) {
        // The probes must find the gap if the log turns out to be stuck.
        streams.values().forEach(stream -> stream.sent++);
        skipped = false;
      }
      for (String member : receivers) {
        Stream stream = streamTo(member);
        if (stuck && !stream.probing) {
          probe(member, stream);
        }
        stream.sentAtLastTick = stream.sent;
      }
      PeerEndpoints endpoints = peers;
      streams
          .keySet()
          .retainAll(
              endpoints == null || streams.size() == receivers.size()
                  ? receivers
                  : endpoints.otherBalancers());
    }
  }

  private void sendUses(Set<String> members) {
    usesPeriod = uses.isEmpty() ? usesPeriod : config.nowMs() / PERIOD_MS;
    long aheadMs = members.isEmpty() ? 0 : proposer.clusterTimeOf(0);
    DirectMessage message = new DirectMessage();
    for (Iterator<Map.Entry<OpaqueKey, Long>> each = uses.entrySet().iterator();
        each.hasNext() && !members.isEmpty(); ) {
      Map.Entry<OpaqueKey, Long> use = each.next();
      message.addUse(use.getKey(), use.getValue() + aheadMs);
      if (message.isFull() || !each.hasNext()) {
        byte[] bytes = message.encode(DirectMessage.USES);
        members.forEach(member -> Objects.requireNonNull(peers).send(member, bytes));
        message = new DirectMessage();
      }
    }
    uses.clear();
  }

  private void probe(String member, Stream stream) {
    stream.probing = true;
    byte[] request =
        new DirectMessage().encode(DirectMessage.PROBE, stream.id, stream.sentAtLastTick);
    // After a failure, the next tick asks again.
    var unused =
        Objects.requireNonNull(peers)
            .request(member, request)
            .whenCompleteAsync((response, error) -> onProbed(member, stream, response), thread);
  }

  private void onProbed(String member, Stream stream, byte @Nullable [] response) {
    Stream next = newStream();
    synchronized (this) {
      stream.probing = false;
      if (response == null
          || response.length != 1
          || response[0] != 0
          || !streams.replace(member, stream, next)) {
        return;
      }
      next.probing = true;
    }
    resend(member, next, proposer.pendingKeys(), 0);
  }

  /** Sends in steps, so that the connection drops nothing, and new changes go in between. */
  private void resend(String member, Stream stream, List<OpaqueKey> keys, int from) {
    int to = Math.min(keys.size(), from + KEYS_PER_STEP);
    long basis = basis();
    List<Change> step = new ArrayList<>();
    proposer.forEachPending(
        keys.subList(from, to), (change, assignedMs) -> step.add(new Change(change, assignedMs)));
    synchronized (this) {
      send(step, basis, Set.of(member));
      stream.probing = to < keys.size();
    }
    if (to < keys.size()) {
      thread.schedule(STEP_INTERVAL, () -> resend(member, stream, keys, to));
    }
  }
}
