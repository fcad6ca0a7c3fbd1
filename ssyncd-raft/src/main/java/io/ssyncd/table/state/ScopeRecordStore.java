package io.ssyncd.table.state;

import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.Staleness;
import io.ssyncd.table.packed.PackedMap;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Stores the records of one farm, table or map, encoded by {@link RecordCodec}, and maintains their
 * digest, their counts by target and their expiry deadlines. Not thread-safe.
 */
final class ScopeRecordStore {
  /** Limits one step of an expiry sweep to about a millisecond, because it blocks log entries. */
  private static final int SEGMENTS_PER_SWEEP_STEP = 64;

  private final Scope scope;
  private final long seed;
  private final ByteBuffer buffer;
  private final PackedMap records;
  private final TargetGroups targets;
  private final PackedMap.RemovalListener removalListener = this::onRecordRemoved;
  private final PackedMap.RecordDecoder<SessionRecord> decoder;
  private long hashSum;

  /** The latest use of any record that was evicted, or {@link Staleness#NEVER}. Replicated. */
  long evictedUpToMs = Staleness.NEVER;

  /**
   * @param buffer scratch space for encoding one record, owned by the writing thread
   */
  ScopeRecordStore(Scope scope, ByteBuffer buffer) {
    this.scope = scope;
    this.seed = TableDigest.hashSeedFor(scope);
    this.buffer = buffer;
    this.decoder = (from, at, length) -> PackedRecordList.decode(scope, from, at, length, null);
    this.targets = new TargetGroups(scope);
    this.records = new PackedMap(RecordCodec.countedAt(scope.kind()));
  }

  void put(SessionRecord record) {
    buffer.clear();
    RecordCodec.write(record, buffer);
    put(buffer.array(), buffer.position());
  }

  /** Adds or replaces a record. The first {@code length} bytes of the array hold its encoding. */
  void put(byte[] record, int length) {
    // Count the new version first, so that updating a group's only record keeps the group.
    long deadlineMs = targets.add(record, 0, length);
    if (records.put(record, length, deadlineMs, removalListener)) {
      hashSum += TableDigest.hash(seed, record, 0, length);
    } else {
      targets.remove(record, 0, length);
    }
  }

  void delete(SessionKey key) {
    records.remove(RecordCodec.key(key), removalListener);
  }

  void evict(SessionKey key) {
    records.remove(
        RecordCodec.key(key),
        (from, at, length) -> {
          long usedMs = RecordCodec.readTimestampMs(scope.kind(), from, at, length);
          evictedUpToMs = Math.max(evictedUpToMs, usedMs);
          onRecordRemoved(from, at, length);
        });
  }

  /** Returns the share of {@link #evictedUpToMs} in the digest, which is 0 without evictions. */
  long evictionDigest() {
    if (evictedUpToMs == Staleness.NEVER) {
      return 0;
    }
    byte[] time = ByteBuffer.allocate(Long.BYTES).putLong(evictedUpToMs).array();
    return TableDigest.hash(seed, time, time.length);
  }

  private void onRecordRemoved(byte[] from, int at, int length) {
    hashSum -= TableDigest.hash(seed, from, at, length);
    targets.remove(from, at, length);
  }

  TargetGroups targets() {
    return targets;
  }

  /**
   * Runs one step of an expiry sweep, and adds the records whose deadline has come to {@code due}.
   *
   * @param position 0, or the result of the previous step
   * @return the position of the next step, or -1 if the sweep is complete
   */
  int collectDueRecords(
      long nowMs,
      Map<SessionRecord, Long> lifetimeMsByTemplate,
      int position,
      List<SessionRecord> due) {
    if (targets.setLifetimes(lifetimeMsByTemplate)) {
      records.invalidateDeadlines();
    }
    return records.visitDueSegments(
        nowMs,
        position,
        SEGMENTS_PER_SWEEP_STEP,
        (from, at, length) -> {
          long deadlineMs = targets.deadlineMs(from, at, length);
          if (deadlineMs <= nowMs) {
            due.add(PackedRecordList.decode(scope, from, at, length, null));
          }
          return deadlineMs;
        });
  }

  @Nullable SessionRecord get(SessionKey key) {
    return records.get(RecordCodec.key(key), decoder);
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
