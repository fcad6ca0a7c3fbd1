package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Handles the records that are about to expire, because HAProxy does not report expiry. Each member
 * renews a record if it knows of a later use, and the leader deletes the others. The cost depends
 * on the number of expired records only. Guarded by the connection's lock.
 */
final class ExpirySweep {
  /** Lets a renewal reach the other balancers before their copies expire. */
  private static final long RENEWAL_LEAD_MS = 2000;

  /** How far a sweep looks ahead while the replicated state does not change. */
  private static final long IDLE_LEAD_MS = 10_000;

  /** Bounds the time for which the sweep of one table delays live updates. */
  private static final int MAX_RECORDS = 30_000;

  private final LocalTables tables;
  private final MemberState member;
  private long sweptIndex = -1;

  /** No record of the state at {@link #sweptIndex} needs a sweep before this time. */
  private long nextSweepMs;

  ExpirySweep(LocalTables tables) {
    this.tables = tables;
    this.member = tables.member;
  }

  void run() {
    tables.out.expiredSessions.onTick();
    TableView state = member.replica();
    long nowMs = member.config.nowMs();
    long horizonMs = nowMs + RENEWAL_LEAD_MS;
    if (state == null || state.hasGuessedTimes() || !mayHaveExpiredRecords(state, horizonMs)) {
      return;
    }
    boolean deletes = member.proposer.isLeader() && member.proposer.isCaughtUp();
    for (Scope scope : state.counts().keySet()) {
      if (scope.kind() == Kind.HAPROXY) {
        AtomicInteger budget = new AtomicInteger(MAX_RECORDS);
        state.visitExpiryCandidates(
            scope,
            horizonMs,
            ExpirySweep::lifetimeMs,
            record -> {
              StickEntry entry = StickEntryCodec.decode(record, tables.layout(scope));
              if (entry == null || !entry.isExpiredAt(horizonMs)) {
                return true;
              }
              sweep(entry, nowMs, deletes);
              return budget.decrementAndGet() > 0;
            });
      }
    }
  }

  private void sweep(StickEntry record, long nowMs, boolean deletes) {
    OpaqueKey key = record.key();
    TableMirror mirror = tables.mirrors.find(key.scope());
    LocalEntry local = mirror == null ? null : mirror.get(key);
    long localMs = local == null || local.isUnreported() ? 0 : local.entry().usedMs();
    long usedMs = Math.max(localMs, member.receiver.lastUseOf(key));
    if (mirror != null
        && usedMs > record.usedMs() + LocalEntry.CLOCK_JITTER_MS
        && !record.withUsedMs(usedMs).isExpiredAt(nowMs)
        && !member.cleared.isAbsent(key)) {
      tables.reconciler.renew(record, local, usedMs);
      return;
    }
    if (mirror != null
        && local != null
        && local.entry().isExpiredAt(nowMs)
        && mayOutliveExpiry(local, localMs, mirror)) {
      tables.out.eraseExpired(local.entry());
    }
    boolean awaitsReconciliation =
        local != null
            && local.isUnreported()
            && !local.entry().isExpiredAt(nowMs)
            && local.entry().usedMs() > record.usedMs();
    if (deletes
        && !awaitsReconciliation
        && record.isExpiredAt(nowMs - LocalEntry.TIME_TOLERANCE_MS)) {
      // If the queue is full, the next sweep finds the record again.
      boolean unused = member.proposer.remove(key, record.usedMs(), /* evicted= */ false);
    }
  }

  /** A session that a client has used here since its arrival expires in time. */
  private static boolean mayOutliveExpiry(LocalEntry local, long usedMs, TableMirror mirror) {
    return local.entry().mayBeBan()
        ? usedMs < mirror.lateArrivalMs
        : usedMs < mirror.veryLateArrivalMs && !local.isLive();
  }

  /** Looks ahead while the state does not change, so that an idle member can skip most sweeps. */
  private boolean mayHaveExpiredRecords(TableView state, long horizonMs) {
    long index = state.appliedIndex();
    if (index != sweptIndex) {
      sweptIndex = index;
      nextSweepMs = 0;
      return true;
    }
    if (horizonMs < nextSweepMs) {
      return false;
    }
    nextSweepMs = horizonMs + IDLE_LEAD_MS;
    for (Scope scope : state.counts().keySet()) {
      if (scope.kind() == Kind.HAPROXY && nextSweepMs > 0) {
        state.visitExpiryCandidates(
            scope,
            nextSweepMs,
            ExpirySweep::lifetimeMs,
            record -> {
              nextSweepMs = 0;
              return false;
            });
      }
    }
    return nextSweepMs == 0;
  }

  private static long lifetimeMs(SessionRecord template) {
    return StickEntryCodec.decodeHeader(template)
        .map(header -> (long) header.layout().expireMs())
        .filter(expireMs -> expireMs != 0)
        .orElse(Long.MAX_VALUE);
  }
}
