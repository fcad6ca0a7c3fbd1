package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.peers.PeerEncoder;
import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.reconcile.RecentAssignments;
import io.ssyncd.haproxy.reconcile.RecentWrites;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.TableMirror;
import io.ssyncd.session.OpaqueKey;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the changes and barriers for one HAProxy process, and keeps the mirrors equal to what it
 * will hold. Does no I/O. Guarded by the connection's lock.
 */
final class EntryWriter {
  /** An entry that arrives later than this outlives its expiry noticeably. */
  private static final long MAX_DELAY_MS = 500;

  /**
   * A session may outlive its expiry by this much, or by a quarter of a short {@code expire}. The
   * usual delays of replication then cause no admin commands.
   */
  private static final long MAX_SESSION_DELAY_MS = 5000;

  final PeerEncoder encoder = new PeerEncoder();
  final RecentWrites recentWrites = new RecentWrites();

  /** Stays empty where the later use wins. */
  final RecentAssignments assignments = new RecentAssignments();

  final ExpiredSessions expiredSessions;
  final DeferredWrites deferred;

  private final LocalTables tables;
  private final MemberState member;
  private long barriersSent;
  private long barriersPassed;
  private long lastBarrierNeeded;

  EntryWriter(LocalTables tables) {
    this.tables = tables;
    this.member = tables.member;
    this.expiredSessions = new ExpiredSessions(tables);
    this.deferred = new DeferredWrites(tables);
  }

  /**
   * Sends a message that HAProxy confirms after it has processed all earlier messages and sent its
   * pending updates. Acknowledgements cannot do this, because only accepted updates get one.
   */
  long sendBarrier() {
    return sendBarrier(PeerProtocol.RESYNC_PARTIAL);
  }

  long sendBarrier(int code) {
    encoder.control(code);
    return ++barriersSent;
  }

  /**
   * Until a written ban is confirmed, lifting it would look like an update from before the write.
   */
  void sendBarrierIfNeeded() {
    if (lastBarrierNeeded > barriersSent) {
      sendBarrier();
    }
  }

  void onBarrierConfirmed() {
    barriersPassed = Math.min(barriersPassed + 1, barriersSent);
    recentWrites.onBarrierPassed(barriersPassed);
  }

  boolean hasPassed(long barrier) {
    return barriersPassed >= barrier;
  }

  /**
   * Sends an entry that has the local table's layout and server ID.
   *
   * @param before what HAProxy has
   */
  void put(StickEntry entry, @Nullable LocalEntry before, LocalEntry.Origin origin) {
    StickEntry old = before == null ? null : before.entry();
    send(entry, old, old, origin);
  }

  /**
   * Replaces an entry that HAProxy has just reported.
   *
   * @param accepted the reported entry after an undo, which must not protect its server for longer
   */
  void correct(
      StickEntry entry, StickEntry reported, StickEntry accepted, LocalEntry.Origin origin) {
    send(entry, reported, accepted, origin);
  }

  private void send(
      StickEntry entry,
      @Nullable StickEntry old,
      @Nullable StickEntry accepted,
      LocalEntry.Origin origin) {
    OpaqueKey key = entry.key();
    TableMirror mirror = tables.mirrors.of(key.scope());
    long nowMs = member.config.nowMs();
    encoder.replace(mirror.definition, old, entry, nowMs);
    tables.mirrors.put(mirror, new LocalEntry(entry, origin));
    member.erasures.cancel(key);
    boolean refill = old == null && tables.isFullWriteRunning();
    if (member.cleared.onWritten(entry)) {
      member.lossLog.count(key, LossLog.Outcome.IN_USE);
    }
    if (old == null && nowMs - entry.usedMs() > MAX_DELAY_MS) {
      mirror.lateArrivalMs = nowMs - MAX_DELAY_MS;
      if (nowMs - entry.usedMs() > Math.min(MAX_SESSION_DELAY_MS, entry.layout().expireMs() / 4)) {
        mirror.veryLateArrivalMs = mirror.lateArrivalMs;
      }
    }
    if (refill && !tables.isWritten()) {
      recentWrites.onUnrecordedWrite(barriersSent + 1);
      if (entry.mayBeBan()) {
        member.lossLog.count(key, LossLog.Outcome.NEW_PROCESS);
      }
    } else {
      recentWrites.onWrite(old, entry, barriersSent + 1);
      boolean decides =
          old == null
              ? entry.differsInABan(StickEntry.blank(key, entry.layout(), nowMs))
              : !entry.hasSameDecisionsAs(old);
      lastBarrierNeeded = decides ? barriersSent + 1 : lastBarrierNeeded;
      onServerMayHaveChanged(key, accepted, entry);
    }
    if (refill && entry.hasServer() && !member.mode.prefersLaterUse()) {
      assignments.onRestored(key, nowMs);
    }
    tables.observer.onWritten(key);
  }

  void onServerMayHaveChanged(
      OpaqueKey key, @Nullable StickEntry before, @Nullable StickEntry after) {
    if (!member.mode.prefersLaterUse()) {
      assignments.onChanged(key, before, after, member.config.nowMs());
    }
  }

  /** Has the {@link Eraser} delete an entry that HAProxy holds. */
  void erase(StickEntry entry) {
    tables.mirrors.remove(entry.key());
    member.erasures.add(entry.key(), Erasures.Reason.DELETED, entry.hashOfDecisions());
    onServerMayHaveChanged(entry.key(), entry, null);
    tables.observer.onWritten(entry.key());
  }

  /** Deletes an expired entry that HAProxy may keep. Only a possible ban is urgent. */
  void eraseExpired(StickEntry entry) {
    if (entry.mayBeBan()) {
      tables.mirrors.remove(entry.key());
      member.erasures.add(entry.key(), Erasures.Reason.EXPIRED, 0);
    } else {
      expiredSessions.add(entry.key());
    }
  }

  /** Call after a deletion, which may have removed a newer entry than it was meant for. */
  void rewriteIfMirrored(OpaqueKey key) {
    LocalEntry newer = tables.get(key);
    if (newer != null && !newer.entry().hasUnknownServer()) {
      put(newer.entry(), newer, newer.origin());
    }
  }

  void blank(OpaqueKey key) {
    encoder.blank(tables.mirrors.of(key.scope()).definition, key);
    tables.checks.unmirrored.add(key);
    tables.observer.onWritten(key);
  }
}
