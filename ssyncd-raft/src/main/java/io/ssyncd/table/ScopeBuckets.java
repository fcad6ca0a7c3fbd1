package io.ssyncd.table;

import io.ssyncd.log.RecordCodec;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.packed.PackedView;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * The records of a scope in buckets, by a hash of their keys, each with the sum of its records'
 * hashes: two members that hold nearly the same find out by little talk where they differ. Members
 * of different releases compare buckets: a change of the hash needs a new version of the question.
 *
 * <p>Immutable; to make one for a million records takes about 0.1 s.
 */
public final class ScopeBuckets {
  /** The most buckets: their digests are to fit into one answer. */
  public static final int MAX_BUCKETS = 1 << 14;

  private static final int RECORDS_PER_BUCKET = 32;

  private static final Comparator<SessionRecord> BY_KEY = (a, b) -> a.key().order(b.key());

  private final ScopeRecords records;

  /** Places of records, bucket by bucket. */
  private final int[] places;

  /** Where the places of each bucket begin, and where the last one's end. */
  private final int[] starts;

  private final long[] digests;

  private ScopeBuckets(ScopeRecords records, int count) {
    this.records = records;
    this.places = new int[records.size()];
    this.starts = new int[count + 1];
    this.digests = new long[count];
    int[] buckets = new int[places.length];
    long seed = TableDigest.seed(records.scope());
    int countedAt = RecordCodec.countedAt(records.scope().kind());
    PackedView.Cursor each = records.bytes();
    for (int i = 0; each.next(); i++) {
      int keyLength = countedAt + 1 + (each.bytes()[each.at() + countedAt] & 0xFF);
      long keyHash = TableDigest.hash(0, each.bytes(), each.at(), keyLength);
      buckets[i] = (int) keyHash & (count - 1);
      starts[buckets[i]]++;
      digests[buckets[i]] += TableDigest.hash(seed, each.bytes(), each.at(), each.length());
    }
    for (int i = 1; i <= count; i++) {
      starts[i] += starts[i - 1];
    }
    // From the last one on, so that each start comes to stand where its bucket begins.
    for (int i = buckets.length - 1; i >= 0; i--) {
      places[--starts[buckets[i]]] = i;
    }
  }

  /** How many buckets are good for so many records: a power of two. */
  public static int countFor(long records) {
    long wanted = Math.max(1, records / RECORDS_PER_BUCKET);
    return (int) Math.min(MAX_BUCKETS, Long.highestOneBit(wanted));
  }

  /** Whether there can be so many buckets: a power of two up to {@link #MAX_BUCKETS}. */
  public static boolean isCount(int count) {
    return count >= 1 && count <= MAX_BUCKETS && Integer.bitCount(count) == 1;
  }

  /**
   * Sorts records into buckets.
   *
   * @param records all of that scope, none twice
   * @param count how many buckets, see {@link #isCount}
   */
  public static ScopeBuckets of(Scope scope, List<SessionRecord> records, int count) {
    if (!isCount(count)) {
      throw new IllegalArgumentException(count + " is not a valid number of hash buckets");
    }
    return new ScopeBuckets(packed(scope, records), count);
  }

  private static ScopeRecords packed(Scope scope, List<SessionRecord> records) {
    if (records instanceof ScopeRecords packed) {
      return packed;
    }
    ScopeTable table = new ScopeTable(scope, ByteBuffer.allocate(RecordCodec.MAX_RECORD_BYTES));
    records.forEach(table::put);
    return table.records();
  }

  /** How many buckets there are. */
  public int count() {
    return digests.length;
  }

  /** The sum of the hashes of a bucket's records. */
  public long digest(int bucket) {
    return digests[bucket];
  }

  /** A bucket's records, in the order of their keys. */
  public List<SessionRecord> records(int bucket) {
    return Arrays.stream(places, starts[bucket], starts[bucket + 1])
        .mapToObj(records::get)
        .sorted(BY_KEY)
        .toList();
  }
}
