package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.reconcile.Action;
import io.ssyncd.haproxy.reconcile.Base;
import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.reconcile.Observation;
import io.ssyncd.haproxy.reconcile.RecentAssignments;
import io.ssyncd.haproxy.reconcile.Reconciler;
import io.ssyncd.haproxy.share.ChangeProposer;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.LocalServerId;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Passes the observations of one HAProxy process to the {@link Reconciler}, and carries out its
 * actions. Does no I/O. Guarded by the connection's lock.
 */
final class EntryReconciler implements Reconciler.Facts {
  /**
   * While nothing is committed, no sweep renews a new entry, so its uses must travel as changes.
   */
  private static final long MAX_UNCOMMITTED_USE_WHILE_STUCK_MS = 1000;

  private static final Duration MIN_OUTAGE = Duration.ofSeconds(3);

  private static final Action WAIT = Action.of(Action.Effect.WAIT, null);

  private final LocalTables tables;
  private final MemberState member;
  private final ChangeProposer proposer;
  private final Reconciler rules;
  private boolean stuck;

  EntryReconciler(LocalTables tables) {
    this.tables = tables;
    this.member = tables.member;
    this.proposer = member.proposer;
    this.rules = new Reconciler(member.mode, this);
  }

  @Override
  public boolean hasDownServer(StickEntry entry) {
    return member.link.listener().hasDownServer(entry);
  }

  @Override
  public boolean isProvisional(StickEntry local, @Nullable StickEntry replicated) {
    return member.start.isProvisional(local, replicated);
  }

  @Override
  public long maxUncommittedUseMs(StickEntry entry) {
    long limitMs =
        Math.min(
            member.config.refreshMs(entry.layout()),
            tables.mirrors.of(entry.key().scope()).turnover.maxUnreplicatedMs(entry.usedMs()));
    return stuck ? Math.min(limitMs, MAX_UNCOMMITTED_USE_WHILE_STUCK_MS) : limitMs;
  }

  @Override
  public long clusterTimeOf(long localMs) {
    return proposer.clusterTimeOf(localMs);
  }

  /**
   * @param record null to look it up
   * @return null if the record does not fit the local table, which must then not change it
   */
  private ChangeProposer.@Nullable Outcome decide(
      Observation observation,
      OpaqueKey key,
      @Nullable StickEntry local,
      @Nullable StickEntry record,
      boolean propose) {
    long nowMs = member.config.nowMs();
    return proposer.reconcile(
        key,
        tables.mirrors.of(key.scope()).definition.layout(),
        local,
        record,
        replicated -> rules.decide(observation, replicated, nowMs),
        propose);
  }

  /** Handles a version of an entry that a client or an operator has produced. */
  void onChanged(Observation.Changed change, @Nullable LocalEntry before) {
    StickEntry reported = change.local();
    OpaqueKey key = reported.key();
    StickEntry current =
        before == null || before.entry().hasUnknownServer() ? null : before.entry();
    StickEntry accepted = undoIfStale(reported, current);
    boolean undone = !accepted.server().equals(reported.server());
    if (undone
        && accepted.isBlank()
        && proposer.recordOf(key, reported.layout()) == null
        && !proposer.hasPendingChange(key)) {
      tables.out.erase(reported);
      return;
    }
    ChangeProposer.Outcome outcome =
        decide(
            undone
                ? new Observation.Changed(accepted, change.base(), change.version(), change.live())
                : change,
            key,
            accepted,
            null,
            /* propose= */ true);
    Action action = outcome == null ? Action.of(Action.Effect.KEEP, null) : outcome.action();
    if (action.effect() == Action.Effect.ERASE) {
      tables.out.erase(reported);
      return;
    }
    StickEntry wanted = action.wanted();
    LocalEntry local =
        outcome == null
            ? new LocalEntry(reported, LocalEntry.Origin.LIVE)
            : reconciled(reported, change.live(), outcome);
    if (reported.hasServer()
        && wanted != null
        && !wanted.server().equals(reported.server())
        && (current == null || !current.server().equals(reported.server()))) {
      proposer.countConflict();
    }
    // After a crossing, HAProxy may have either version. A busy client's counters would cross every
    // correction again, so only a decision is worth one.
    boolean uncertain =
        current != null
            && tables.out.recentWrites.mayHaveCrossed(key)
            && !reported.hasSameDecisionsAs(current);
    boolean correct =
        wanted != null
            && (uncertain
                || !wanted.hasSameDecisionsAs(reported)
                || (action.effect() == Action.Effect.WRITE && !change.live()));
    if (wanted != null && correct && tables.out.encoder.hasReserve()) {
      tables.out.correct(
          withLocalServerId(wanted, local),
          reported,
          accepted,
          change.live() || local.isUnreported() ? local.origin() : originOfWrite(action, local));
    } else {
      tables.mirrors.put(tables.mirrors.of(key.scope()), local);
      if (correct) {
        member.due.add(key, /* mayBeBan= */ true);
      }
    }
  }

  /** Returns the entry with its previous server if only a slow response can have moved it. */
  private StickEntry undoIfStale(StickEntry entry, @Nullable StickEntry current) {
    if (!entry.hasServer() || (current != null && entry.server().equals(current.server()))) {
      return entry;
    }
    long nowMs = member.config.nowMs();
    RecentAssignments assignments = tables.out.assignments;
    if (assignments.mayBeStale(entry, current != null && current.hasServer(), nowMs)
        && !(current != null && hasDownServer(current))) {
      assignments.onUndone(entry, nowMs);
      return entry.withServerOf(current);
    }
    tables.out.onServerMayHaveChanged(entry.key(), current, entry);
    return entry;
  }

  /** Returns what the mirror holds once a changed entry has been decided. */
  private static LocalEntry reconciled(
      StickEntry entry, boolean live, ChangeProposer.Outcome outcome) {
    Action action = outcome.action();
    StickEntry wanted = action.wanted();
    if (action.effect() == Action.Effect.WAIT
        || (outcome.refused() && action.priority().isAtLeast(Action.Priority.ASSIGNMENT))) {
      return new LocalEntry(entry, LocalEntry.Origin.UNREPORTED);
    }
    if (live || wanted == null || action.effect() == Action.Effect.WRITE) {
      return new LocalEntry(entry, live ? LocalEntry.Origin.LIVE : LocalEntry.Origin.READ);
    }
    boolean copy = outcome.recorded() && action.priority() == Action.Priority.NONE;
    return new LocalEntry(
        entry.withUsedMs(wanted.usedMs()),
        copy ? LocalEntry.Origin.VERIFIED : LocalEntry.Origin.READ);
  }

  /** Proposes the changes of an unreported entry, and returns false if that must wait. */
  boolean propose(LocalEntry local) {
    return reconcile(local.entry().key(), local, null, /* propose= */ true).effect()
        != Action.Effect.WAIT;
  }

  /** Leaves HAProxy and the mirror to the caller, and returns false if the change must wait. */
  boolean proposeWithoutWriting(Observation.Changed change) {
    StickEntry local = change.local();
    ChangeProposer.Outcome outcome = decide(change, local.key(), local, null, /* propose= */ true);
    return outcome == null
        || (outcome.action().effect() != Action.Effect.WAIT && !outcome.refused());
  }

  /** Returns the base of an entry that HAProxy has created again after {@code clear table}. */
  Base baseOfCleared(StickEntry entry) {
    ChangeProposer.Outcome outcome =
        decide(new Observation.Missing(null), entry.key(), entry, null, /* propose= */ false);
    StickEntry lost = outcome == null ? null : outcome.action().wanted();

    return lost == null ? Base.ABSENT : new Base(Base.Lineage.CLEARED, lost, false);
  }

  /**
   * Decides about a key as the mirror has it, and proposes what the cluster lacks. The caller must
   * write or erase the entry.
   *
   * @param record the key's record if the caller has it and HAProxy lacks the entry
   * @param propose false if nothing may change
   */
  Action reconcile(
      OpaqueKey key, @Nullable LocalEntry local, @Nullable StickEntry record, boolean propose) {
    Observation observation =
        proposer.hasReplica() || (local == null && record != null)
            ? tables.observer.observe(key, local)
            : null;
    ChangeProposer.Outcome outcome =
        observation == null
            ? null
            : decide(observation, key, local == null ? null : local.entry(), record, propose);
    if (outcome == null) {
      return WAIT;
    }
    Action action = outcome.action();
    if (propose
        && local != null
        && observation instanceof Observation.Changed
        && action.effect() != Action.Effect.WAIT
        && action.effect() != Action.Effect.ERASE) {
      tables.mirrors.put(
          tables.mirrors.of(key.scope()), reconciled(local.entry(), /* live= */ false, outcome));
    }
    ClearedEntries.Loss loss =
        propose && outcome.replicated().entry() == null ? member.cleared.get(key) : null;
    if (loss != null && outcome.replicated().droppedMs() >= loss.usedMs()) {
      member.cleared.forget(key);
      member.lossLog.count(key, LossLog.Outcome.DELETED);
    }
    return action;
  }

  /** Handles an entry of a full read that is no copy of a record. */
  void onRead(LocalEntry local) {
    Action action = reconcile(local.entry().key(), local, null, /* propose= */ true);
    Action.Effect effect = action.effect();
    if ((effect == Action.Effect.WRITE || effect == Action.Effect.ERASE) && member.writesAtOnce()) {
      tables.observer.onRepairNeeded(local.entry(), action.wanted());
    }
  }

  /** Returns whether the cluster has deleted a version's record since its last use. */
  boolean isDeleted(StickEntry version) {
    TableLayout layout = tables.mirrors.of(version.key().scope()).definition.layout();
    ChangeProposer.Outcome outcome =
        proposer.hasReplica()
            ? decide(
                new Observation.Overwritten(version),
                version.key(),
                version.convertTo(layout, null),
                null,
                /* propose= */ false)
            : null;
    return outcome != null && outcome.action().effect() == Action.Effect.ERASE;
  }

  /**
   * Handles an entry that has left the mirror, and returns whether a full write restores it.
   *
   * @param intervalMs the time between two periodic checks
   */
  boolean onLost(Observation.Lost lost, long intervalMs) {
    StickEntry entry = lost.local().entry();
    OpaqueKey key = entry.key();
    ChangeProposer.Outcome outcome =
        proposer.hasReplica() ? decide(lost, key, entry, null, /* propose= */ false) : null;
    StickEntry held = outcome == null ? null : outcome.action().wanted();
    if (outcome == null || held == null) {
      return false;
    }
    Action.Effect effect = outcome.action().effect();
    StickEntry version = held.withUsedMs(Math.max(held.usedMs(), entry.usedMs()));
    boolean counts =
        effect != Action.Effect.WRITE
            && effect != Action.Effect.KEEP
            && effect != Action.Effect.EVICT_RECORD
            && member.cleared.size() < member.config.maxMirroredEntries();
    // A lone balancer would confirm its own doubt.
    PeerEndpoints peers = member.peers;
    counts &=
        lost.cause() != Observation.Cause.CLEARED_OR_SKIPPED
            || (peers != null && !peers.otherBalancers().isEmpty());
    if (counts) {
      member.cleared.add(
          version,
          effect != Action.Effect.CONFIRM_LOSS_AND_WRITE,
          effect == Action.Effect.DELETE_RECORD
              ? ClearedEntries.Support.CONFIRMED
              : ClearedEntries.Support.UNCONFIRMED,
          tables.checks.completedSinceMs(),
          intervalMs,
          member.config.nowMs());
      member.nextLossPollMs.updateAndGet(nextMs -> nextMs == Long.MAX_VALUE ? nextMs : 0);
    } else if (effect == Action.Effect.EVICT_RECORD) {
      // If the queue is full, new keys displace the record instead.
      boolean unused = proposer.remove(key, version.usedMs(), /* evicted= */ true);
    }
    boolean restore =
        effect == Action.Effect.CONFIRM_LOSS_AND_WRITE
            || (!counts && effect != Action.Effect.KEEP && effect != Action.Effect.EVICT_RECORD);
    if (restore) {
      tables.onEntryLost(key.scope());
    }
    return restore;
  }

  /**
   * Writes up to this many of the {@link DueKeys} and the {@link DeferredWrites} that are ready,
   * and returns whether any remain.
   */
  boolean writeDueKeys(int limit) {
    DueKeys due = member.due;
    DeferredWrites deferred = tables.out.deferred;
    if ((due.isEmpty() && !deferred.hasReady()) || !proposer.hasReplica()) {
      return false;
    }
    if (due.pollOverflow()) {
      tables.requestFullWrite();
    }
    for (int left = limit; left > 0 && tables.out.encoder.hasReserve(); left--) {
      OpaqueKey key = due.poll();
      StickEntry unqueued = key == null ? due.pollUnqueued() : null;
      OpaqueKey ready = key == null && unqueued == null ? deferred.pollReady() : null;
      if (key == null && unqueued == null && ready == null) {
        return !due.isEmpty();
      }
      if (unqueued != null) {
        addIfMissing(unqueued);
      } else if (key != null) {
        write(key, /* wasDeferred= */ false);
      } else if (ready != null) {
        write(ready, /* wasDeferred= */ true);
      }
    }
    return true;
  }

  private void write(OpaqueKey key, boolean wasDeferred) {
    if (tables.mirrors.find(key.scope()) == null) {
      return;
    }
    LocalEntry local = tables.get(key);
    Action action = reconcile(key, local, null, /* propose= */ true);
    StickEntry wanted = action.wanted();
    if (action.effect() == Action.Effect.WRITE
        && wanted != null
        && !wanted.isExpiredAt(member.config.nowMs())) {
      StickEntry entry = withLocalServerId(wanted, local);
      if (!tables.out.deferred.defer(entry, local, wasDeferred)) {
        tables.out.put(entry, local, originOfWrite(action, local));
      }
    } else if (action.effect() == Action.Effect.ERASE && local != null) {
      tables.out.erase(local.entry());
    }
  }

  /** An entry with uncommitted changes of this balancer is no copy. */
  static LocalEntry.Origin originOfWrite(Action action, @Nullable LocalEntry local) {
    return action.priority() == Action.Priority.NONE || local == null
        ? LocalEntry.Origin.SENT
        : LocalEntry.Origin.READ;
  }

  private void addIfMissing(StickEntry entry) {
    TableLayout layout = tables.layout(entry.key().scope());
    if (layout != null && layout.accepts(entry) && tables.get(entry.key()) == null) {
      tables.out.put(
          withLocalServerId(entry.convertTo(layout, null), null),
          null,
          LocalEntry.Origin.UNREPORTED);
    }
  }

  /**
   * Names the server of an entry that has only an ID, as after {@code set table}. HAProxy routes by
   * that ID, but only names are replicated. Returns any other entry unchanged.
   */
  StickEntry withServerName(StickEntry entry) {
    Scope table = entry.key().scope();
    if (entry.serverId() == 0 || entry.server().length() > 0 || tables.layout(table) == null) {
      return entry;
    }
    Bytes name = member.link.listener().serverName(table, entry.serverId());
    return new StickEntry(
        entry.key(), entry.layout(), entry.usedMs(), name, entry.serverId(), entry.values);
  }

  StickEntry withLocalServerId(StickEntry entry, @Nullable LocalEntry local) {
    return LocalServerId.assign(entry, local, each -> member.link.listener().serverId(each));
  }

  /** Proposes a later use of a record that is about to expire. */
  void renew(StickEntry record, @Nullable LocalEntry local, long usedMs) {
    OpaqueKey key = record.key();
    TableLayout layout = tables.mirrors.of(key.scope()).definition.layout();
    StickEntry known =
        local != null && local.hasTrustedServer() ? local.entry() : record.convertTo(layout, null);
    ChangeProposer.Outcome outcome =
        proposer.reconcile(
            key,
            layout,
            known,
            null,
            replicated -> {
              StickEntry held = Objects.requireNonNullElse(replicated.entry(), known);
              boolean due =
                  replicated.entry() == null || usedMs > held.usedMs() + LocalEntry.CLOCK_JITTER_MS;
              return new Action(
                  Action.Effect.KEEP,
                  held.withUsedMs(usedMs),
                  due ? Action.Priority.REFRESH : Action.Priority.NONE,
                  false);
            },
            /* propose= */ true);
    if (outcome != null && outcome.action().priority() != Action.Priority.NONE) {
      member.onReceived(key, /* urgent= */ false);
    }
  }

  /** Repeats the undone moves that left a server which is down. Call twice a second. */
  void onTick() {
    // A busy leader is no reason for more changes.
    stuck = proposer.isStuck() && proposer.lag().compareTo(MIN_OUTAGE) > 0;
    for (StickEntry move : tables.out.assignments.onTick(member.config.nowMs())) {
      LocalEntry local = tables.get(move.key());
      if (local != null
          && !local.isUnreported()
          && hasDownServer(local.entry())
          && !hasDownServer(move)
          && tables.out.encoder.hasSpace()) {
        StickEntry moved = local.entry().withServerOf(move);
        ChangeProposer.Outcome outcome =
            decide(
                new Observation.Changed(
                    moved, Base.kept(local.entry(), local.isCopy()), 0, /* live= */ true),
                move.key(),
                moved,
                null,
                /* propose= */ true);
        StickEntry wanted = outcome == null ? null : outcome.action().wanted();
        if (wanted != null) {
          tables.out.put(
              wanted.server().equals(move.server())
                  ? wanted.withServerOf(move)
                  : withLocalServerId(wanted, local),
              local,
              LocalEntry.Origin.LIVE);
        }
      }
    }
  }
}
