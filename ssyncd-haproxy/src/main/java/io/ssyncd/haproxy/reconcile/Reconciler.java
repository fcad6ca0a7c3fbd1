package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.table.Staleness;
import org.jspecify.annotations.Nullable;

/**
 * Decides what happens to one key. <b>The action is a pure function of the key's base, its local
 * value and its replicated value.</b>
 *
 * <pre>
 * local value       replicated value   action
 * equals the base   any                write or erase
 * changed           any entry          merge with {@link ValueMerge}, propose, and write the result
 * changed           deleted            erase, unless the change is a decision or a session's use
 * changed           none               propose
 * missing           any entry          write, unless "clear table" has removed it
 * lost              any entry          write, or delete the record once the loss is confirmed
 * </pre>
 *
 * <p>A local server replaces the replicated one if HAProxy has moved the client away from it, or if
 * it is down. Otherwise the two are in conflict, and the {@link Mode} decides.
 */
public final class Reconciler {
  /** Supplies the facts that no entry shows. */
  public interface Facts {
    /** Returns whether the entry's server is known to receive no clients. */
    boolean hasDownServer(StickEntry entry);

    /**
     * Returns whether HAProxy may have chosen the entry's server only because it had started empty,
     * and did not know the replicated entry yet.
     */
    boolean isProvisional(StickEntry local, @Nullable StickEntry replicated);

    /** Returns by how much a use may follow the replicated entry's without being committed. */
    long maxUncommittedUseMs(StickEntry entry);

    /** Converts a time of use to the cluster time, in which versions are given. */
    long clusterTimeOf(long localMs);
  }

  private static final Action NOTHING = Action.of(Action.Effect.KEEP, null);
  private static final Action ERASE = Action.of(Action.Effect.ERASE, null);
  private static final Action WAIT = Action.of(Action.Effect.WAIT, null);

  private final Mode mode;
  private final Facts facts;

  public Reconciler(Mode mode, Facts facts) {
    this.mode = mode;
    this.facts = facts;
  }

  public Action decide(Observation observation, Replicated replicated, long nowMs) {
    StickEntry held = replicated.entry();
    if (observation instanceof Observation.Changed changed) {
      return held == null
          ? changedWithoutRecord(changed, replicated, nowMs)
          : merge(changed, held, replicated.current());
    }
    if (observation instanceof Observation.Unchanged unchanged) {
      return held == null
          ? unchangedWithoutRecord(unchanged.local(), replicated, nowMs)
          : follow(unchanged.local(), held, replicated.current());
    }
    if (observation instanceof Observation.Overwritten overwritten) {
      // Without a record, the previous process's version may still be on its way to the log.
      return held != null
          ? Action.of(Action.Effect.WRITE, held)
          : isDeleted(overwritten.local(), replicated) ? ERASE : NOTHING;
    }
    if (held == null) {
      return NOTHING;
    }
    if (observation instanceof Observation.Lost lost) {
      return judgeLoss(lost, held);
    }
    ClearedEntries.Loss loss = ((Observation.Missing) observation).loss();
    return loss != null && loss.absent() && loss.covers(held)
        ? NOTHING
        : Action.of(Action.Effect.WRITE, held);
  }

  private Action follow(LocalEntry local, StickEntry held, boolean current) {
    StickEntry entry = local.entry();
    boolean usedLater = entry.usedMs() > held.usedMs();
    if (!current && local.origin() == LocalEntry.Origin.READ && usedLater) {
      return NOTHING;
    }
    if (usedLater
        && local.isLive()
        && !entry.server().equals(held.server())
        && isAssertive(entry, held)) {
      // The use changed nothing at the time, so it was not proposed.
      return merge(
          new Observation.Changed(entry, Base.kept(entry, false), 0, /* live= */ true),
          held,
          current);
    }
    StickEntry wanted = usedLater ? held.withUsedMs(entry.usedMs()) : held;
    return Action.of(
        local.lacksAnythingOf(wanted) ? Action.Effect.WRITE : Action.Effect.KEEP, wanted);
  }

  private Action unchangedWithoutRecord(LocalEntry local, Replicated replicated, long nowMs) {
    StickEntry entry = local.entry();
    if (replicated.hasEvicted(entry) || entry.isExpiredAt(nowMs)) {
      return NOTHING;
    }
    if (local.isCopy() || (replicated.voided() && entry.mayBeBan())) {
      return ERASE;
    }
    if (!local.isLive() && isRemnant(entry, replicated)) {
      return NOTHING;
    }
    if (isDeleted(entry, replicated)) {
      return ERASE;
    }
    // A limit has refused the entry, or its record has expired before its last use was known.
    return entry.hasUnknownServer()
        ? NOTHING
        : new Action(Action.Effect.KEEP, dated(entry, nowMs), Action.Priority.REFRESH, false);
  }

  private Action changedWithoutRecord(
      Observation.Changed change, Replicated replicated, long nowMs) {
    StickEntry local = change.local();
    StickEntry base = change.base().entry();
    if (local.isExpiredAt(nowMs)) {
      return NOTHING;
    }
    if (base != null
        && change.base().lineage() != Base.Lineage.CLEARED
        && !base.isExpiredAt(nowMs)
        && local.hasSameDecisionsAs(base)) {
      boolean deleted =
          replicated.voided()
              || isDeleted(base, replicated)
              || (change.base().replicated() && !replicated.hasEvicted(base));
      // A use before the deletion protects no session, whether or not a daemon has seen it.
      boolean idle =
          !change.live()
              && (local.usedMs() <= base.usedMs() + LocalEntry.TIME_TOLERANCE_MS
                  || (isDeleted(base, replicated) && isDeleted(local, replicated)));
      if (deleted && (idle || local.mayBeBan() || replicated.hasPurged(base))) {
        return ERASE;
      }
    }
    if (!change.live()) {
      if (isRemnant(local, replicated)) {
        return NOTHING;
      }
      if (wasDeletedWithoutBase(change, replicated)) {
        return ERASE;
      }
      // A new daemon offers evicted entries again, because a limit may have been raised.
      if (base != null && replicated.hasEvicted(local)) {
        return NOTHING;
      }
      if (change.base().lineage() == Base.Lineage.UNKNOWN && !replicated.current()) {
        return WAIT;
      }
    }
    if (local.hasUnknownServer()) {
      return WAIT;
    }
    return propose(
        change, dated(ValueMerge.mergeLocal(change, null), nowMs), null, /* write= */ false);
  }

  /** Returns whether the record was deleted after a version's last use, and before its expiry. */
  private static boolean isDeleted(StickEntry version, Replicated replicated) {
    return replicated.hasPurged(version)
        || (version.usedMs() <= replicated.droppedMs()
            && (version.usedMs() == StickEntry.UNKNOWN_TIME
                || !version.isExpiredAt(replicated.droppedMs())));
  }

  /** The deletion may have been the expiry of an older record, so a mere session stays. */
  private static boolean wasDeletedWithoutBase(Observation.Changed change, Replicated replicated) {
    StickEntry local = change.local();
    if (local.usedMs() == StickEntry.UNKNOWN_TIME
        && change.base().lineage() != Base.Lineage.UNKNOWN) {
      // The change is newer than its base, and so than the deletions that the base reflects.
      return false;
    }
    StickEntry base = change.base().entry();
    return replicated.hasPurged(local)
        || (local.mayBeBan()
            && isDeleted(local, replicated)
            && (base == null || !base.isExpiredAt(replicated.droppedMs())));
  }

  /**
   * Where HAProxy cannot delete, an entry is blanked. It stays for ever in a table without expiry.
   */
  private static boolean isRemnant(StickEntry entry, Replicated replicated) {
    return entry.layout().expireMs() == 0
        && entry.isBlank()
        && Math.max(replicated.droppedMs(), replicated.purgedMs()) != Staleness.NEVER;
  }

  private static StickEntry dated(StickEntry entry, long nowMs) {
    return entry.usedMs() == StickEntry.UNKNOWN_TIME ? entry.withUsedMs(nowMs) : entry;
  }

  private Action merge(Observation.Changed change, StickEntry held, boolean current) {
    StickEntry local = change.local();
    if (change.base().lineage() == Base.Lineage.UNKNOWN
        && !current
        && (local.server().length() > 0 || !held.hasServer())) {
      return WAIT;
    }
    // A read dates an entry too late, which must not prolong its life.
    boolean usedLater =
        local.usedMs() > held.usedMs() + (change.live() ? 0 : LocalEntry.TIME_TOLERANCE_MS);
    StickEntry merged =
        ValueMerge.mergeLocal(change, held).withUsedMs(usedLater ? local.usedMs() : held.usedMs());
    if (!keepsLocalServer(change, held, usedLater)) {
      merged = merged.withServerOf(held);
    }
    boolean write = new LocalEntry(local, LocalEntry.Origin.READ).lacksAnythingOf(merged);
    return propose(change, merged, held, write);
  }

  private boolean keepsLocalServer(Observation.Changed change, StickEntry held, boolean usedLater) {
    StickEntry local = change.local();
    if (!local.hasServer()) {
      return false;
    }
    if (!held.hasServer() || held.server().equals(local.server())) {
      return true;
    }
    StickEntry base = change.base().entry();
    // A request that an empty HAProxy has routed can end after the entry's arrival, which looks
    // like a move. In active-active mode, RecentAssignments has already undone that.
    if (base != null
        && base.server().equals(held.server())
        && change.base().lineage() != Base.Lineage.MAYBE_RECREATED
        && !(mode.prefersLaterUse() && facts.isProvisional(local, held))) {
      return true;
    }
    boolean chosen = base == null || !base.server().equals(local.server());
    return (chosen && facts.hasDownServer(held) && !facts.hasDownServer(local))
        || ((usedLater || change.live()) && isAssertive(local, held));
  }

  private boolean isAssertive(StickEntry local, @Nullable StickEntry held) {
    return mode.prefersLaterUse() && local.hasServer() && !facts.isProvisional(local, held);
  }

  private Action propose(
      Observation.Changed change, StickEntry merged, @Nullable StickEntry held, boolean write) {
    // The other balancers may have cleared the entry too, and must not delete its new version.
    Action.Priority priority =
        change.base().lineage() == Base.Lineage.CLEARED
            ? Action.Priority.DECISION
            : priorityOf(merged, held);
    boolean assertive =
        priority.isAtLeast(Action.Priority.COUNTERS)
            && change.live()
            && merged.server().equals(change.local().server())
            && isAssertive(merged, held);
    return new Action(
        write ? Action.Effect.WRITE : Action.Effect.KEEP, merged, priority, assertive);
  }

  private Action.Priority priorityOf(StickEntry merged, @Nullable StickEntry held) {
    StickEntry before =
        held == null ? StickEntry.blank(merged.key(), merged.layout(), merged.usedMs()) : held;
    if (merged.differsInABan(before)) {
      return Action.Priority.DECISION;
    }
    if (!merged.server().equals(before.server())
        || (held == null && !merged.layout().storesServer)) {
      return Action.Priority.ASSIGNMENT;
    }
    long laterMs = merged.usedMs() - before.usedMs();
    if (laterMs > facts.maxUncommittedUseMs(merged)) {
      return Action.Priority.REFRESH;
    }
    // A tracking rule creates an entry before its server is known, which would need a second
    // commit.
    if (held == null || merged.differenceFrom(held) != StickEntry.Difference.NONE) {
      return Action.Priority.COUNTERS;
    }
    return laterMs > LocalEntry.CLOCK_JITTER_MS ? Action.Priority.USE : Action.Priority.NONE;
  }

  private Action judgeLoss(Observation.Lost lost, StickEntry held) {
    LocalEntry local = lost.local();
    boolean changedSince =
        (!held.hasSameDecisionsAs(local.entry()) && !local.entry().hasUnknownServer())
            || hasLaterDecision(held, local);
    boolean usedSince =
        local.hasTime() && held.usedMs() > local.entry().usedMs() + LocalEntry.TIME_TOLERANCE_MS;
    boolean alone =
        mode.letsLeaderConfirmLosses() && lost.whileLeading() && !changedSince && !usedSince;
    Action.Effect effect =
        switch (lost.cause()) {
          // Restoring it would evict another entry.
          case EVICTED -> alone ? Action.Effect.EVICT_RECORD : Action.Effect.KEEP;
          case CLEARED_OR_SKIPPED ->
              changedSince
                  ? Action.Effect.WRITE
                  : held.isSession()
                      ? Action.Effect.CONFIRM_LOSS_AND_WRITE
                      : Action.Effect.CONFIRM_LOSS;
          case NOT_STORED -> Action.Effect.WRITE;
          case CLEARED_OR_EVICTED -> alone ? Action.Effect.DELETE_RECORD : Action.Effect.WRITE;
          case CLEARED ->
              alone
                  ? Action.Effect.DELETE_RECORD
                  : changedSince
                      ? Action.Effect.WRITE
                      // A standby must not lack a session at a failover, but a restored ban would
                      // undo the command.
                      : mode.letsLeaderConfirmLosses() && held.isSession()
                          ? Action.Effect.CONFIRM_LOSS_AND_WRITE
                          : Action.Effect.CONFIRM_LOSS;
        };
    return Action.of(effect, held);
  }

  /**
   * Detects a decision that repeats the local values, such as a second ban. A later version alone
   * proves nothing, because a wrong guess of the cluster time can have set it.
   */
  private boolean hasLaterDecision(StickEntry held, LocalEntry local) {
    if (!local.hasTime()) {
      return false;
    }
    long usedMs = local.entry().usedMs() + LocalEntry.CLOCK_JITTER_MS;
    return held.usedMs() > usedMs && held.latestVersion() > facts.clusterTimeOf(usedMs);
  }
}
