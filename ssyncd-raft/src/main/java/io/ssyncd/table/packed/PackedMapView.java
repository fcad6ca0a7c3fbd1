package io.ssyncd.table.packed;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An immutable point-in-time view of the records of a {@link PackedMap}. */
public final class PackedMapView {
  private final byte[][] segments;
  private final int size;
  private final PackedMap.KeyHasher hash;

  /** The index of the first record of each segment. Computed lazily. */
  private volatile int @Nullable [] segmentStartIndexes;

  PackedMapView(byte[][] segments, int size, PackedMap.KeyHasher hash) {
    this.hash = hash;
    this.segments = segments;
    this.size = size;
  }

  public int size() {
    return size;
  }

  /** Returns the decoded record with the given key, or null if there is none. */
  public <T> @Nullable T get(byte[] key, PackedMap.RecordDecoder<T> decoder) {
    int keyHash = (int) hash.hash(key, 0, key.length);
    return PackedMap.get(
        segments[PackedMap.segmentIndex(keyHash, segments.length)], key, keyHash, decoder);
  }

  /** Returns a cursor that is positioned before the first record. */
  public Cursor cursor() {
    return new Cursor(0, -1);
  }

  /** Returns a cursor that is positioned at the given zero-based index in iteration order. */
  public Cursor cursor(int index) {
    Objects.checkIndex(index, size);
    int[] starts = segmentStartIndexes;
    if (starts == null) {
      starts = firstRecordIndexOfEachSegment();
      segmentStartIndexes = starts;
    }
    int low = 0;
    int high = starts.length - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (starts[middle] <= index) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return new Cursor(low, index - starts[low]);
  }

  private int[] firstRecordIndexOfEachSegment() {
    int[] starts = new int[segments.length];
    for (int i = 1; i < starts.length; i++) {
      starts[i] = starts[i - 1] + PackedSegment.recordCount(segments[i - 1]);
    }
    return starts;
  }

  /** Iterates over the encoded records without copying them. Not thread-safe. */
  public final class Cursor {
    private int segment;
    private int record;

    private Cursor(int segment, int record) {
      this.segment = segment;
      this.record = record;
    }

    /** Advances to the next record, and returns false if there is none. */
    public boolean next() {
      record++;
      while (segment < segments.length && record == PackedSegment.recordCount(segments[segment])) {
        segment++;
        record = 0;
      }
      return segment < segments.length;
    }

    /** Returns the array that contains the current record. The caller must not modify the array. */
    public byte[] bytes() {
      return segments[segment];
    }

    public int offset() {
      return PackedSegment.recordOffset(segments[segment], record);
    }

    public int length() {
      return PackedSegment.recordLength(segments[segment], record);
    }
  }
}
