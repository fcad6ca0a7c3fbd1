package io.ssyncd.haproxy.link;

import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Bytes;
import io.ssyncd.table.TableView;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * Saves the log index up to which HAProxy has all records, so that the next daemon has a base for
 * each entry; see {@link Ancestry}. Guarded by the connection's lock.
 */
final class SyncMark {
  /** Spaces the marks that follow bans, and the attempts while a write is outstanding. */
  private static final long MIN_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private final LocalTables tables;

  /** Whether the next mark should not wait for the tick. */
  private volatile boolean requested;

  private long notBeforeNanos;

  /** The sink has been told of every entry up to this index, because a tick has passed since. */
  private long appliedAtLastTick;

  private long candidate = -1;
  private long barrier;
  private long saved = -1;
  private Bytes note = Bytes.EMPTY;

  SyncMark(LocalTables tables) {
    this.tables = tables;
    this.notBeforeNanos = tables.member.runtime.nanoTime();
  }

  /**
   * Thread-safe. Without a ban in the base, lifting it after a crash of the daemon would go
   * unnoticed.
   */
  void request() {
    requested = true;
  }

  /** Starts a requested mark, and returns the nanoseconds until the next attempt. */
  long startIfRequested(long nowNanos) {
    if (requested && nowNanos - notBeforeNanos >= 0) {
      notBeforeNanos = nowNanos + MIN_INTERVAL_NANOS;
      requested = false;
      long index = prepare();
      if (index < 0) {
        requested = true;
      } else {
        candidate = index;
        barrier = tables.out.sendBarrier();
      }
    }
    return requested ? notBeforeNanos - nowNanos : Long.MAX_VALUE;
  }

  /** Call before the tick's barrier, unless a write is running. */
  void onTick() {
    requested = false;
    TableView state = tables.member.replica();
    candidate = prepare();
    appliedAtLastTick =
        state == null || !tables.member.proposer.isCaughtUp() ? 0 : state.appliedIndex();
  }

  void onBarrierSent(long sent) {
    barrier = sent;
  }

  void saveIfConfirmed() {
    if (candidate > saved && tables.out.hasPassed(barrier)) {
      save(candidate);
    }
  }

  /** Call when the daemon stops, unless a write is running. */
  void saveNow() {
    long index = prepare();
    if (index > saved && tables.out.encoder.pending().position() == 0) {
      save(index);
    }
  }

  private void save(long index) {
    saved = index;
    Objects.requireNonNull(tables.member.proposer.channel()).markSynced(index, note);
  }

  /**
   * Marks a confirmed full write of a daemon that has had no quorum. Without a leader, the replica
   * cannot have changed during that write.
   */
  static void saveIfWithoutQuorum(LocalTables tables) {
    MemberState member = tables.member;
    TableView state = member.replica();
    PeerEndpoints peers = member.peers;
    if (state == null
        || peers == null
        || peers.leader() != null
        || member.proposer.isCaughtUp()
        || !tables.ancestry.isSettled()) {
      return;
    }
    Objects.requireNonNull(member.proposer.channel())
        .markSynced(state.appliedIndex(), MarkNote.of(tables).encode());
  }

  /** Updates the note, and returns the index to mark or -1. A new note needs a new mark. */
  private long prepare() {
    long index = findIndex();
    Bytes current = index < 0 ? note : MarkNote.of(tables).encode();
    if (!current.equals(note)) {
      note = current;
      saved = -1;
    }
    return index;
  }

  /** Returns -1 if HAProxy may lack any record. */
  private long findIndex() {
    MemberState member = tables.member;
    long written = member.link.listener().writtenIndex(tables);
    return written >= 0
            && tables.ancestry.isSettled()
            && member.proposer.isCaughtUp()
            && member.due.isEmpty()
            && tables.out.deferred.isSettled()
            && member.erasures.isSettled()
        ? Math.max(written, appliedAtLastTick)
        : -1;
  }
}
