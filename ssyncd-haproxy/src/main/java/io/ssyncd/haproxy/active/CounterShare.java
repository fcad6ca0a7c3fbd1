package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.table.PackedKeyMap;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.table.packed.PackedMap;
import io.ssyncd.table.packed.PackedMapView;
import java.nio.ByteBuffer;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What one balancer has counted in one summed table (its share). Not thread-safe.
 *
 * <p>An entry is packed as {@code n u8, key[n] | mark i32 | dueMs i64 | usedMs i64 | data}. It is
 * due when it expires, or when one of its rates starts a new period.
 */
final class CounterShare {
  final Scope scope;
  final TableLayout layout;
  private final PackedMap entries = new PackedMap(0);
  private final ByteBuffer scratch;

  CounterShare(Scope scope, TableLayout layout, ByteBuffer scratch) {
    this.scope = scope;
    this.layout = layout;
    this.scratch = scratch;
  }

  int size() {
    return entries.size();
  }

  @Nullable StickEntry get(OpaqueKey key) {
    return entries.get(RecordCodec.key(key), this::unpack);
  }

  /** Returns the entry's mark, which {@link CounterStore} defines, or -1 if there is no entry. */
  int mark(OpaqueKey key) {
    Integer mark =
        entries.get(RecordCodec.key(key), (from, at, length) -> header(from, at).getInt());
    return mark == null ? -1 : mark;
  }

  /**
   * Returns the entry with the higher values of the stored one and a copy, or null if the copy adds
   * nothing.
   */
  @Nullable StickEntry raisedBy(StickEntry copy, long nowMs) {
    if (!layout.accepts(copy)) {
      return null;
    }
    StickEntry converted = copy.convertTo(layout, null);
    StickEntry known = get(copy.key());
    if (known == null || known.isExpiredAt(nowMs)) {
      return converted.isBlank() || converted.isExpiredAt(nowMs) ? null : converted;
    }
    StickEntry merged = known.mergeWith(converted, Math.max(known.usedMs(), copy.usedMs()));
    return merged.hasSameDataAs(known) ? null : merged;
  }

  /** Changes the mark of an entry, if there is one. */
  void setMark(OpaqueKey key, int mark) {
    if (entries.get(
            RecordCodec.key(key), (from, at, length) -> scratch.clear().put(from, at, length))
        != null) {
      int markAt = RecordCodec.keySize(key);
      long dueMs = scratch.putInt(markAt, mark).getLong(markAt + Integer.BYTES);
      entries.put(scratch.array(), scratch.position(), dueMs, PackedMap.RemovalListener.IGNORE);
    }
  }

  /** Stores an entry of this share's layout, without its server. */
  void put(StickEntry entry, int mark, long nowMs) {
    long dueMs =
        Math.min(entry.usedMs() + layout.expireMs(), CounterSum.nextPeriodMs(entry, nowMs));
    RecordCodec.writeKey(entry.key(), scratch.clear());
    scratch.putInt(mark).putLong(dueMs).putLong(entry.usedMs());
    StickEntryCodec.writeData(Bytes.EMPTY, entry, scratch);
    entries.put(scratch.array(), scratch.position(), dueMs, PackedMap.RemovalListener.IGNORE);
  }

  boolean remove(OpaqueKey key) {
    return entries.remove(RecordCodec.key(key), PackedMap.RemovalListener.IGNORE);
  }

  /**
   * Returns the keys whose mark is below the limit. The result stays valid while entries change.
   */
  Iterator<OpaqueKey> keysMarkedBelow(int limit) {
    PackedMapView.Cursor cursor = entries.copyOnWriteView().cursor();
    return Stream.generate(cursor::next)
        .takeWhile(found -> found)
        .filter(found -> header(cursor.bytes(), cursor.offset()).getInt() < limit)
        .map(found -> PackedKeyMap.unpackKey(scope, cursor.bytes(), cursor.offset()))
        .iterator();
  }

  Iterator<OpaqueKey> keys() {
    return keysMarkedBelow(Integer.MAX_VALUE);
  }

  /**
   * Collects some of the entries that are due. The caller must store or remove each of them.
   *
   * @param position 0, or the result of the previous call
   * @return the position at which to continue, or -1 at the end
   */
  int collectDue(long nowMs, int position, List<StickEntry> due) {
    return entries.visitDueSegments(
        nowMs,
        position,
        /* maxSegments= */ 64,
        (from, at, length) -> {
          // This runs for whole segments ten times a second, so it allocates nothing.
          int dueAt = at + 1 + (from[at] & 0xFF) + Integer.BYTES;
          long dueMs = 0;
          for (int i = dueAt; i < dueAt + Long.BYTES; i++) {
            dueMs = (dueMs << Byte.SIZE) | (from[i] & 0xFF);
          }
          if (dueMs > nowMs) {
            return dueMs;
          }
          due.add(unpack(from, at, length));
          return Long.MAX_VALUE;
        });
  }

  private static ByteBuffer header(byte[] from, int at) {
    return ByteBuffer.wrap(from).position(at + 1 + (from[at] & 0xFF));
  }

  private StickEntry unpack(byte[] from, int at, int length) {
    ByteBuffer data = header(from, at).limit(at + length);
    long usedMs = data.position(data.position() + Integer.BYTES + Long.BYTES).getLong();
    return StickEntryCodec.readData(PackedKeyMap.unpackKey(scope, from, at), layout, usedMs, data);
  }
}
