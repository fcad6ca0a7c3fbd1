package io.ssyncd.haproxy.link;

import io.ssyncd.table.TableView;
import java.util.Objects;

/**
 * Saves the log index up to which HAProxy has all records, so that the next daemon has a base for
 * each entry; see {@link Ancestry}. Guarded by the connection's lock.
 */
final class SyncMark {
  private final LocalTables tables;

  /** The sink has been told of every entry up to this index, because a tick has passed since. */
  private long appliedAtLastTick;

  private long candidate = -1;
  private long barrier;
  private long saved = -1;

  SyncMark(LocalTables tables) {
    this.tables = tables;
  }

  /** Call before the tick's barrier, unless a write is running. */
  void onTick() {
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
