package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.active.SummedTables;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.reconcile.Base;
import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.start.ProxyStart;
import java.util.Iterator;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Supplies the bases of the entries that a connection finds in HAProxy. They are the mirrors of the
 * last connection that was fully written. After a restart of the daemon, they are the records that
 * HAProxy had when the previous daemon last called {@link ProposalChannel#markSynced}. An older
 * base than the true one does no harm. Guarded by the connection's lock.
 *
 * <p>HAProxy has <em>kept</em> its entries if it is the same process, or if a complete transfer
 * connects it with that one. Only then is a zero an unban, and a missing entry a {@code clear
 * table}. A long interruption can hide a restart before the reload, so it needs an idle entry as a
 * witness.
 */
final class Ancestry {
  private static final long BUSY_TABLE_MS = 1000;

  private final LocalTables tables;
  private final MemberState member;

  /** The tables of the last connection that was fully written, until this one is. */
  private @Nullable LocalTables previous;

  /** Whether the previous daemon's records are the bases. */
  private boolean stored;

  /** The base of an entry for which there is no version. */
  private Base fallback;

  /** Whether no restart can have happened up to the previous connection. */
  private final boolean unbroken;

  private final long interruptedNanos;

  /** Whether the previous connection had the process that the bases describe. */
  private final boolean followsSameProcess;

  /** Null until the admin socket has been asked about the transfer. */
  private @Nullable Boolean kept;

  private @Nullable MarkNote storedNote;

  Ancestry(LocalTables tables, @Nullable LocalTables predecessor) {
    this.tables = tables;
    this.member = tables.member;
    if (predecessor == null) {
      stored = true;
      fallback = Base.UNKNOWN;
      unbroken = false;
      interruptedNanos = 0;
      followsSameProcess = false;
      return;
    }
    Ancestry earlier = predecessor.ancestry;
    boolean settled = predecessor.isWritten() && earlier.previous == null && !earlier.stored;
    followsSameProcess = settled || !earlier.isNewProcess();
    boolean empty = !settled && earlier.startedEmpty();
    previous = settled ? predecessor : empty ? null : earlier.previous;
    stored = !settled && !empty && earlier.stored;
    fallback = empty ? Base.ABSENT : earlier.fallback;
    interruptedNanos = tables.process.connectedNanos - predecessor.process.closedNanos;
    unbroken = !predecessor.process.connectionRefused && (settled || earlier.followsClosely());
  }

  private boolean startedEmpty() {
    return tables.process.startedEmpty && !tables.process.reconnected;
  }

  private boolean followsClosely() {
    return unbroken
        && TimeUnit.NANOSECONDS.toMillis(interruptedNanos) <= SummedTables.MAX_RELOAD_GAP_MS;
  }

  /** Returns the future of the previous daemon's records, or null if they are not needed. */
  @Nullable CompletableFuture<Optional<SyncedReplica>> loading() {
    ProposalChannel channel = member.proposer.channel();
    return !stored || startedEmpty() || channel == null ? null : channel.previouslySynced();
  }

  boolean isLoaded() {
    CompletableFuture<?> future = loading();
    return future == null || future.isDone();
  }

  private @Nullable SyncedReplica storedBase() {
    CompletableFuture<Optional<SyncedReplica>> future = loading();
    return future == null ? null : future.getNow(Optional.empty()).orElse(null);
  }

  private MarkNote noteOf(SyncedReplica base) {
    if (storedNote == null) {
      storedNote = MarkNote.decode(base.note());
    }
    return storedNote;
  }

  /** Returns whether the bases are the previous daemon's, so that no change has a time. */
  boolean isUndated() {
    return storedBase() != null;
  }

  /** Returns whether this connection has another process than the one that the bases describe. */
  boolean isNewProcess() {
    SyncedReplica base = storedBase();
    Bytes identity =
        base != null
            ? noteOf(base).process()
            : previous == null ? Bytes.EMPTY : previous.process.identity();
    return !(followsSameProcess && tables.process.reconnected)
        && (identity.length() == 0 || !identity.equals(tables.process.identity()));
  }

  /** Returns an entry's base, or null if it cannot be known yet. */
  @Nullable Base baseOf(StickEntry local) {
    if (startedEmpty()) {
      return Base.ABSENT;
    }
    if (!isLoaded()) {
      return null;
    }
    if (previous == null && storedBase() == null) {
      return baseWithoutVersion(local);
    }
    LocalEntry old = versionOf(local.key(), local.layout());
    if (old == null || old.isUnreported()) {
      return old == null ? Base.ABSENT : baseWithoutVersion(local);
    }
    // The previous process may never have read the last writes.
    Base base =
        previous != null && old.entry().layout().equals(local.layout())
            ? previous.out.recentWrites.baseOf(local, old)
            : Base.kept(old.entry().convertTo(local.layout(), local), old.isCopy());
    if (mayHaveExpiredEarly()) {
      return base.maybeRecreated();
    }
    if (!isNewProcess()) {
      return base;
    }
    if (kept == null && !local.hasSameDecisionsAs(Objects.requireNonNull(base.entry()))) {
      return null;
    }
    return Boolean.TRUE.equals(kept) ? base : base.maybeRecreated();
  }

  /**
   * A HAProxy that started empty after an unban has not missed it, so its ban of that client is a
   * new one. If it has not been used since the start, an interrupted restore has written it.
   */
  private Base baseWithoutVersion(StickEntry local) {
    ProxyStart start = member.start.provenEmpty();
    if (start == null || !fallback.equals(Base.UNKNOWN) || !member.proposer.isCaughtUp()) {
      return fallback;
    }
    StickEntry record = member.proposer.recordOf(local.key(), local.layout());
    if (record == null || record.latestVersion() == 0 || !local.layout().accepts(record)) {
      return fallback;
    }
    long decidedMs = record.latestVersion() - member.proposer.clusterTimeOf(0);
    boolean usedSinceStart =
        local.usedMs() == StickEntry.UNKNOWN_TIME || !start.isAfter(local.usedMs());
    return start.isAfter(decidedMs) && usedSinceStart
        ? new Base(Base.Lineage.MAYBE_RECREATED, record.convertTo(local.layout(), local), false)
        : fallback;
  }

  private boolean mayHaveExpiredEarly() {
    SyncedReplica base = storedBase();
    return base != null && noteOf(base).hasWrongGuess(member, base.records());
  }

  private @Nullable LocalEntry versionOf(OpaqueKey key, TableLayout layout) {
    if (previous != null) {
      return previous.get(key);
    }
    SyncedReplica base = storedBase();
    StickEntry entry =
        base == null ? null : StickEntryCodec.decode(base.records().get(key), layout);
    return entry == null ? null : new LocalEntry(entry, LocalEntry.Origin.VERIFIED);
  }

  /**
   * Decides whether HAProxy has kept its entries. Call once its first read is complete.
   *
   * @param transferComplete whether the admin socket shows a complete transfer
   */
  void decide(boolean transferComplete) {
    kept =
        !startedEmpty()
            && (!isNewProcess() || (transferComplete && (followsClosely() || hasWitness())));
  }

  boolean isDecided() {
    return kept != null;
  }

  void decideIfOverdue() {
    if (kept == null) {
      decide(/* transferComplete= */ false);
    }
  }

  private boolean hasWitness() {
    for (TableMirror mirror : tables.mirrors.all()) {
      TableLayout layout = mirror.definition.layout();
      for (Iterator<OpaqueKey> keys = mirror.keys(); layout.expireMs() != 0 && keys.hasNext(); ) {
        LocalEntry local = Objects.requireNonNull(mirror.get(keys.next()));
        LocalEntry old =
            local.origin() == LocalEntry.Origin.SENT
                ? null
                : versionOf(local.entry().key(), layout);
        if (old != null
            && local.entry().usedMs() <= old.entry().usedMs() + LocalEntry.TIME_TOLERANCE_MS) {
          return true;
        }
      }
    }
    return false;
  }

  /** Whether a read should look for the entries that {@link #expectMissingEntries} has added. */
  enum Expectation {
    NONE,
    LOSSES,
    /** This member has led since HAProxy last had the entries. */
    LOSSES_WHILE_LEADING
  }

  /** Adds the bases that HAProxy lacks to the mirrors, so that the next read finds them missing. */
  Expectation expectMissingEntries() {
    recallRestoredSessions();
    if (!Boolean.TRUE.equals(kept) || mayHaveExpiredEarly()) {
      return Expectation.NONE;
    }
    int before = tables.size();
    SyncedReplica base = storedBase();
    boolean certain =
        previous != null && previous.checks.completedSinceMs() >= member.leadingSinceMs;
    for (TableMirror mirror : tables.mirrors.all()) {
      Scope scope = mirror.definition.scope();
      TableMirror old = previous == null ? null : previous.mirrors.find(scope);
      if (tables.evictions.isNearlyFull(scope, mirror.size()) && isNewProcess()) {
        continue;
      }
      if (old != null && previous != null && tables.sizeLimit(scope) >= previous.sizeLimit(scope)) {
        expectEntriesOf(previous, old, mirror);
      } else if (base != null) {
        for (SessionRecord record : base.records().records(scope)) {
          StickEntry entry =
              mirror.get((OpaqueKey) record.key()) == null
                  ? StickEntryCodec.decode(record, mirror.definition.layout())
                  : null;
          if (entry != null) {
            expect(mirror, new LocalEntry(entry, LocalEntry.Origin.SENT));
          }
        }
      }
    }
    return tables.size() == before
        ? Expectation.NONE
        : certain ? Expectation.LOSSES_WHILE_LEADING : Expectation.LOSSES;
  }

  /**
   * Takes over the losses that the previous daemon has hidden by restoring the sessions. Without
   * them, this balancer would oppose a {@code clear table} that it has run too.
   */
  void recallRestoredSessions() {
    SyncedReplica base = storedBase();
    if (base == null || noteOf(base).restored().length() == 0) {
      return;
    }
    MarkNote note = noteOf(base);
    for (TableMirror mirror : tables.mirrors.all()) {
      for (SessionRecord record : base.records().records(mirror.definition.scope())) {
        OpaqueKey key = (OpaqueKey) record.key();
        LocalEntry local = note.hasRestored(key) ? mirror.get(key) : null;
        LocalEntry old = local == null ? null : versionOf(key, mirror.definition.layout());
        if (local != null
            && old != null
            && old.entry().isSession()
            && local.entry().hasSameDecisionsAs(old.entry().convertTo(local.entry().layout(), null))
            && local.entry().usedMs() <= old.entry().usedMs() + LocalEntry.TIME_TOLERANCE_MS
            && member.cleared.size() < member.config.maxMirroredEntries()) {
          member.cleared.add(
              old.entry().convertTo(local.entry().layout(), null),
              /* absent= */ false,
              ClearedEntries.Support.OPPOSED,
              /* checkedMs= */ 0,
              /* intervalMs= */ 0,
              member.config.nowMs());
        }
      }
    }
  }

  /**
   * Even a complete transfer skips an entry whose first use in the old process falls into the
   * transfer. In a busy table, a few missing entries that the old process never used are therefore
   * suspect.
   */
  private void expectEntriesOf(LocalTables earlier, TableMirror old, TableMirror current) {
    long closedMs =
        member.config.nowMs()
            - TimeUnit.NANOSECONDS.toMillis(
                member.runtime.nanoTime() - earlier.process.closedNanos);
    boolean mayHaveSkipped =
        isNewProcess()
            && closedMs - old.lastUseMs < BUSY_TABLE_MS
            && current.size() > old.size() / 2;
    for (Iterator<OpaqueKey> keys = old.keys(); keys.hasNext(); ) {
      OpaqueKey key = keys.next();
      LocalEntry missing = current.get(key) == null ? old.get(key) : null;
      // The previous process may never have read the last writes.
      if (missing != null && !earlier.out.recentWrites.mayHaveCrossed(key)) {
        boolean suspect = mayHaveSkipped && !missing.isLive() && missing.entry().hasServer();
        // A slow transfer may have delivered it since the last read, with the old server ID.
        LocalEntry.Origin origin = missing.isLive() ? LocalEntry.Origin.READ : missing.origin();
        expect(
            current, new LocalEntry(missing.entry(), suspect ? LocalEntry.Origin.SUSPECT : origin));
      }
    }
  }

  private void expect(TableMirror mirror, LocalEntry missing) {
    StickEntry entry = missing.entry();
    TableLayout layout = mirror.definition.layout();
    if (layout.inheritsAllOf(entry.layout())
        && layout.accepts(entry)
        && (!missing.hasTime() || !entry.isExpiredAt(member.config.nowMs()))
        && member.cleared.get(entry.key()) == null) {
      tables.mirrors.put(mirror, new LocalEntry(entry.convertTo(layout, null), missing.origin()));
    }
  }

  /** Frees the bases, because a full write has reconciled every entry that had one. */
  void onAllReconciled() {
    ProposalChannel channel = member.proposer.channel();
    if (channel == null || !member.proposer.hasReplica()) {
      return;
    }
    if (member.proposer.isCaughtUp()
        || previous != null
        || storedBase() != null
        || startedEmpty()) {
      fallback = member.proposer.isCaughtUp() || previous == null ? Base.ABSENT : fallback;
    }
    previous = null;
    stored = false;
    channel.releaseSynced();
    SyncMark.saveIfWithoutQuorum(tables);
    // Until the next mark, a restarted daemon would have the bases of another process, or none.
    member.link.requestMark();
  }

  /** Returns whether every entry is its own base, or is known to be new. */
  boolean isSettled() {
    return previous == null && !stored && fallback.equals(Base.ABSENT);
  }

  boolean hasVersions() {
    return previous != null || storedBase() != null;
  }
}
