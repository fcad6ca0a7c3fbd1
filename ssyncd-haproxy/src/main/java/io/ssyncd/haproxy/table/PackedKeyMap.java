package io.ssyncd.haproxy.table;

import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.table.packed.PackedMap;
import io.ssyncd.table.packed.PackedMapView;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Maps keys to a few numbers, compactly enough to hold all keys of a table. Not thread-safe. */
public final class PackedKeyMap {
  private final Map<Scope, PackedMap> tables = new HashMap<>();
  private int size;

  public int size() {
    return size;
  }

  public void put(OpaqueKey key, long... values) {
    ByteBuffer record = ByteBuffer.allocate(RecordCodec.keySize(key) + values.length * Long.BYTES);
    RecordCodec.writeKey(key, record);
    record.asLongBuffer().put(values);
    PackedMap table = tables.computeIfAbsent(key.scope(), absent -> new PackedMap(0));
    size -= table.size();
    table.put(record.array(), record.capacity(), PackedMap.RemovalListener.IGNORE);
    size += table.size();
  }

  public long @Nullable [] get(OpaqueKey key) {
    PackedMap table = tables.get(key.scope());
    return table == null ? null : table.get(RecordCodec.key(key), PackedKeyMap::unpackValues);
  }

  private static long[] unpackValues(byte[] from, int at, int length) {
    int keyBytes = 1 + (from[at] & 0xFF);
    long[] values = new long[(length - keyBytes) / Long.BYTES];
    ByteBuffer.wrap(from).position(at + keyBytes).asLongBuffer().get(values);
    return values;
  }

  public void remove(OpaqueKey key) {
    PackedMap table = tables.get(key.scope());
    if (table != null && table.remove(RecordCodec.key(key), PackedMap.RemovalListener.IGNORE)) {
      size--;
      if (table.size() == 0) {
        tables.remove(key.scope());
      }
    }
  }

  /** Returns the current keys of each table. The result stays valid while the map changes. */
  public List<Iterator<OpaqueKey>> keysByTable() {
    return tables.entrySet().stream().map(table -> keys(table.getKey(), table.getValue())).toList();
  }

  static Iterator<OpaqueKey> keys(Scope scope, PackedMap table) {
    PackedMapView.Cursor cursor = table.copyOnWriteView().cursor();
    return Stream.generate(cursor::next)
        .takeWhile(found -> found)
        .map(found -> unpackKey(scope, cursor.bytes(), cursor.offset()))
        .iterator();
  }

  public static OpaqueKey unpackKey(Scope scope, byte[] from, int at) {
    return new OpaqueKey(scope, Bytes.of(from, at + 1, from[at] & 0xFF));
  }
}
