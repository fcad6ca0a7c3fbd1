package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.table.TableView;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;

/**
 * What a {@link SyncMark} tells the next daemon besides its index: {@code guessedBootMs i64 |
 * length u8 | process | restored}.
 *
 * @param guessedBootMs the cluster time of the host's boot according to a daemon that has had no
 *     quorum, and otherwise 0. HAProxy has received the entries' lifetimes according to that guess.
 * @param process see {@link ProcessFacts#identity}
 * @param restored a 64-bit hash for each of the first keys that a standby has restored after {@code
 *     clear table}, and whose losses still count. The next daemon keeps the other sessions, which
 *     is safer than a guess.
 */
record MarkNote(long guessedBootMs, Bytes process, Bytes restored) {
  /** More hashes would not fit into the mark. */
  private static final int MAX_RESTORED = 24;

  /** Bounds the search for restored keys, which runs for each mark. */
  private static final int MAX_SEARCHED = 8192;

  /** Call only if the member has its replica. */
  static MarkNote of(LocalTables tables) {
    MemberState member = tables.member;
    return new MarkNote(
        member.proposer.isCaughtUp() ? 0 : bootMs(member, member.proposer.state()),
        tables.process.identity(),
        member.mode.letsLeaderConfirmLosses() ? hashRestoredKeys(member.cleared) : Bytes.EMPTY);
  }

  /** A note in another format identifies no process. */
  static MarkNote decode(Bytes note) {
    ByteBuffer from = ByteBuffer.wrap(note.toArray());
    if (note.length() <= Long.BYTES || (note.at(Long.BYTES) & 0xFF) >= note.length() - Long.BYTES) {
      return new MarkNote(0, Bytes.EMPTY, Bytes.EMPTY);
    }
    return new MarkNote(
        from.getLong(), Bytes.read(from, from.get() & 0xFF), Bytes.read(from, from.remaining()));
  }

  Bytes encode() {
    ByteBuffer to = ByteBuffer.allocate(Long.BYTES + 1 + process.length() + restored.length());
    process.writeTo(to.putLong(guessedBootMs).put((byte) process.length()));
    restored.writeTo(to);
    return Bytes.of(to.array());
  }

  private static long bootMs(MemberState member, TableView state) {
    return member.config.nowMs()
        + state.storedTimeAheadMs(Kind.HAPROXY)
        - TimeUnit.NANOSECONDS.toMillis(member.runtime.nanoTime());
  }

  /** Returns whether the cluster time has been corrected since the mark. */
  boolean hasWrongGuess(MemberState member, TableView state) {
    return guessedBootMs != 0
        && Math.abs(guessedBootMs - bootMs(member, state)) > LocalEntry.TIME_TOLERANCE_MS;
  }

  private static Bytes hashRestoredKeys(ClearedEntries cleared) {
    ByteBuffer hashes = ByteBuffer.allocate(MAX_RESTORED * Long.BYTES);
    int left = MAX_SEARCHED;
    for (Iterator<OpaqueKey> keys : cleared.keysByTable()) {
      for (; left > 0 && hashes.hasRemaining() && keys.hasNext(); left--) {
        OpaqueKey key = keys.next();
        ClearedEntries.Loss loss = cleared.get(key);
        if (loss != null && !loss.absent()) {
          hashes.putLong(hashOf(key));
        }
      }
    }
    return Bytes.of(hashes.array(), 0, hashes.position());
  }

  boolean hasRestored(OpaqueKey key) {
    long hash = hashOf(key);
    for (ByteBuffer all = ByteBuffer.wrap(restored.toArray()); all.remaining() >= Long.BYTES; ) {
      if (all.getLong() == hash) {
        return true;
      }
    }
    return false;
  }

  /** The hash must be the same in every process. */
  private static long hashOf(OpaqueKey key) {
    long hash = 0;
    for (Checksum half : List.of(new CRC32(), new CRC32C())) {
      half.update(Bytes.utf8(key.scopeName()).toArray());
      half.update(key.key().toArray());
      hash = (hash << Integer.SIZE) | half.getValue();
    }
    return hash;
  }
}
