package io.ssyncd.table.packed;

import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A hash map of encoded records, stored in byte arrays (segments) of {@value #SEGMENT_BYTES} bytes
 * on average. Segments are split or merged one at a time (linear hashing, Litwin 1980), so no
 * operation costs more than copying a segment.
 *
 * <p>Each record starts with its key. A key consists of a fixed-length prefix, a length byte and
 * that many further bytes.
 *
 * <p>A record may have a deadline. The map stores only a lower bound for each segment, which lets
 * {@link #visitDueSegments} skip most records without needing memory for each of them.
 *
 * <p>A writer needs exclusive access. Any thread may read a {@link #copyOnWriteView} while the map
 * changes.
 */
public final class PackedMap {
  private static final int SEGMENT_BYTES = 2048;

  /** Bounds the waste if the first records of a map are much larger than the others. */
  private static final int MAX_RESERVED_RECORD_BYTES = 128;

  private final int keyPrefixBytes;
  private final KeyHasher hash;
  private byte[][] segments;

  /** No record of a segment has an earlier deadline than this. Indexed like {@link #segments}. */
  private long[] earliestDeadlines = {Long.MAX_VALUE};

  private int segmentCount = 1;
  private int size;
  private long bytes;

  /**
   * The number of copy-on-write views created so far. Each segment stores the value that this
   * counter had when the segment was created. A segment with a lower value may be shared with a
   * view, so it must be copied before a write.
   */
  private final AtomicLong viewGeneration = new AtomicLong();

  /** A hash function for encoded keys. */
  interface KeyHasher {
    long hash(byte[] from, int offset, int length);
  }

  /**
   * Decodes a record directly from the map's storage. Implementations must not keep a reference to
   * the array.
   */
  @FunctionalInterface
  public interface RecordDecoder<T extends @Nullable Object> {
    T read(byte[] from, int offset, int length);
  }

  /** Receives the old bytes of a record just before the record is removed or replaced. */
  @FunctionalInterface
  public interface RemovalListener {
    RemovalListener IGNORE = (from, offset, length) -> {};

    void onRemoved(byte[] from, int offset, int length);
  }

  /** Examines a record in the map's storage. Must not change the map. */
  @FunctionalInterface
  public interface DeadlineVisitor {
    /** Returns the current deadline of the record in the given range of the array. */
    long visit(byte[] from, int offset, int length);
  }

  /**
   * @param keyPrefixBytes the number of key bytes that precede the key's length byte
   */
  public PackedMap(int keyPrefixBytes) {
    this(keyPrefixBytes, SipHash.RANDOMLY_KEYED);
  }

  PackedMap(int keyPrefixBytes, KeyHasher hash) {
    this.keyPrefixBytes = keyPrefixBytes;
    this.hash = hash;
    this.segments = new byte[][] {PackedSegment.allocate(0, 0, 0)};
  }

  public int size() {
    return size;
  }

  public long recordBytes() {
    return bytes;
  }

  /**
   * Inserts a record, or replaces the record with the same key.
   *
   * @param record an array that starts with the encoded record
   * @param removalListener receives the replaced record, if that record was different
   * @return whether the map changed
   */
  public boolean put(byte[] record, int length, RemovalListener removalListener) {
    return put(record, length, Long.MAX_VALUE, removalListener);
  }

  /** Like {@link #put(byte[], int, RemovalListener)}, for a record that has a deadline. */
  public boolean put(byte[] record, int length, long deadline, RemovalListener removalListener) {
    return put(record, length, hashOf(record), deadline, removalListener);
  }

  /** Stores a record whose {@link #hashOf hash} the caller knows from a lookup. */
  public boolean put(
      byte[] record, int length, int keyHash, long deadline, RemovalListener removalListener) {
    int keyLength = keyLength(record);
    int segmentIndex = segmentIndex(keyHash);
    byte[] segment = segments[segmentIndex];
    earliestDeadlines[segmentIndex] = Math.min(earliestDeadlines[segmentIndex], deadline);
    int found = PackedSegment.find(segment, keyHash, record, keyLength);
    long bytesBefore = bytes;
    if (found < 0) {
      setSegment(
          segmentIndex,
          PackedSegment.add(copySegmentIfSharedWithView(segment), keyHash, record, 0, length));
      size++;
      bytes += length;
    } else if (PackedSegment.recordEquals(segment, found, record, length)) {
      return false;
    } else {
      int before = PackedSegment.recordLength(segment, found);
      removalListener.onRemoved(segment, PackedSegment.recordOffset(segment, found), before);
      setSegment(
          segmentIndex,
          PackedSegment.replace(copySegmentIfSharedWithView(segment), found, record, length));
      bytes += length - before;
    }
    if (bytes > bytesBefore) {
      splitSegmentIfNeeded();
    } else if (bytes < bytesBefore) {
      mergeSegmentIfNeeded();
    }
    return true;
  }

  /** Storing even the same reference makes the garbage collector scan that part of the array. */
  private void setSegment(int index, byte[] segment) {
    if (segments[index] != segment) {
      segments[index] = segment;
    }
  }

  /** Returns the hash of the key with which the array starts. */
  public int hashOf(byte[] keyOrRecord) {
    return (int) hash.hash(keyOrRecord, 0, keyLength(keyOrRecord));
  }

  private int keyLength(byte[] keyOrRecord) {
    return keyPrefixBytes + 1 + (keyOrRecord[keyPrefixBytes] & 0xFF);
  }

  /**
   * Makes space for the given number of records in all, if they are as large as the present ones. A
   * map that grows record by record copies each of them more than ten times. Removals release
   * unused space.
   */
  public void reserve(int records) {
    if (size == 0 || records / 2 <= size) {
      return;
    }
    long expectedBytes = Math.min(bytes / size, MAX_RESERVED_RECORD_BYTES) * records;
    // With a power of two, all segments receive the same share of the records.
    long wanted = Long.highestOneBit(Math.min(records, 2 * expectedBytes / SEGMENT_BYTES));
    if (wanted <= segmentCount) {
      return;
    }
    while (segmentCount < wanted) {
      splitNextSegment();
    }
    for (int i = 0; i < segmentCount; i++) {
      segments[i] =
          PackedSegment.reserve(
              segments[i], records / segmentCount, (int) (expectedBytes / segmentCount));
    }
  }

  /**
   * Removes the record with the given key.
   *
   * @param removalListener receives the removed record
   * @return whether the record existed
   */
  public boolean remove(byte[] key, RemovalListener removalListener) {
    int keyHash = (int) hash.hash(key, 0, key.length);
    int segmentIndex = segmentIndex(keyHash);
    byte[] segment = segments[segmentIndex];
    int found = PackedSegment.find(segment, keyHash, key, key.length);
    if (found < 0) {
      return false;
    }
    int length = PackedSegment.recordLength(segment, found);
    removalListener.onRemoved(segment, PackedSegment.recordOffset(segment, found), length);
    setSegment(segmentIndex, PackedSegment.remove(copySegmentIfSharedWithView(segment), found));
    size--;
    bytes -= length;
    mergeSegmentIfNeeded();
    return true;
  }

  /**
   * Returns the record with the given key, decoded by {@code decoder}, or null if there is none.
   */
  public <T> @Nullable T get(byte[] key, RecordDecoder<T> decoder) {
    return get(key, hashOf(key), decoder);
  }

  /** Looks up a key whose {@link #hashOf hash} the caller knows. */
  public <T> @Nullable T get(byte[] key, int keyHash, RecordDecoder<T> decoder) {
    return get(segments[segmentIndex(keyHash)], key, keyHash, decoder);
  }

  static <T> @Nullable T get(byte[] segment, byte[] key, int keyHash, RecordDecoder<T> decoder) {
    int found = PackedSegment.find(segment, keyHash, key, key.length);
    return found < 0
        ? null
        : decoder.read(
            segment,
            PackedSegment.recordOffset(segment, found),
            PackedSegment.recordLength(segment, found));
  }

  /**
   * Visits all records of the segments in which a deadline may be {@code now} or earlier, and
   * renews the bounds of those segments. Needs exclusive access.
   *
   * @param firstSegment 0, or the result of the previous call
   * @param maxSegments the maximum number of segments to visit
   * @return the segment at which to continue, or -1 if none is left
   */
  public int visitDueSegments(
      long now, int firstSegment, int maxSegments, DeadlineVisitor visitor) {
    int visited = 0;
    for (int index = firstSegment; index < segmentCount; index++) {
      if (earliestDeadlines[index] <= now) {
        if (visited++ == maxSegments) {
          return index;
        }
        earliestDeadlines[index] = findEarliestDeadline(segments[index], visitor);
      }
    }
    return -1;
  }

  private static long findEarliestDeadline(byte[] segment, DeadlineVisitor visitor) {
    long earliest = Long.MAX_VALUE;
    for (int i = 0; i < PackedSegment.recordCount(segment); i++) {
      int offset = PackedSegment.recordOffset(segment, i);
      earliest =
          Math.min(
              earliest, visitor.visit(segment, offset, PackedSegment.recordLength(segment, i)));
    }
    return earliest;
  }

  /** Makes all segments due. Call when the deadlines of stored records have become earlier. */
  public void invalidateDeadlines() {
    Arrays.fill(earliestDeadlines, Long.MIN_VALUE);
  }

  /**
   * Returns a copy-on-write view of all records, in about 20 microseconds per million records.
   * Several threads may call this method concurrently.
   */
  public PackedMapView copyOnWriteView() {
    viewGeneration.incrementAndGet();
    return new PackedMapView(Arrays.copyOf(segments, segmentCount), size, hash);
  }

  /**
   * Returns the index of the segment for a key hash (linear hashing). The low bits of the hash give
   * the index. If that segment does not exist yet, one bit fewer is used.
   */
  static int segmentIndex(int keyHash, int segmentCount) {
    int half = Integer.highestOneBit(segmentCount);
    int segmentIndex = keyHash & (2 * half - 1);
    return segmentIndex < segmentCount ? segmentIndex : segmentIndex - half;
  }

  private int segmentIndex(int keyHash) {
    return segmentIndex(keyHash, segmentCount);
  }

  private byte[] copySegmentIfSharedWithView(byte[] segment) {
    long generation = viewGeneration.get();
    return PackedSegment.copyOnWriteGeneration(segment) == generation
        ? segment
        : PackedSegment.copy(segment, generation);
  }

  /**
   * Splits one segment if the segments have become too large on average. Does not split if there
   * would then be more segments than records.
   */
  private void splitSegmentIfNeeded() {
    if (bytes > (long) segmentCount * SEGMENT_BYTES && segmentCount < size) {
      splitNextSegment();
    }
  }

  /** Merges two segments if the segments have become too small on average. */
  private void mergeSegmentIfNeeded() {
    if (bytes < (long) segmentCount * (SEGMENT_BYTES / 2) && segmentCount > 1) {
      mergeLastSegment();
    }
  }

  private void splitNextSegment() {
    int half = Integer.highestOneBit(segmentCount);
    byte[] from = segments[segmentCount - half];
    int records = PackedSegment.recordCount(from);
    int movedRecords = 0;
    int movedBytes = 0;
    for (int i = 0; i < records; i++) {
      if ((PackedSegment.keyHashAt(from, i) & half) != 0) {
        movedRecords++;
        movedBytes += PackedSegment.recordLength(from, i);
      }
    }
    byte[] newSegment = PackedSegment.allocate(viewGeneration.get(), movedRecords, movedBytes);
    byte[] keptSegment =
        PackedSegment.allocate(
            viewGeneration.get(),
            records - movedRecords,
            PackedSegment.usedBytes(from) - movedBytes);
    for (int i = 0; i < records; i++) {
      if ((PackedSegment.keyHashAt(from, i) & half) != 0) {
        newSegment = copyRecord(from, i, newSegment);
      } else {
        keptSegment = copyRecord(from, i, keptSegment);
      }
    }
    if (segmentCount == segments.length) {
      resizeSegmentArrays(segmentCount + segmentCount / 2 + 1);
    }
    earliestDeadlines[segmentCount] = earliestDeadlines[segmentCount - half];
    segments[segmentCount - half] = keptSegment;
    segments[segmentCount++] = newSegment;
  }

  private void mergeLastSegment() {
    byte[] from = segments[--segmentCount];
    int segmentIndex = segmentCount - Integer.highestOneBit(segmentCount);
    byte[] to = copySegmentIfSharedWithView(segments[segmentIndex]);
    for (int i = 0; i < PackedSegment.recordCount(from); i++) {
      to = copyRecord(from, i, to);
    }
    segments[segmentIndex] = to;
    earliestDeadlines[segmentIndex] =
        Math.min(earliestDeadlines[segmentIndex], earliestDeadlines[segmentCount]);
    Arrays.fill(segments, segmentCount, segmentCount + 1, null);
    if (segmentCount < segments.length / 2) {
      resizeSegmentArrays(segmentCount);
    }
  }

  private void resizeSegmentArrays(int capacity) {
    segments = Arrays.copyOf(segments, capacity);
    earliestDeadlines = Arrays.copyOf(earliestDeadlines, capacity);
  }

  private static byte[] copyRecord(byte[] sourceSegment, int recordIndex, byte[] targetSegment) {
    int offset = PackedSegment.recordOffset(sourceSegment, recordIndex);
    return PackedSegment.add(
        targetSegment,
        PackedSegment.keyHashAt(sourceSegment, recordIndex),
        sourceSegment,
        offset,
        PackedSegment.recordLength(sourceSegment, recordIndex));
  }
}
