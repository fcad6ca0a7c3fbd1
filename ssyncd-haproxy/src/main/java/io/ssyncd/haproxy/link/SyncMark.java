package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.table.TableView;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * Saves the log index up to which HAProxy has all records, so that the next daemon has a base for
 * each entry; see {@link Ancestry}. Guarded by the connection's lock.
 *
 * <p>The mark's note is the identity of HAProxy's process. A daemon that has had no quorum may have
 * guessed the cluster time, and so the entries' lifetimes. Its note starts with {@code 0 u8 |
 * cluster time at the host's boot i64}, so that the next daemon notices a correction.
 */
final class SyncMark {
  /** Spaces the marks that follow bans, and the attempts while a write is outstanding. */
  private static final long MIN_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private static final int GUESS_BYTES = 1 + Long.BYTES;

  private final LocalTables tables;

  /** Whether the next mark should not wait for the tick. */
  private volatile boolean requested;

  private long notBeforeNanos;

  /** The sink has been told of every entry up to this index, because a tick has passed since. */
  private long appliedAtLastTick;

  private long candidate = -1;
  private long barrier;
  private long saved = -1;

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
      long index = findIndex();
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
    candidate = findIndex();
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
    long index = findIndex();
    if (index > saved && tables.out.encoder.pending().position() == 0) {
      save(index);
    }
  }

  private void save(long index) {
    saved = index;
    Objects.requireNonNull(tables.member.proposer.channel())
        .markSynced(index, tables.process.identity());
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
    Bytes process = tables.process.identity();
    ByteBuffer note = ByteBuffer.allocate(GUESS_BYTES + process.length());
    process.writeTo(note.put((byte) 0).putLong(bootTimeMs(member, state)));
    Objects.requireNonNull(member.proposer.channel())
        .markSynced(state.appliedIndex(), Bytes.of(note.array()));
  }

  private static long bootTimeMs(MemberState member, TableView state) {
    return member.config.nowMs()
        + state.storedTimeAheadMs(Kind.HAPROXY)
        - TimeUnit.NANOSECONDS.toMillis(member.runtime.nanoTime());
  }

  private static boolean hasGuess(Bytes note) {
    return note.length() >= GUESS_BYTES && note.at(0) == 0;
  }

  /** Returns the {@link ProcessFacts#identity} of the marked process. */
  static Bytes processOf(SyncedReplica base) {
    Bytes note = base.note();
    return hasGuess(note)
        ? Bytes.of(note.toArray(), GUESS_BYTES, note.length() - GUESS_BYTES)
        : note;
  }

  /** Returns whether HAProxy received the records with lifetimes that have proved wrong. */
  static boolean hasWrongLifetimes(SyncedReplica base, MemberState member) {
    return hasGuess(base.note())
        && Math.abs(
                ByteBuffer.wrap(base.note().toArray()).getLong(1)
                    - bootTimeMs(member, base.records()))
            > LocalEntry.TIME_TOLERANCE_MS;
  }

  /** Returns -1 if HAProxy may lack any record. */
  private long findIndex() {
    MemberState member = tables.member;
    long written = member.link.listener().writtenIndex(tables);
    return written >= 0
            && tables.ancestry.isSettled()
            && member.proposer.isCaughtUp()
            && member.due.isEmpty()
            && member.erasures.isSettled()
        ? Math.max(written, appliedAtLastTick)
        : -1;
  }
}
