package io.ssyncd.table.state;

import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.packed.PackedMapView;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * Partitions the records of one farm, table or map into hash buckets, each with a digest. Two
 * members compare the bucket digests to locate differences with little network traffic.
 *
 * <p>The two members may run different releases. A change to the hash function therefore requires a
 * new version of the request that fetches the digests.
 *
 * <p>Immutable. Construction takes about 0.1 s per million records.
 */
public final class ScopeBuckets {
  /** The maximum number of buckets, chosen so that all bucket digests fit into one response. */
  public static final int MAX_BUCKETS = 1 << 14;

  private static final int RECORDS_PER_BUCKET = 32;

  private static final Comparator<SessionRecord> BY_KEY = (a, b) -> a.key().order(b.key());

  private final PackedRecordList records;

  /** Indexes into the record list, grouped by bucket. */
  private final int[] recordIndexes;

  /**
   * The offset of each bucket in {@link #recordIndexes}, followed by the end offset of the last
   * bucket.
   */
  private final int[] bucketStarts;

  private final long[] digests;

  private ScopeBuckets(PackedRecordList records, int count) {
    this.records = records;
    this.recordIndexes = new int[records.size()];
    this.bucketStarts = new int[count + 1];
    this.digests = new long[count];
    int[] buckets = new int[recordIndexes.length];
    long seed = TableDigest.hashSeedFor(records.scope());
    int countedAt = RecordCodec.countedAt(records.scope().kind());
    PackedMapView.Cursor each = records.encodedCursor();
    for (int i = 0; each.next(); i++) {
      int keyLength = countedAt + 1 + (each.bytes()[each.offset() + countedAt] & 0xFF);
      long keyHash = TableDigest.hash(0, each.bytes(), each.offset(), keyLength);
      buckets[i] = (int) keyHash & (count - 1);
      bucketStarts[buckets[i]]++;
      digests[buckets[i]] += TableDigest.hash(seed, each.bytes(), each.offset(), each.length());
    }
    for (int i = 1; i <= count; i++) {
      bucketStarts[i] += bucketStarts[i - 1];
    }
    // Finish the counting sort by putting each record's index into its bucket. Each bucket is
    // filled from its end backwards, so the bucket's offset ends up at the bucket's start.
    for (int i = buckets.length - 1; i >= 0; i--) {
      recordIndexes[--bucketStarts[buckets[i]]] = i;
    }
  }

  /** Returns a suitable bucket count, a power of two, for the given number of records. */
  public static int countFor(long records) {
    long wanted = Math.max(1, records / RECORDS_PER_BUCKET);
    return (int) Math.min(MAX_BUCKETS, Long.highestOneBit(wanted));
  }

  /**
   * Returns whether {@code count} is a valid bucket count: a power of two up to {@link
   * #MAX_BUCKETS}.
   */
  public static boolean isCount(int count) {
    return count >= 1 && count <= MAX_BUCKETS && Integer.bitCount(count) == 1;
  }

  /**
   * Partitions records into buckets.
   *
   * @param records the records of {@code scope}, without duplicate keys
   * @param count the number of buckets, see {@link #isCount}
   */
  public static ScopeBuckets of(Scope scope, List<SessionRecord> records, int count) {
    if (!isCount(count)) {
      throw new IllegalArgumentException(count + " is not a valid number of hash buckets");
    }
    return new ScopeBuckets(toPackedRecords(scope, records), count);
  }

  private static PackedRecordList toPackedRecords(Scope scope, List<SessionRecord> records) {
    if (records instanceof PackedRecordList packed) {
      return packed;
    }
    ScopeRecordStore table =
        new ScopeRecordStore(scope, ByteBuffer.allocate(RecordCodec.MAX_RECORD_BYTES));
    records.forEach(table::put);
    return table.records();
  }

  public int count() {
    return digests.length;
  }

  /** Returns the sum of the hashes of the bucket's records. */
  public long digest(int bucket) {
    return digests[bucket];
  }

  /** Returns the bucket's records, sorted by key. */
  public List<SessionRecord> records(int bucket) {
    return Arrays.stream(recordIndexes, bucketStarts[bucket], bucketStarts[bucket + 1])
        .mapToObj(records::get)
        .sorted(BY_KEY)
        .toList();
  }
}
