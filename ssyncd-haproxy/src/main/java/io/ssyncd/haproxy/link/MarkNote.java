package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.reconcile.ClearedEntries;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.table.TableView;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.Iterator;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;

/**
 * What a {@link SyncMark} tells the next daemon besides its index: {@code guessedBootMs i64 |
 * length u8 | process | restored}.
 *
 * @param guessedBootMs the cluster time of the host's boot according to a daemon that has had no
 *     quorum, and otherwise 0. HAProxy has received the entries' lifetimes according to that guess.
 * @param process see {@link ProcessFacts#identity}
 * @param restored a Bloom filter of the keys that a standby has restored after {@code clear table},
 *     and whose losses still count. It reveals no key, and fits into the mark however many there
 *     are. A false match deletes only an idle session that all other balancers have cleared.
 */
record MarkNote(long guessedBootMs, Bytes process, Bytes restored) {
  private static final int FILTER_BITS = 1536;

  /** This many keys set all bits of the filter. */
  private static final int MAX_KEYS = 8192;

  /** Call only if the member has its replica. */
  static MarkNote of(LocalTables tables) {
    MemberState member = tables.member;
    return new MarkNote(
        member.proposer.isCaughtUp() ? 0 : bootMs(member, member.proposer.state()),
        tables.process.identity(),
        member.mode.letsLeaderConfirmLosses() ? filterOf(member.cleared) : Bytes.EMPTY);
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

  private static Bytes filterOf(ClearedEntries cleared) {
    BitSet bits = new BitSet();
    int left = MAX_KEYS;
    for (Iterator<OpaqueKey> keys : cleared.keysByTable()) {
      for (; left > 0 && keys.hasNext(); left--) {
        OpaqueKey key = keys.next();
        ClearedEntries.Loss loss = cleared.get(key);
        if (loss != null && !loss.absent()) {
          for (int bit : bitsOf(key)) {
            bits.set(bit);
          }
        }
      }
    }
    return Bytes.of(bits.toByteArray());
  }

  boolean mayHaveRestored(OpaqueKey key) {
    for (int bit : bitsOf(key)) {
      if (bit / Byte.SIZE >= restored.length()
          || (restored.at(bit / Byte.SIZE) & (1 << (bit % Byte.SIZE))) == 0) {
        return false;
      }
    }
    return true;
  }

  /** The hash must be the same in every process. */
  private static int[] bitsOf(OpaqueKey key) {
    CRC32C crc = new CRC32C();
    crc.update(Bytes.utf8(key.scopeName()).toArray());
    crc.update(key.key().toArray());
    long hash = crc.getValue();
    return new int[] {(int) (hash % FILTER_BITS), (int) (hash / FILTER_BITS % FILTER_BITS)};
  }
}
