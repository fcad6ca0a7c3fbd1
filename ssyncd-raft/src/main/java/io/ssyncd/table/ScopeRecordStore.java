package io.ssyncd.table;

import io.ssyncd.log.RecordCodec;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.packed.PackedMap;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Stores the records of one farm, table or map, encoded by {@link RecordCodec}, and maintains their
 * digest. Not thread-safe.
 */
final class ScopeRecordStore {
  private final Scope scope;
  private final long seed;
  private final ByteBuffer buffer;
  private final PackedMap records;
  private long hashSum;

  /**
   * Creates an empty store.
   *
   * @param buffer scratch space for encoding one record, owned by the writing thread
   */
  ScopeRecordStore(Scope scope, ByteBuffer buffer) {
    this.scope = scope;
    this.seed = TableDigest.hashSeedFor(scope);
    this.buffer = buffer;
    this.records = new PackedMap(RecordCodec.countedAt(scope.kind()));
  }

  void put(SessionRecord record) {
    buffer.clear();
    RecordCodec.write(record, buffer);
    put(buffer.array(), buffer.position());
  }

  /** Adds or replaces a record. The first {@code length} bytes of the array hold its encoding. */
  void put(byte[] record, int length) {
    if (records.put(record, length, this::subtractRecordFromDigest)) {
      hashSum += TableDigest.hash(seed, record, 0, length);
    }
  }

  void delete(SessionKey key) {
    records.remove(RecordCodec.key(key), this::subtractRecordFromDigest);
  }

  private void subtractRecordFromDigest(byte[] from, int at, int length) {
    hashSum -= TableDigest.hash(seed, from, at, length);
  }

  @Nullable SessionRecord get(SessionKey key) {
    return records.get(
        RecordCodec.key(key),
        (from, at, length) -> PackedRecordList.decode(scope, from, at, length, null));
  }

  Scope scope() {
    return scope;
  }

  int size() {
    return records.size();
  }

  /** Returns the size of the records in a snapshot, where each has a two-byte length prefix. */
  long snapshotBytes() {
    return records.recordBytes() + (long) Short.BYTES * records.size();
  }

  long sumOfRecordHashes() {
    return hashSum;
  }

  /** Returns a point-in-time view of the records, which later changes do not affect. */
  PackedRecordList records() {
    return new PackedRecordList(scope, hashSum, records.copyOnWriteView());
  }
}
