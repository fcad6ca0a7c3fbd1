package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The {@linkplain CounterShare shares} of all balancers in the summed tables, including this one's.
 * A share has one writer and absolute values, so receiving it again never counts a request twice.
 * The store outlasts the connection to HAProxy. Thread-safe.
 *
 * <p>Each entry of this balancer's shares has a <em>mark</em>: the number of the full read or key
 * scan during or after which HAProxy last had the entry. {@link SummedTables} counts these from 1,
 * across connections. A mark below a completed read's number thus means that HAProxy has lost the
 * entry, and a mark below a connection's first number means that this process has not shown it. The
 * mark is 0 if HAProxy may lack the stored values. In another balancer's share, the mark counts the
 * runs of that balancer's daemon, and is 0 if only a third member has supplied the entry.
 */
public final class CounterStore {
  /** The name under which this balancer's shares are stored. No member can have it. */
  static final String SELF = "";

  private static final long OVERFLOW_WARNING_MS = 60_000;

  /** The keys whose sum must be written to HAProxy. Guarded by this object's monitor. */
  final KeyQueue changedSums;

  private final HaproxyConfig config;
  private final ByteBuffer scratch = ByteBuffer.allocate(PeerProtocol.MAX_MESSAGE_BYTES);
  private final Map<Scope, Map<String, CounterShare>> tables = new HashMap<>();

  /** The owners of shares that are no longer members. */
  private Set<String> departed = Set.of();

  private int size;
  private long overflows;
  private long lastOverflowMs;

  public CounterStore(HaproxyConfig config) {
    this.config = config;
    this.changedSums =
        new KeyQueue(() -> shares(member -> !member.equals(SELF)), config.maxMirroredEntries());
  }

  /** Returns a member's share in the given layout, and converts or creates it if necessary. */
  synchronized CounterShare define(String member, Scope scope, TableLayout layout) {
    Map<String, CounterShare> shares = tables.computeIfAbsent(scope, absent -> new HashMap<>());
    CounterShare old = shares.get(member);
    if (old != null && old.layout.equals(layout)) {
      return old;
    }
    CounterShare share = new CounterShare(scope, layout, scratch);
    shares.put(member, share);
    if (old != null) {
      for (Iterator<OpaqueKey> keys = old.keys(); keys.hasNext(); ) {
        StickEntry entry = old.get(keys.next());
        if (entry != null && layout.accepts(entry)) {
          share.put(
              entry.convertTo(layout, null),
              member.equals(SELF) ? 0 : old.mark(entry.key()),
              config.nowMs());
        }
      }
      size += share.size() - old.size();
    }
    return share;
  }

  /** Drops this balancer's shares of the tables that HAProxy no longer has. */
  synchronized void retainOwnShares(Predicate<Scope> exists) {
    tables.forEach(
        (scope, shares) -> {
          CounterShare removed = exists.test(scope) ? null : shares.remove(SELF);
          size -= removed == null ? 0 : removed.size();
        });
  }

  synchronized @Nullable CounterShare ownShare(Scope scope) {
    return tables.getOrDefault(scope, Map.of()).get(SELF);
  }

  synchronized List<CounterShare> shares(Predicate<String> members) {
    return tables.values().stream()
        .flatMap(shares -> shares.entrySet().stream())
        .filter(share -> members.test(share.getKey()))
        .map(Map.Entry::getValue)
        .toList();
  }

  /** Stores an entry, or removes it if it is blank. Returns false if the store is full. */
  synchronized boolean put(CounterShare share, StickEntry entry, int mark, long nowMs) {
    if (entry.isBlank()) {
      remove(share, entry.key());
      return true;
    }
    if (isFullFor(share.scope) && share.mark(entry.key()) < 0) {
      overflows++;
      lastOverflowMs = nowMs;
      return false;
    }
    int before = share.size();
    share.put(entry, mark, nowMs);
    size += share.size() - before;
    return true;
  }

  /** The table that has filled the store must not keep the others out. */
  private boolean isFullFor(Scope table) {
    int max = config.maxMirroredEntries();
    return size >= max
        && tables.getOrDefault(table, Map.of()).values().stream().mapToInt(CounterShare::size).sum()
            >= max / Math.max(1, tables.size());
  }

  synchronized void remove(CounterShare share, OpaqueKey key) {
    size -= share.remove(key) ? 1 : 0;
  }

  /**
   * Removes an entry that its balancer has cleared or evicted. No HAProxy holds the entries of a
   * departed balancer, so they end with the last member's entry for the key. Otherwise {@code clear
   * table} on every balancer would leave them.
   */
  synchronized void withdraw(CounterShare share, OpaqueKey key) {
    int before = size;
    remove(share, key);
    if (size < before
        && !departed.isEmpty()
        && tables.getOrDefault(key.scope(), Map.of()).entrySet().stream()
            .allMatch(each -> departed.contains(each.getKey()) || each.getValue().mark(key) < 0)
        && removeEverywhere(key)) {
      changedSums.addRemoved(key);
    }
  }

  /** Also drops the shares of departed balancers whose entries have all expired. */
  synchronized void setDeparted(Set<String> members) {
    departed = members;
    for (Map<String, CounterShare> shares : tables.values()) {
      shares
          .entrySet()
          .removeIf(each -> members.contains(each.getKey()) && each.getValue().size() == 0);
    }
  }

  /**
   * Merges an entry from a third member's copy of another balancer's share. Returns whether that
   * has changed the share.
   */
  synchronized boolean mergeCopy(String owner, StickEntry entry) {
    Scope scope = entry.key().scope();
    CounterShare existing = tables.getOrDefault(scope, Map.of()).get(owner);
    CounterShare share = existing == null ? define(owner, scope, entry.layout()) : existing;
    long nowMs = config.nowMs();
    StickEntry merged = share.raisedBy(entry, nowMs);
    if (merged == null || !put(share, merged, Math.max(0, share.mark(entry.key())), nowMs)) {
      return false;
    }
    changedSums.add(entry.key());
    return true;
  }

  synchronized boolean hasEntriesOf(String member) {
    return tables.values().stream()
        .map(shares -> shares.get(member))
        .anyMatch(share -> share != null && share.size() > 0);
  }

  /** Removes a key from all shares, and returns whether any had it. */
  synchronized boolean removeEverywhere(OpaqueKey key) {
    int before = size;
    tables.getOrDefault(key.scope(), Map.of()).values().forEach(share -> remove(share, key));
    return size < before;
  }

  /** Returns the other balancers' unexpired entries for a key. */
  synchronized List<StickEntry> othersEntries(OpaqueKey key, long nowMs) {
    List<StickEntry> entries = new ArrayList<>();
    tables
        .getOrDefault(key.scope(), Map.of())
        .forEach(
            (member, share) -> {
              StickEntry entry = member.equals(SELF) ? null : share.get(key);
              if (entry != null && !entry.isExpiredAt(nowMs)) {
                entries.add(entry);
              }
            });
    return entries;
  }

  /** Drops expired entries, and queues the sums that must be written to HAProxy again. */
  void sweep() {
    for (CounterShare share : shares(member -> true)) {
      for (int position = 0; position >= 0; ) {
        position = sweepStep(share, position);
      }
    }
  }

  private synchronized int sweepStep(CounterShare share, int position) {
    Map<String, CounterShare> shares = tables.getOrDefault(share.scope, Map.of());
    if (!shares.containsValue(share)) {
      return -1;
    }
    boolean own = share.equals(shares.get(SELF));
    long nowMs = config.nowMs();
    List<StickEntry> due = new ArrayList<>();
    int next = share.collectDue(nowMs, position, due);
    for (StickEntry entry : due) {
      boolean expired = entry.isExpiredAt(nowMs);
      if (expired) {
        remove(share, entry.key());
      } else {
        share.put(entry, share.mark(entry.key()), nowMs);
      }
      // HAProxy 2.6 can keep an entry beyond its written lifetime, so an expiry is written too.
      if (!own && (expired || othersEntries(entry.key(), nowMs).size() > 1)) {
        changedSums.add(entry.key());
      }
    }
    return next;
  }

  /** Implements {@link io.ssyncd.node.peer.ActiveActiveEndpoint#visitCounters}. */
  public void visit(BiConsumer<@Nullable String, SessionRecord> visitor) {
    Map<CounterShare, String> members = new HashMap<>();
    synchronized (this) {
      tables.values().forEach(shares -> shares.forEach((name, share) -> members.put(share, name)));
    }
    members.forEach(
        (share, member) -> {
          for (Iterator<OpaqueKey> keys = keys(share); keys.hasNext(); ) {
            StickEntry entry = get(share, keys.next());
            if (entry != null) {
              visitor.accept(member.equals(SELF) ? null : member, StickEntryCodec.encode(entry));
            }
          }
        });
  }

  /** Returns the keys that any balancer has counted in the selected tables. */
  public Set<OpaqueKey> keys(Predicate<Scope> scopes) {
    Set<OpaqueKey> keys = new HashSet<>();
    for (CounterShare share : shares(member -> true)) {
      if (scopes.test(share.scope)) {
        keys(share).forEachRemaining(keys::add);
      }
    }
    return keys;
  }

  private synchronized Iterator<OpaqueKey> keys(CounterShare share) {
    return share.keys();
  }

  private synchronized @Nullable StickEntry get(CounterShare share, OpaqueKey key) {
    return share.get(key);
  }

  synchronized int size() {
    return size;
  }

  /** Returns whether a key was refused in the last minute. */
  public synchronized boolean hasOverflowed() {
    return overflows > 0 && config.nowMs() - lastOverflowMs < OVERFLOW_WARNING_MS;
  }

  public synchronized List<NodeStatus.QueueStatus> queues() {
    return List.of(
        new NodeStatus.QueueStatus("haproxy shares", size, config.maxMirroredEntries(), overflows),
        changedSums.status("haproxy sums"));
  }
}
