package io.ssyncd.table.packed;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Operations on a segment: one byte array that holds a few dozen records, to minimise CPU cache
 * misses. The layout, in native byte order, is {@code generation i64 | count i32 | slots | free
 * space | records}.
 *
 * <p>Records are stored backwards from the end of the array. Each slot holds the low half of a
 * key's hash (i32) and the record's distance from the end of the array (i32).
 *
 * <p>Methods that modify a segment return the segment, or a replacement array if the size had to
 * change.
 */
final class Segment {
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.nativeOrder());
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());

  private static final int COUNT_AT = Long.BYTES;
  private static final int SLOTS_AT = COUNT_AT + Integer.BYTES;
  private static final int SLOT_BYTES = 2 * Integer.BYTES;

  private Segment() {}

  /**
   * Allocates an empty segment.
   *
   * @param records the number of records to reserve space for
   * @param length the total length of those records in bytes
   */
  static byte[] of(long owner, int records, int length) {
    byte[] segment = new byte[roomy(SLOTS_AT + records * SLOT_BYTES + length)];
    LONG.set(segment, 0, owner);
    return segment;
  }

  /** Adds one sixth, so that not every insert reallocates the segment. */
  private static int roomy(int needed) {
    return needed + needed / 6;
  }

  /**
   * Returns the copy-on-write generation in which the segment was created; see {@link
   * PackedMap#view}.
   */
  static long owner(byte[] segment) {
    return (long) LONG.get(segment, 0);
  }

  static byte[] copy(byte[] segment, long owner) {
    byte[] copy = segment.clone();
    LONG.set(copy, 0, owner);
    return copy;
  }

  static int count(byte[] segment) {
    return (int) INT.get(segment, COUNT_AT);
  }

  /** Returns the low 32 bits of the hash of a record's key. */
  static int hash(byte[] segment, int record) {
    return (int) INT.get(segment, SLOTS_AT + record * SLOT_BYTES);
  }

  private static int end(byte[] segment, int record) {
    return record < 0 ? 0 : (int) INT.get(segment, SLOTS_AT + record * SLOT_BYTES + Integer.BYTES);
  }

  private static void slot(byte[] segment, int record, int hash, int end) {
    INT.set(segment, SLOTS_AT + record * SLOT_BYTES, hash);
    INT.set(segment, SLOTS_AT + record * SLOT_BYTES + Integer.BYTES, end);
  }

  static int at(byte[] segment, int record) {
    return segment.length - end(segment, record);
  }

  static int length(byte[] segment, int record) {
    return end(segment, record) - end(segment, record - 1);
  }

  /** Returns the total length of the records, excluding the header and the slots. */
  static int used(byte[] segment) {
    return end(segment, count(segment) - 1);
  }

  /** Returns the index of the record with the given key, or -1 if there is none. */
  static int find(byte[] segment, int hash, byte[] key, int keyLength) {
    int count = count(segment);
    for (int i = 0; i < count; i++) {
      if (hash(segment, i) == hash && beginsWith(segment, i, key, keyLength)) {
        return i;
      }
    }
    return -1;
  }

  private static boolean beginsWith(byte[] segment, int record, byte[] key, int keyLength) {
    int at = at(segment, record);
    return length(segment, record) >= keyLength
        && Arrays.equals(segment, at, at + keyLength, key, 0, keyLength);
  }

  static boolean isSame(byte[] segment, int record, byte[] other, int length) {
    return length(segment, record) == length && beginsWith(segment, record, other, length);
  }

  static byte[] add(byte[] segment, int hash, byte[] from, int at, int length) {
    int count = count(segment);
    int end = used(segment) + length;
    byte[] to = sized(segment, count + 1, end);
    slot(to, count, hash, end);
    INT.set(to, COUNT_AT, count + 1);
    System.arraycopy(from, at, to, to.length - end, length);
    return to;
  }

  static byte[] replace(byte[] segment, int record, byte[] by, int length) {
    int longer = length - length(segment, record);
    byte[] to = longer > 0 ? sized(segment, count(segment), used(segment) + longer) : segment;
    move(to, record, longer);
    System.arraycopy(by, 0, to, at(to, record), length);
    return longer < 0 ? sized(to, count(to), used(to)) : to;
  }

  static byte[] remove(byte[] segment, int record) {
    move(segment, record, -length(segment, record));
    int count = count(segment) - 1;
    int slot = SLOTS_AT + record * SLOT_BYTES;
    System.arraycopy(segment, slot + SLOT_BYTES, segment, slot, (count - record) * SLOT_BYTES);
    INT.set(segment, COUNT_AT, count);
    return sized(segment, count, used(segment));
  }

  /**
   * Changes a record's length by the given number of bytes, and shifts the later records
   * accordingly.
   */
  private static void move(byte[] segment, int record, int by) {
    if (by != 0) {
      int first = segment.length - used(segment);
      System.arraycopy(segment, first, segment, first - by, at(segment, record) - first);
      for (int i = record; i < count(segment); i++) {
        slot(segment, i, hash(segment, i), end(segment, i) + by);
      }
    }
  }

  /**
   * Returns the segment, or a resized copy if the segment would be too small or more than half
   * empty with the given contents.
   */
  private static byte[] sized(byte[] segment, int records, int length) {
    int needed = SLOTS_AT + records * SLOT_BYTES + length;
    if (needed <= segment.length && needed >= segment.length / 2) {
      return segment;
    }
    byte[] sized = new byte[roomy(needed)];
    System.arraycopy(segment, 0, sized, 0, SLOTS_AT + count(segment) * SLOT_BYTES);
    int used = used(segment);
    System.arraycopy(segment, segment.length - used, sized, sized.length - used, used);
    return sized;
  }
}
