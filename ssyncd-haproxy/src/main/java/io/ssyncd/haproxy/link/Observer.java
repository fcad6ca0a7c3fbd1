package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.reconcile.Base;
import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.reconcile.Observation;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Turns what one HAProxy process reports, and what it fails to report, into {@link Observation}s.
 * It finds each entry's base, and decides nothing about the cluster. Does no I/O. Guarded by the
 * connection's lock.
 *
 * <p><b>A doubt about an entry's server never hides a ban or an unban.</b> The mirror is the base
 * of the next update. It therefore takes over a decision only once that is proposed, or if a
 * transfer explains it. Otherwise the entry stays unreported.
 */
final class Observer {
  /** Limits the wait for the first write, which never comes if the configuration disables it. */
  private static final long MAX_WAIT_FOR_WRITE_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final LocalTables tables;
  private final MemberState member;

  /** The keys that ssyncd wrote during the current read, whose data in that read may be older. */
  private final Set<OpaqueKey> writtenDuringRead = new HashSet<>();

  private boolean reading;

  /** Whether a read keeps the expired entries that HAProxy still lists. */
  boolean keepsExpired;

  /** Set for the read that looks for the entries that were cleared before this connection. */
  Ancestry.Expectation expectation = Ancestry.Expectation.NONE;

  Observer(LocalTables tables) {
    this.tables = tables;
    this.member = tables.member;
  }

  boolean isReading() {
    return reading;
  }

  void onWritten(OpaqueKey key) {
    if (reading) {
      writtenDuringRead.add(key);
    }
  }

  /**
   * Has an entry of a full read written or erased. HAProxy holds back its updates until the read
   * ends, so an earlier write could overwrite a ban that it has not reported yet. Only a repair of
   * a ban or a deletion is worth that risk.
   */
  void onRepairNeeded(StickEntry read, @Nullable StickEntry wanted) {
    if (!reading || wanted == null || !hasSameBans(read, wanted)) {
      member.due.add(read.key(), /* mayBeBan= */ false);
    } else if (!tables.out.deferred.deferUntilEndOfRead(read.key())) {
      tables.requestFullWrite();
    }
  }

  void onReadStarted() {
    reading = true;
    member.fullReads.incrementAndGet();
    tables.checks.onReadStarted();
    tables.mirrors.onReadStarted();
    if (!awaitsFirstWrite()) {
      tables.ancestry.decideIfOverdue();
    }
  }

  void onReadCompleted() {
    reading = false;
    writtenDuringRead.clear();
    tables.transfers.onReadCompleted();
    tables.checks.onCompleted();
    tables.mirrors.onReadCompleted();
  }

  /** The first write reconciles all entries, and HAProxy holds back its clients until then. */
  boolean awaitsFirstWrite() {
    return !tables.isWritten() && tables.nanosSinceConnected() < MAX_WAIT_FOR_WRITE_NANOS;
  }

  /** Dates a use during a pause of the daemon as early as it can have happened. */
  void onLateUpdate(StickEntry entry, long pausedAtMs) {
    TableMirror mirror = tables.mirrors.find(entry.key().scope());
    LocalEntry before = mirror == null ? null : mirror.get(entry.key());
    long previousMs = before == null || before.isCopy() ? 0 : before.entry().usedMs();
    onUpdate(
        mirror == null ? entry : entry.withUsedMs(Math.max(pausedAtMs, previousMs)),
        /* mayBeReplay= */ mirror != null && before != null && before.isCopy());
  }

  /**
   * Handles a use of an entry.
   *
   * @param mayBeReplay whether HAProxy may be repeating an earlier update
   */
  void onUpdate(StickEntry entry, boolean mayBeReplay) {
    TableMirror mirror = tables.mirrors.find(entry.key().scope());
    if (mirror == null) {
      tables.summed().onEntry(entry, /* used= */ !mayBeReplay);
      return;
    }
    mirror.lastUseMs = entry.usedMs();
    LocalEntry before = mirror.get(entry.key());
    if (mayBeReplay && before != null && before.entry().hasSameDataAs(entry)) {
      tables.mirrors.put(mirror, before);
    } else if (!member.erasures.explains(entry)) {
      member.liveUpdates.incrementAndGet();
      onChanged(mirror, entry, before, /* live= */ true);
    }
  }

  void onReadEntry(StickEntry entry) {
    TableMirror mirror = tables.mirrors.find(entry.key().scope());
    if (mirror == null) {
      tables.summed().onEntry(entry, /* used= */ false);
      return;
    }
    if (writtenDuringRead.contains(entry.key()) || member.erasures.explains(entry)) {
      return;
    }
    LocalEntry before = mirror.get(entry.key());
    boolean confirmed = before != null && isConfirmedBy(before.entry(), entry);
    LocalEntry now = tables.transfers.explain(entry, before, confirmed);
    if (now == null && before != null && confirmed) {
      now =
          new LocalEntry(
              before.entry().withServerId(entry.serverId()),
              before.isCopy() ? LocalEntry.Origin.VERIFIED : before.origin());
    } else if (now == null
        && before != null
        && !before.isUnreported()
        && before.hasTrustedServer()) {
      if (entry.hasSameDataAs(before.entry()) && entry.usedMs() > before.entry().usedMs()) {
        // A slow read dates an entry late. Proposing that as a use would restore it where it was
        // just cleared.
        tables.mirrors.put(
            mirror,
            new LocalEntry(entry, before.isCopy() ? LocalEntry.Origin.VERIFIED : before.origin()));
        return;
      }
      // The live update follows the read, and would then show no difference.
      onChanged(mirror, entry, before, /* live= */ false);
      return;
    } else if (now == null) {
      now = unreported(entry, before, /* live= */ false);
      if (member.cleared.isAbsent(entry.key())) {
        member.cleared.forget(entry.key());
      }
    } else if (now.origin() == LocalEntry.Origin.SUSPECT
        && (before != null || !tables.isWritten())
        && !tables.transfers.explainsDecisions(entry)) {
      StickEntry nameless = withUnknownServer(entry);
      if (!proposeDecisions(nameless, before, /* live= */ false)) {
        now = new LocalEntry(nameless, LocalEntry.Origin.UNREPORTED);
      }
    }
    tables.mirrors.put(mirror, now);
    // The log's changes keep a copy current.
    if (!now.isCopy() && !awaitsFirstWrite()) {
      tables.reconciler.onRead(now);
    }
  }

  private static boolean isConfirmedBy(StickEntry known, StickEntry read) {
    return known.hasSameDataAs(read)
        && (read.usedMs() == StickEntry.UNKNOWN_TIME
            || Math.abs(read.usedMs() - known.usedMs()) <= LocalEntry.TIME_TOLERANCE_MS);
  }

  void onExpiredEntry(StickEntry entry) {
    TableMirror mirror = tables.mirrors.find(entry.key().scope());
    if (mirror != null && keepsExpired) {
      tables.mirrors.put(mirror, new LocalEntry(entry, LocalEntry.Origin.READ));
    } else if (mirror != null && !writtenDuringRead.contains(entry.key())) {
      tables.out.eraseExpired(entry);
    }
  }

  private void onChanged(
      TableMirror mirror, StickEntry entry, @Nullable LocalEntry before, boolean live) {
    StickEntry current =
        before == null || before.entry().hasUnknownServer() ? null : before.entry();
    if (entry.hasUnknownServer()
        && current != null
        && current.hasServer()
        && (!live || (entry.serverId() != 0 && entry.serverId() != current.serverId()))) {
      // A later read names the server, and reports a move as a change; see UnknownServerRecovery.
      LocalEntry known = Objects.requireNonNull(before);
      boolean keepsKnown =
          (live && hasSameBans(entry, current)) || !proposeDecisions(entry, known, live);
      tables.mirrors.put(
          mirror,
          keepsKnown
              ? known
              : new LocalEntry(
                  entry.withServerOf(current),
                  hasOtherServer(entry, current) ? known.origin() : LocalEntry.Origin.SUSPECT));
      return;
    }
    boolean named = !entry.hasUnknownServer() || (current != null && current.hasServer());
    Observation.Changed change =
        named && member.proposer.hasReplica()
            ? describe(entry.hasUnknownServer() ? entry.withServerOf(current) : entry, before, live)
            : null;
    if (change == null) {
      tables.mirrors.put(mirror, unreported(entry, before, live));
    } else {
      tables.reconciler.onChanged(change, before);
    }
  }

  /** Proposes the decisions first if the base that reveals them is about to leave the mirror. */
  private LocalEntry unreported(StickEntry entry, @Nullable LocalEntry before, boolean live) {
    if (before != null && !before.isUnreported() && !before.hasTrustedServer()) {
      // After a failure, the entry is compared with the base from its ancestry.
      boolean unused = proposeDecisions(entry, before, live);
    }
    return new LocalEntry(entry, LocalEntry.Origin.UNREPORTED);
  }

  /**
   * Proposes an entry's bans and unbans without its server. Changes neither HAProxy nor the mirror.
   *
   * @return false if that must wait
   */
  private boolean proposeDecisions(StickEntry entry, @Nullable LocalEntry before, boolean live) {
    Observation.Changed change;
    if (before == null || before.isUnreported()) {
      change = tables.isWritten() ? describeUnreported(entry, live) : null;
    } else if (hasSameBans(entry, before.entry())) {
      return true;
    } else {
      Base base = doubtIfRecreated(entry, tables.out.recentWrites.baseOf(entry, before));
      change = new Observation.Changed(entry, base, versionOf(entry), live);
    }
    return change != null
        && member.proposer.hasReplica()
        && tables.reconciler.proposeWithoutWriting(
            new Observation.Changed(
                withUnknownServer(entry), change.base(), change.version(), live));
  }

  /** Compares the decisions of two entries with one layout, apart from their servers. */
  static boolean hasSameBans(StickEntry one, StickEntry other) {
    return one.withServerOf(other).hasSameDecisionsAs(other);
  }

  private static StickEntry withUnknownServer(StickEntry entry) {
    return new StickEntry(
        entry.key(),
        entry.layout(),
        entry.usedMs(),
        PeerProtocol.UNKNOWN_SERVER,
        entry.serverId(),
        entry.values);
  }

  /** Compares the IDs if a name is unknown. Only ssyncd writes the ID 0, so that is no move. */
  private static boolean hasOtherServer(StickEntry entry, StickEntry old) {
    return entry.server().length() > 0 && (entry.hasUnknownServer() || old.hasUnknownServer())
        ? entry.serverId() != 0 && entry.serverId() != old.serverId()
        : !entry.server().equals(old.server());
  }

  /** Returns null if the base cannot be known yet. */
  private Observation.@Nullable Changed describe(
      StickEntry entry, @Nullable LocalEntry before, boolean live) {
    ClearedEntries.Loss loss = member.cleared.get(entry.key());
    member.cleared.forget(entry.key());
    Base base;
    if (before == null && loss != null && loss.absent()) {
      // The zeros of the new entry are the operator's, as after "set table".
      base = tables.reconciler.baseOfCleared(entry);
    } else if (before == null && !tables.ancestry.hasVersions() && tables.ancestry.isLoaded()) {
      base = Base.ABSENT;
    } else if (before == null
        || (before.isUnreported()
            && (entry.hasSameDecisionsAs(before.entry()) || !before.hasTrustedServer()))) {
      return describeUnreported(entry, live);
    } else {
      if (before.isUnreported()
          && !tables.reconciler.propose(before)
          && before.entry().server().length() == 0) {
        return null;
      }
      base = doubtIfRecreated(entry, tables.out.recentWrites.baseOf(entry, before));
    }
    return new Observation.Changed(entry, base, versionOf(entry), live);
  }

  /**
   * While the cluster time is a guess, the replica dates from before the host's boot. A change in
   * HAProxy is then later than its record, even if the clock is behind.
   */
  private long versionOf(StickEntry entry) {
    long version =
        member.proposer.clusterTimeOf(
            entry.usedMs() == StickEntry.UNKNOWN_TIME ? member.config.nowMs() : entry.usedMs());
    StickEntry record =
        member.proposer.state().hasGuessedTimes()
            ? member.proposer.recordOf(entry.key(), entry.layout())
            : null;
    for (int i = 0; record != null && i < record.values.length; i++) {
      version = Math.max(version, record.versionAt(i) + 1);
    }
    return version;
  }

  private Observation.@Nullable Changed describeUnreported(StickEntry entry, boolean live) {
    Base base = tables.ancestry.baseOf(entry);
    if (base == null) {
      return null;
    }
    boolean undated =
        tables.ancestry.isUndated()
            && !(live && tables.get(entry.key()) == null && base.entry() == null);
    return new Observation.Changed(
        entry,
        doubtIfRecreated(entry, base),
        undated ? Observation.Changed.UNDATED : versionOf(entry),
        live);
  }

  /** Returns what the mirror says about a key, or null if that cannot be known yet. */
  @Nullable Observation observe(OpaqueKey key, @Nullable LocalEntry local) {
    if (local == null) {
      return new Observation.Missing(member.cleared.get(key));
    }
    if (local.origin() == LocalEntry.Origin.SUSPECT) {
      return new Observation.Overwritten(local.entry());
    }
    if (local.entry().hasUnknownServer()) {
      // Only ssyncd writes the ID 0, so no client has changed the server since.
      return local.entry().serverId() == 0 || !tables.isWritten() ? observeNameless(local) : null;
    }
    return local.isUnreported()
        ? describeUnreported(local.entry(), /* live= */ false)
        : new Observation.Unchanged(local);
  }

  /** The entry gets the replicated server, but keeps the decisions that its base lacks. */
  private @Nullable Observation observeNameless(LocalEntry local) {
    StickEntry entry = local.entry();
    if (local.isUnreported()) {
      Observation.Changed change = describeUnreported(entry, /* live= */ false);
      if (change == null) {
        return null;
      }
      StickEntry blank = StickEntry.blank(entry.key(), entry.layout(), entry.usedMs());
      if (!hasSameBans(entry, Objects.requireNonNullElse(change.base().entry(), blank))) {
        return change;
      }
    }
    return new Observation.Overwritten(entry);
  }

  /** HAProxy reports neither expiry nor eviction, and a new entry's zeros are no unban. */
  private Base doubtIfRecreated(StickEntry entry, Base base) {
    StickEntry old = base.entry();
    if (old == null) {
      return base;
    }
    if (old.usedMs() != StickEntry.UNKNOWN_TIME
        && old.isExpiredAt(entry.usedMs() + LocalEntry.CLOCK_JITTER_MS)
        && old.layout().expireMs() > LocalEntry.TIME_TOLERANCE_MS) {
      return Base.ABSENT;
    }
    if (entry.hasSameDataAs(old)) {
      return base;
    }
    Scope scope = entry.key().scope();
    boolean recreated =
        old.server().length() > 0
            && hasOtherServer(entry, old)
            && (entry.lacksValueOf(old) || entry.server().length() == 0);
    LossLog.Outcome doubt = null;
    if (old.usedMs() <= tables.evictions.evictableUpToMs(tables.mirrors.of(scope))) {
      doubt = LossLog.Outcome.NEARLY_FULL;
    } else if (recreated) {
      // A transfer can skip an entry, and an overdue one can overwrite it with a version from
      // before its ban.
      boolean transferred =
          tables.transfers.replaced.mayStillSend()
              || (!tables.isWritten()
                  && tables.ancestry.isNewProcess()
                  && !tables.ancestry.isUndated());
      doubt = transferred ? LossLog.Outcome.NEW_PROCESS : findDoubt(scope);
    }
    if (doubt != null && entry.lacksValueOf(old)) {
      member.lossLog.count(entry.key(), doubt);
    }
    return doubt == null ? base : base.maybeRecreated();
  }

  /** Returns why a table may have lost any entry without {@code clear table}, or null. */
  private LossLog.@Nullable Outcome findDoubt(Scope scope) {
    if (tables.transfers.isLate()) {
      return LossLog.Outcome.NEW_PROCESS;
    }
    if (tables.sizeLimit(scope) == Integer.MAX_VALUE) {
      return LossLog.Outcome.SIZE_UNKNOWN;
    }
    return tables.mirrors.isIncomplete(scope) ? LossLog.Outcome.NEARLY_FULL : null;
  }

  /** Handles an entry that the table's size proves to be evicted. */
  void onEvicted(OpaqueKey key) {
    // A full write into a table that has become smaller must not shrink the cluster's.
    LocalEntry local =
        isCheckedAsLeader()
                && !tables.isFullWriteRunning()
                && !tables.evictions.isSmallerThanElsewhere(key.scope())
            ? tables.get(key)
            : null;
    tables.checks.unmirrored.forget(key.scope());
    tables.mirrors.remove(key);
    if (local != null && local.origin() != LocalEntry.Origin.SENT) {
      tables.reconciler.onLost(
          new Observation.Lost(local, Observation.Cause.EVICTED, /* whileLeading= */ true), 0);
    }
  }

  /** Returns whether a whole check has run since this member began to lead. */
  private boolean isCheckedAsLeader() {
    return tables.checks.completedSinceMs() >= member.leadingSinceMs;
  }

  /**
   * Handles the entries that a check has not shown.
   *
   * @param periodic false if the check only verifies a write
   * @param intervalMs the time between two periodic checks
   */
  void onMissingEntries(boolean periodic, long intervalMs) {
    tables.summed().withdrawMissingEntries();
    boolean expected = expectation != Ancestry.Expectation.NONE;
    boolean leading =
        expected
            ? expectation == Ancestry.Expectation.LOSSES_WHILE_LEADING
            : periodic && isCheckedAsLeader();
    Map<Scope, Causes> causes = new HashMap<>();
    for (TableMirror mirror : tables.mirrors.all()) {
      causes.put(mirror.definition.scope(), new Causes(mirror, leading));
    }
    tables.checks.forEachUnseen(
        local -> {
          OpaqueKey key = local.entry().key();
          Causes table = Objects.requireNonNull(causes.get(key.scope()));
          // The search for earlier losses is over, so no later step would find this one.
          boolean wasStored =
              tables.ancestry.isDecided() && local.origin() != LocalEntry.Origin.SENT;
          Observation.Cause cause =
              expected || tables.isWritten() || wasStored
                  ? table.of(local)
                  : Observation.Cause.NOT_STORED;
          if (cause == Observation.Cause.EVICTED) {
            tables.checks.unmirrored.forget(key.scope());
          }
          tables.mirrors.remove(key);
          boolean restored =
              tables.reconciler.onLost(new Observation.Lost(local, cause, leading), intervalMs);
          if (restored
              && (cause == Observation.Cause.CLEARED_OR_EVICTED
                  || (cause == Observation.Cause.NOT_STORED && table.nearlyFull))) {
            member.lossLog.count(
                key,
                Objects.requireNonNullElse(findDoubt(key.scope()), LossLog.Outcome.NEARLY_FULL));
          }
        });
  }

  /**
   * Explains the losses of one table. Its limits are taken before the first entry leaves the
   * mirror.
   */
  private final class Causes {
    private final TableMirror mirror;
    private final boolean leading;
    private final boolean nearlyFull;
    private long @Nullable [] evictedAndEvictableMs;

    Causes(TableMirror mirror, boolean leading) {
      this.mirror = mirror;
      this.leading = leading;
      this.nearlyFull = tables.evictions.isNearlyFull(mirror.definition.scope(), mirror.size());
    }

    Observation.Cause of(LocalEntry missing) {
      Scope scope = mirror.definition.scope();
      if (evictedAndEvictableMs == null) {
        evictedAndEvictableMs =
            new long[] {
              tables.evictions.evictedUpToMs(
                  mirror, leading && member.mode.letsLeaderConfirmLosses()),
              tables.evictions.evictableUpToMs(mirror)
            };
      }
      long usedMs = missing.entry().usedMs();
      if (usedMs <= evictedAndEvictableMs[0]) {
        return Observation.Cause.EVICTED;
      }
      boolean unverified = missing.origin() == LocalEntry.Origin.SENT;
      boolean doubtful = findDoubt(scope) != null;
      if ((nearlyFull && (unverified || tables.evictions.isSmallerThanElsewhere(scope)))
          || (doubtful && unverified)) {
        return Observation.Cause.NOT_STORED;
      }
      if (doubtful || usedMs <= evictedAndEvictableMs[1]) {
        return missing.origin() == LocalEntry.Origin.SUSPECT
            ? Observation.Cause.NOT_STORED
            : Observation.Cause.CLEARED_OR_EVICTED;
      }
      return missing.origin() == LocalEntry.Origin.SUSPECT
          ? Observation.Cause.CLEARED_OR_SKIPPED
          : Observation.Cause.CLEARED;
    }
  }
}
