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
 * <p>A writer needs exclusive access. Any thread may read a {@link #view} while the map changes.
 */
public final class PackedMap {
  private static final int SEGMENT_BYTES = 2048;

  private final int countedAt;
  private final Hash hash;
  private byte[][] segments;
  private int count = 1;
  private int size;
  private long bytes;

  /**
   * Incremented for each view. A segment from an earlier generation may be shared with a view, so
   * it must be copied before a write.
   */
  private final AtomicLong owner = new AtomicLong();

  /** A hash function for encoded keys. */
  interface Hash {
    long of(byte[] from, int at, int length);
  }

  /**
   * Decodes a record directly from the map's storage. Implementations must not keep a reference to
   * the array.
   */
  @FunctionalInterface
  public interface Reader<T extends @Nullable Object> {
    /** Decodes the record in the given range of the array. */
    T read(byte[] from, int at, int length);
  }

  /** Receives the old bytes of a record just before the record is removed or replaced. */
  @FunctionalInterface
  public interface Gone {
    /** A listener that does nothing. */
    Gone UNSEEN = (from, at, length) -> {};

    /** Called with the array range that holds the old record. */
    void was(byte[] from, int at, int length);
  }

  /**
   * Creates an empty map.
   *
   * @param countedAt the number of key bytes that precede the key's length byte
   */
  public PackedMap(int countedAt) {
    this(countedAt, SipHash.OF_THIS_PROCESS);
  }

  PackedMap(int countedAt, Hash hash) {
    this.countedAt = countedAt;
    this.hash = hash;
    this.segments = new byte[][] {Segment.of(0, 0, 0)};
  }

  /** Returns the number of records. */
  public int size() {
    return size;
  }

  /**
   * Inserts a record, or replaces the record with the same key.
   *
   * @param record an array that starts with the encoded record
   * @param gone receives the replaced record, if that record was different
   * @return whether the map changed
   */
  public boolean put(byte[] record, int length, Gone gone) {
    int keyLength = countedAt + 1 + (record[countedAt] & 0xFF);
    int keyHash = (int) hash.of(record, 0, keyLength);
    int place = place(keyHash);
    byte[] segment = segments[place];
    int found = Segment.find(segment, keyHash, record, keyLength);
    if (found < 0) {
      segments[place] = Segment.add(own(segment), keyHash, record, 0, length);
      size++;
      bytes += length;
    } else if (Segment.isSame(segment, found, record, length)) {
      return false;
    } else {
      int before = Segment.length(segment, found);
      gone.was(segment, Segment.at(segment, found), before);
      segments[place] = Segment.replace(own(segment), found, record, length);
      bytes += length - before;
    }
    resize();
    return true;
  }

  /**
   * Removes the record with the given key.
   *
   * @param gone receives the removed record
   * @return whether the record existed
   */
  public boolean remove(byte[] key, Gone gone) {
    int keyHash = (int) hash.of(key, 0, key.length);
    int place = place(keyHash);
    byte[] segment = segments[place];
    int found = Segment.find(segment, keyHash, key, key.length);
    if (found < 0) {
      return false;
    }
    int length = Segment.length(segment, found);
    gone.was(segment, Segment.at(segment, found), length);
    segments[place] = Segment.remove(own(segment), found);
    size--;
    bytes -= length;
    resize();
    return true;
  }

  /** Returns the record with the given key, decoded by {@code reader}, or null if there is none. */
  public <T> @Nullable T get(byte[] key, Reader<T> reader) {
    int keyHash = (int) hash.of(key, 0, key.length);
    byte[] segment = segments[place(keyHash)];
    int found = Segment.find(segment, keyHash, key, key.length);
    return found < 0
        ? null
        : reader.read(segment, Segment.at(segment, found), Segment.length(segment, found));
  }

  /**
   * Returns a copy-on-write view of all records, in about 20 microseconds per million records.
   * Several threads may call this method concurrently.
   */
  public PackedView view() {
    owner.incrementAndGet();
    return new PackedView(Arrays.copyOf(segments, count), size);
  }

  /**
   * Returns the segment for a key hash. With 2^n to 2^(n+1) segments, the low n or n + 1 bits of
   * the hash select the segment.
   */
  private int place(int keyHash) {
    int half = Integer.highestOneBit(count);
    int place = keyHash & (2 * half - 1);
    return place < count ? place : place - half;
  }

  private byte[] own(byte[] segment) {
    long own = owner.get();
    return Segment.owner(segment) == own ? segment : Segment.copy(segment, own);
  }

  /**
   * Splits or merges one segment if the average segment size requires it. Never splits into more
   * segments than records.
   */
  private void resize() {
    if (bytes > (long) count * SEGMENT_BYTES && count < size) {
      split();
    } else if (bytes < (long) count * (SEGMENT_BYTES / 2) && count > 1) {
      merge();
    }
  }

  private void split() {
    int half = Integer.highestOneBit(count);
    byte[] from = segments[count - half];
    int records = Segment.count(from);
    int going = 0;
    int goingBytes = 0;
    for (int i = 0; i < records; i++) {
      if ((Segment.hash(from, i) & half) != 0) {
        going++;
        goingBytes += Segment.length(from, i);
      }
    }
    byte[] goes = Segment.of(owner.get(), going, goingBytes);
    byte[] stays = Segment.of(owner.get(), records - going, Segment.used(from) - goingBytes);
    for (int i = 0; i < records; i++) {
      if ((Segment.hash(from, i) & half) != 0) {
        goes = moved(from, i, goes);
      } else {
        stays = moved(from, i, stays);
      }
    }
    if (count == segments.length) {
      segments = Arrays.copyOf(segments, count + count / 2 + 1);
    }
    segments[count - half] = stays;
    segments[count++] = goes;
  }

  private void merge() {
    byte[] from = segments[--count];
    int place = count - Integer.highestOneBit(count);
    byte[] to = own(segments[place]);
    for (int i = 0; i < Segment.count(from); i++) {
      to = moved(from, i, to);
    }
    segments[place] = to;
    Arrays.fill(segments, count, count + 1, null);
    if (count < segments.length / 2) {
      segments = Arrays.copyOf(segments, count);
    }
  }

  private static byte[] moved(byte[] from, int record, byte[] to) {
    int at = Segment.at(from, record);
    return Segment.add(to, Segment.hash(from, record), from, at, Segment.length(from, record));
  }
}
