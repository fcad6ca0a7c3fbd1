package io.ssyncd.table.state;

import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.Interner;
import io.ssyncd.table.packed.PackedMapView;
import io.ssyncd.table.packed.UsedTimes;
import java.util.AbstractList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;

/**
 * An immutable point-in-time list of the records of one farm, table or map. Every access decodes
 * the record from its bytes.
 */
final class PackedRecordList extends AbstractList<SessionRecord> implements UsedTimes {
  private final Scope scope;
  private final long hashSum;
  private final PackedMapView records;

  /**
   * @param hashSum the sum of the records' hashes
   */
  PackedRecordList(Scope scope, long hashSum, PackedMapView records) {
    this.scope = scope;
    this.hashSum = hashSum;
    this.records = records;
  }

  /**
   * Decodes a stored record.
   *
   * @throws IllegalStateException if the bytes are corrupt
   */
  static SessionRecord decode(
      Scope scope, byte[] from, int offset, int length, @Nullable Interner interner) {
    try {
      return RecordCodec.read(scope, from, offset, length, interner);
    } catch (MalformedEntryException e) {
      throw new IllegalStateException(
          "cannot decode a record of "
              + scope
              + "; the cause is memory corruption or a bug in ssyncd",
          e);
    }
  }

  Scope scope() {
    return scope;
  }

  long sumOfRecordHashes() {
    return hashSum;
  }

  @Nullable SessionRecord find(SessionKey key) {
    return records.get(
        RecordCodec.key(key), (from, at, length) -> decode(scope, from, at, length, null));
  }

  PackedMapView.Cursor encodedCursor() {
    return records.cursor();
  }

  /**
   * Counts the records that share each fixed-length key prefix; for Pound, the prefix is the
   * listener and service. Returns a map from one representative record per prefix to the count.
   */
  Map<SessionRecord, Integer> countRecordsByKeyPrefix() {
    int length = RecordCodec.countedAt(scope.kind());
    Map<Long, KeyPrefixGroup> found = new HashMap<>();
    PackedMapView.Cursor each = records.cursor();
    for (int i = 0; each.next(); i++) {
      long part = 0;
      for (int at = each.offset(); at < each.offset() + length; at++) {
        part = part << 8 | each.bytes()[at] & 0xFF;
      }
      KeyPrefixGroup group = found.get(part);
      if (group == null) {
        group = new KeyPrefixGroup(get(i));
        found.put(part, group);
      }
      group.records++;
    }
    Map<SessionRecord, Integer> groups = new HashMap<>();
    found.values().forEach(group -> groups.put(group.representative, group.records));
    return groups;
  }

  private static final class KeyPrefixGroup {
    final SessionRecord representative;
    int records;

    KeyPrefixGroup(SessionRecord representative) {
      this.representative = representative;
    }
  }

  @Override
  public long[] usedTimesMs() {
    if (!RecordCodec.hasSingleTimestamp(scope.kind())) {
      return stream().mapToLong(SessionRecord::usedMs).toArray();
    }
    long[] times = new long[records.size()];
    PackedMapView.Cursor each = records.cursor();
    for (int i = 0; each.next(); i++) {
      times[i] =
          RecordCodec.readTimestampMs(scope.kind(), each.bytes(), each.offset(), each.length());
    }
    return times;
  }

  @Override
  public int size() {
    return records.size();
  }

  @Override
  public SessionRecord get(int index) {
    return decode(records.cursor(index), null);
  }

  private SessionRecord decode(PackedMapView.Cursor recordCursor, @Nullable Interner interner) {
    return decode(
        scope, recordCursor.bytes(), recordCursor.offset(), recordCursor.length(), interner);
  }

  /** Returns an iterator whose records share equal backend addresses, to save memory. */
  @Override
  public Iterator<SessionRecord> iterator() {
    PackedMapView.Cursor cursor = records.cursor();
    Interner interner = new Interner();
    return new Iterator<>() {
      private boolean more = cursor.next();

      @Override
      public boolean hasNext() {
        return more;
      }

      @Override
      public SessionRecord next() {
        if (!more) {
          throw new NoSuchElementException();
        }
        SessionRecord record = decode(cursor, interner);
        more = cursor.next();
        return record;
      }
    };
  }
}
