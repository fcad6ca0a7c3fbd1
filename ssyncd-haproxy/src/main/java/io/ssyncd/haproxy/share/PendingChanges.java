package io.ssyncd.haproxy.share;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.reconcile.Replicated;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.log.concurrent.FairQueue;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The changes that this balancer has made or received, and that its replica does not show yet.
 * <b>The version that HAProxy should have is always the record with these changes applied.</b> They
 * outlast the connection to HAProxy. Not thread-safe; {@link ChangeProposer} guards it.
 */
final class PendingChanges {
  /**
   * Beyond this many keys and the reserve of the {@link FairQueue}, changes stay in HAProxy until a
   * full read finds them.
   */
  static final int MAX_KEYS = 131_072;

  /** All uncommitted changes of one key. */
  static final class Pending {
    StickChange change;

    /** When the entry got its server. Of two uncommitted servers, the earlier one wins. */
    long assignedMs;

    /**
     * Whether the server is that of an assertive use, so that no earlier assignment replaces it.
     */
    boolean asserted;

    /** The uncommitted servers that a move has replaced. Any of them may yet be committed. */
    List<Bytes> left = List.of();

    /** Whether this balancer has made any of the changes itself. */
    boolean own;

    boolean inFlight;

    /** See {@link ChangeProposer#deferWrite}. */
    boolean missedWrite;

    Pending(StickChange change) {
      this.change = change;
      this.assignedMs = change.entry().usedMs();
    }
  }

  /**
   * The state of one key.
   *
   * @param committed the unexpired record, in the local layout
   */
  record View(@Nullable Pending pending, @Nullable StickEntry committed, Replicated replicated) {}

  private final HaproxyConfig config;
  private final Supplier<TableView> state;
  private final FairQueue<OpaqueKey, Pending> byKey;
  private long overflows;
  private boolean overflowed;

  PendingChanges(HaproxyConfig config, Supplier<TableView> state) {
    this.config = config;
    this.state = state;
    this.byKey = new FairQueue<>(OpaqueKey::scopeName, key -> state.get().get(key) != null);
  }

  @Nullable Pending get(OpaqueKey key) {
    return byKey.isEmpty() ? null : byKey.get(key);
  }

  @Nullable StickEntry recordOf(OpaqueKey key, TableLayout likelyLayout) {
    return StickEntryCodec.decode(state.get().get(key), likelyLayout);
  }

  /**
   * Combines a record with the key's changes, and drops them if a deletion has ended them.
   *
   * @param local supplies the fields that the record lacks
   */
  View view(
      OpaqueKey key,
      TableLayout layout,
      @Nullable StickEntry local,
      @Nullable StickEntry record,
      boolean current) {
    long nowMs = config.nowMs();
    StickEntry committed =
        record == null || record.isExpiredAt(nowMs) ? null : record.convertTo(layout, local);
    if (committed != null && committed.usedMs() > nowMs + LocalEntry.TIME_TOLERANCE_MS) {
      // A guess of the cluster time is wrong. HAProxy cannot store such a time, and no change may
      // carry it.
      committed = committed.withUsedMs(nowMs);
    }
    Pending pending = get(key);
    if (pending != null
        && (pending.change.entry().isExpiredAt(nowMs) || !layout.accepts(pending.change.entry()))) {
      byKey.remove(key);
      pending = null;
    }
    boolean voided = pending != null && pending.change.isVoidedBy(state.get(), record != null);
    if (voided) {
      byKey.remove(key);
    } else if (pending != null) {
      StickEntry like =
          committed != null ? committed : pending.change.entry().convertTo(layout, local);
      return new View(
          pending,
          committed,
          Replicated.of(changeOf(pending, committed).convertFor(like).applyTo(committed), current));
    }
    if (committed != null) {
      return new View(null, committed, Replicated.of(committed, current));
    }
    TableView replica = state.get();
    long purgedMs =
        Math.max(
            replica.purgedAtMs(key).orElse(Staleness.NEVER),
            replica.clearedOrPurgedAtMs(key.scope()).orElse(Staleness.NEVER));
    return new View(
        null,
        null,
        new Replicated(
            null,
            current,
            replica.droppedAtMs(key).orElse(Staleness.NEVER),
            purgedMs,
            replica.evictedUpToMs(key.scope()).orElse(Staleness.NEVER),
            voided));
  }

  /** Returns the change to apply to the given record. */
  static StickChange changeOf(Pending pending, @Nullable StickEntry committed) {
    return committed != null && pending.left.contains(committed.server())
        ? pending.change.leaving(committed.server())
        : pending.change;
  }

  /**
   * Records the result of a local change.
   *
   * @param decision whether the change is more than a use, so that a concurrent deletion keeps it
   */
  Pending addLocal(View view, StickEntry wanted, boolean assertive, boolean decision) {
    StickEntry committed = view.committed();
    Pending pending =
        merge(
            view,
            wanted,
            assertive,
            decision || committed == null ? StickChange.NEVER_VOID : committed.usedMs(),
            wanted.usedMs());
    recordMove(view, pending, wanted);
    pending.asserted |= assertive;
    pending.own = true;
    return pending;
  }

  private static void recordMove(View view, Pending pending, StickEntry wanted) {
    StickEntry before = view.replicated().entry();
    if (before != null
        && before.hasServer()
        && !before.server().equals(wanted.server())
        && view.pending() != null) {
      pending.left =
          Stream.concat(pending.left.stream(), Stream.of(before.server())).distinct().toList();
    }
  }

  /**
   * Returns the result of another balancer's change. It never replaces a committed server.
   *
   * @param held the version that this balancer has, committed or not
   */
  static StickEntry applyShared(
      View view, @Nullable StickEntry held, StickChange change, long assignedMs) {
    StickEntry entry = change.entry();
    StickEntry merged = change.applyTo(held);
    if (held == null || !held.hasServer() || !entry.hasServer()) {
      return merged;
    }
    StickEntry committed = view.committed();
    Pending pending = view.pending();
    if (pending == null
        || (committed != null && committed.hasServer())
        || (pending.left.contains(entry.server()) && entry.usedMs() <= pending.assignedMs)) {
      return merged.withServerOf(held);
    }
    boolean earlier =
        assignedMs != pending.assignedMs
            ? assignedMs < pending.assignedMs
            : entry.server().compareTo(held.server()) < 0;
    StickEntry base = pending.change.base();
    boolean superseded = base != null && base.server().equals(entry.server());
    return earlier && !superseded && !pending.asserted && pending.left.isEmpty()
        ? merged.withServerOf(entry)
        : merged;
  }

  /**
   * Records another balancer's change. If that balancer had no record, the change takes nothing
   * from this one's, which may have been deleted long ago.
   */
  static Pending addShared(View known, StickChange change, long assignedMs) {
    Pending earlier = known.pending();
    StickEntry entry = change.entry();
    View view = known;
    if (change.base() == null && (earlier == null || earlier.change.base() == null)) {
      StickEntry held =
          earlier == null ? null : earlier.change.entry().convertTo(entry.layout(), entry);
      view = new View(earlier, null, Replicated.of(held, known.replicated().current()));
    }
    StickEntry wanted = applyShared(view, view.replicated().entry(), change, assignedMs);
    long madeMs = Math.min(change.voidFromMs(), change.entry().usedMs());
    Pending pending = merge(view, wanted, /* assertive= */ false, madeMs, assignedMs);
    StickEntry before = view.replicated().entry();
    StickEntry base = change.base();
    if (before != null && base != null && base.server().equals(before.server())) {
      recordMove(view, pending, wanted);
    }
    pending.asserted |= change.assertive() && wanted.server().equals(change.entry().server());
    return pending;
  }

  private static Pending merge(
      View view, StickEntry wanted, boolean assertive, long voidFromMs, long assignedMs) {
    Pending pending = view.pending();
    if (pending == null) {
      pending = new Pending(new StickChange(wanted, view.committed(), assertive, voidFromMs));
      pending.assignedMs = assignedMs;
      return pending;
    }
    StickChange earlier = pending.change;
    boolean sameServer = earlier.entry().server().equals(wanted.server());
    pending.assignedMs = sameServer ? pending.assignedMs : assignedMs;
    pending.asserted &= sameServer;
    if (pending.left.contains(wanted.server())) {
      pending.left = pending.left.stream().filter(each -> !each.equals(wanted.server())).toList();
    }
    // A mere use of another balancer's uncommitted entry is no decision of this one.
    boolean keepsFate =
        voidFromMs == StickChange.NEVER_VOID
            && earlier.entry().hasSameDecisionsAs(wanted)
            && earlier.entry().hasSameVersionsAs(wanted)
            && view.committed() == null;
    pending.change =
        new StickChange(
            wanted,
            view.committed() == null ? earlier.base() : view.committed(),
            assertive || (sameServer && earlier.assertive()),
            keepsFate ? earlier.voidFromMs() : Math.max(voidFromMs, earlier.voidFromMs()));
    return pending;
  }

  /** Returns false if the queue has no room. A decision may use the whole reserve. */
  boolean store(OpaqueKey key, Pending pending, boolean decision) {
    double fill = (double) byKey.size() / MAX_KEYS;
    if (!byKey.admits(key, fill) && !(decision && fill < 1.25) && !byKey.containsKey(key)) {
      overflowed = true;
      overflows++;
      return false;
    }
    byKey.put(key, pending);
    return true;
  }

  /** Returns true once after an overflow, when the queue has drained. */
  boolean pollCapacityAvailable() {
    boolean available = overflowed && byKey.size() < MAX_KEYS / 8;
    overflowed &= !available;
    return available;
  }

  void remove(OpaqueKey key) {
    byKey.remove(key);
  }

  void removeIf(BiPredicate<OpaqueKey, Pending> filter) {
    byKey.removeIf(filter);
  }

  List<OpaqueKey> keys() {
    return byKey.values().map(each -> each.change.entry().key()).toList();
  }

  boolean isEmpty() {
    return byKey.isEmpty();
  }

  NodeStatus.QueueStatus status() {
    return new NodeStatus.QueueStatus("haproxy proposals", byKey.size(), MAX_KEYS, overflows);
  }
}
