package io.ssyncd.haproxy.table;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.Varint;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.table.packed.PackedMap;
import io.ssyncd.table.packed.PackedMapView;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * ssyncd's copy of one stick table, for one connection. HAProxy reports neither expiry, eviction
 * nor {@code clear table}, so each entry carries a mark that shows whether the current full read
 * has seen it. Guarded by the connection's lock.
 *
 * <p>An entry is packed as {@code n u8, key[n] | mark u8 | origin u8 | usedMs i64 | serverId |
 * data}.
 */
public final class TableMirror {
  private static final List<LocalEntry.Origin> ORIGINS = List.of(LocalEntry.Origin.values());

  public final TableDefinition definition;
  public final Turnover turnover;
  private final PackedMap entries = new PackedMap(0);
  private final ByteBuffer scratch;
  private byte mark;

  /** No entry has an earlier last use. It spares most calls a pass over the entries. */
  private long oldestUseMs = Long.MAX_VALUE;

  private boolean mayHaveSentEntries;

  /** When HAProxy last reported a use of one of the table's entries. */
  public long lastUseMs;

  /**
   * An entry with an earlier last use may outlive its expiry. HAProxy schedules the removal of a
   * peer's entry for a whole {@code expire} after it arrived, and its lookups ignore the shorter
   * lifetime.
   */
  public long lateArrivalMs;

  /** Like {@link #lateArrivalMs}, but ignores the delays that do not matter for a mere session. */
  public long veryLateArrivalMs;

  /** Counts the calls of {@link #put}. */
  public long changes;

  /** Most changes follow a lookup of the same key, whose hash they reuse. */
  private @Nullable HashedKey lastLookup;

  public TableMirror(TableDefinition definition, ByteBuffer scratch) {
    this.definition = definition;
    this.turnover = new Turnover(definition.layout().expireMs());
    this.scratch = scratch;
  }

  public int size() {
    return entries.size();
  }

  public @Nullable LocalEntry get(OpaqueKey key) {
    HashedKey hashed = new HashedKey(key);
    lastLookup = hashed;
    return entries.get(hashed.encoded, hashed.hash, hashed);
  }

  /** A key in its packed form, which also unpacks its entry. Immutable. */
  private final class HashedKey implements PackedMap.RecordDecoder<LocalEntry> {
    final OpaqueKey key;
    final byte[] encoded;
    final int hash;

    HashedKey(OpaqueKey key) {
      this.key = key;
      this.encoded = RecordCodec.key(key);
      this.hash = entries.hashOf(encoded);
    }

    @Override
    public LocalEntry read(byte[] from, int at, int length) {
      return unpack(key, from, at, length);
    }
  }

  /** See {@link PackedMap#reserve}. */
  public void reserve(int entryCount) {
    entries.reserve(entryCount);
  }

  /** Stores the entry, and marks it as seen. */
  @SuppressWarnings("EnumOrdinal") // The packed form never leaves this process.
  public void put(LocalEntry local) {
    StickEntry entry = local.entry();
    changes++;
    oldestUseMs = Math.min(oldestUseMs, entry.usedMs());
    mayHaveSentEntries |= local.origin() == LocalEntry.Origin.SENT;
    HashedKey key = lastLookup;
    if (key == null || !key.key.equals(entry.key())) {
      key = new HashedKey(entry.key());
    }
    scratch.clear().put(key.encoded);
    scratch.put(mark).put((byte) local.origin().ordinal()).putLong(entry.usedMs());
    Varint.write(Integer.toUnsignedLong(entry.serverId()), scratch);
    StickEntryCodec.writeData(entry.server(), entry, scratch);
    entries.put(
        scratch.array(),
        scratch.position(),
        key.hash,
        Long.MAX_VALUE,
        PackedMap.RemovalListener.IGNORE);
  }

  /** Marks an entry as seen without unpacking it, and returns false if there is none. */
  public boolean markAsSeen(OpaqueKey key) {
    if (entries.get(
            RecordCodec.key(key), (from, at, length) -> scratch.clear().put(from, at, length))
        == null) {
      return false;
    }
    int markAt = RecordCodec.keySize(key);
    scratch.put(markAt, mark);
    if (ORIGINS.get(scratch.get(markAt + 1)) == LocalEntry.Origin.SENT) {
      scratch.put(markAt + 1, (byte) ORIGINS.indexOf(LocalEntry.Origin.VERIFIED));
    }
    entries.put(scratch.array(), scratch.position(), PackedMap.RemovalListener.IGNORE);
    return true;
  }

  public void remove(OpaqueKey key) {
    entries.remove(RecordCodec.key(key), PackedMap.RemovalListener.IGNORE);
  }

  public void markAllUnseen() {
    mark++;
  }

  /** Returns the current keys. The result stays valid without the lock, while the table changes. */
  public Iterator<OpaqueKey> keys() {
    return PackedKeyMap.keys(definition.scope(), entries);
  }

  /**
   * Visits the entries that were not stored since {@link #markAllUnseen}. The visitor may write.
   */
  public void forEachUnseen(Consumer<LocalEntry> visitor) {
    PackedMapView.Cursor cursor = entries.copyOnWriteView().cursor();
    while (cursor.next()) {
      byte[] from = cursor.bytes();
      int at = cursor.offset();
      if (from[at + 1 + (from[at] & 0xFF)] != mark) {
        visitor.accept(
            unpack(
                PackedKeyMap.unpackKey(definition.scope(), from, at), from, at, cursor.length()));
      }
    }
  }

  /** Visits the key and the last use of each older entry. The visitor must not write. */
  public void forEachUsedBefore(long limitMs, ObjLongConsumer<OpaqueKey> visitor) {
    if (oldestUseMs >= limitMs) {
      return;
    }
    oldestUseMs = Long.MAX_VALUE;
    PackedMapView.Cursor cursor = entries.copyOnWriteView().cursor();
    while (cursor.next()) {
      byte[] from = cursor.bytes();
      int at = cursor.offset();
      long usedMs = ByteBuffer.wrap(from).getLong(originOffset(from, at) + 1);
      oldestUseMs = Math.min(oldestUseMs, usedMs);
      if (usedMs < limitMs) {
        visitor.accept(PackedKeyMap.unpackKey(definition.scope(), from, at), usedMs);
      }
    }
  }

  /**
   * Returns the last use of the entry that is at this rank among the most recently used, counted
   * from 1. Returns {@link Long#MIN_VALUE} if there are fewer entries.
   */
  public long lastUseAtRank(int rank) {
    if (rank > size()) {
      return Long.MIN_VALUE;
    }
    long[] times = new long[size()];
    PackedMapView.Cursor cursor = entries.copyOnWriteView().cursor();
    for (int i = 0; cursor.next(); i++) {
      byte[] from = cursor.bytes();
      times[i] = ByteBuffer.wrap(from).getLong(originOffset(from, cursor.offset()) + 1);
    }
    Arrays.sort(times);
    return times[times.length - rank];
  }

  /** Returns the number of entries that were stored since {@link #markAllUnseen}. */
  public int seenCount() {
    int seen = 0;
    PackedMapView.Cursor cursor = entries.copyOnWriteView().cursor();
    while (cursor.next()) {
      byte[] from = cursor.bytes();
      seen += from[originOffset(from, cursor.offset()) - 1] == mark ? 1 : 0;
    }
    return seen;
  }

  /** Returns the keys of all entries except this many of the most recently used. */
  public List<OpaqueKey> keysBeyondNewest(int count) {
    long lastMs = lastUseAtRank(count + 1);
    List<OpaqueKey> tied = new ArrayList<>();
    List<OpaqueKey> older = new ArrayList<>();
    forEachUsedBefore(lastMs + 1, (key, usedMs) -> (usedMs < lastMs ? older : tied).add(key));
    // The entries' order is random, so the keys decide.
    tied.stream().sorted().limit(Math.max(0, size() - count - older.size())).forEach(older::add);
    return older;
  }

  /** Records that HAProxy has every entry that ssyncd has sent. */
  public void verifySentEntries() {
    if (!mayHaveSentEntries) {
      return;
    }
    mayHaveSentEntries = false;
    int sent = ORIGINS.indexOf(LocalEntry.Origin.SENT);
    PackedMapView.Cursor cursor = entries.copyOnWriteView().cursor();
    while (cursor.next()) {
      byte[] from = cursor.bytes();
      if (from[originOffset(from, cursor.offset())] == sent) {
        markAsSeen(PackedKeyMap.unpackKey(definition.scope(), from, cursor.offset()));
      }
    }
  }

  private static int originOffset(byte[] from, int at) {
    return at + 2 + (from[at] & 0xFF);
  }

  private LocalEntry unpack(OpaqueKey key, byte[] from, int at, int length) {
    int skipped = RecordCodec.keySize(key) + 1;
    ByteBuffer data = ByteBuffer.wrap(from, at + skipped, length - skipped);
    LocalEntry.Origin origin = ORIGINS.get(data.get());
    long usedMs = data.getLong();
    int serverId = (int) Varint.read(data);
    StickEntry entry = StickEntryCodec.readData(key, definition.layout(), usedMs, data);
    return new LocalEntry(entry.withServerId(serverId), origin);
  }
}
