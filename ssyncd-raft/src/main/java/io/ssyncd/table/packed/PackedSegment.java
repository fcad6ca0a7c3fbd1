package io.ssyncd.table.packed;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Operations on a segment: one byte array that holds a few dozen records, to minimise CPU cache
 * misses. The array has these parts, in little-endian byte order:
 *
 * <ul>
 *   <li>The copy-on-write generation (8 bytes); see {@link PackedMap#copyOnWriteView}.
 *   <li>The number of records (4 bytes).
 *   <li>One slot per record: the low half of the key's hash (4 bytes), and the record's distance
 *       from the end of the array (4 bytes).
 *   <li>Free space.
 *   <li>The records, stored backwards from the end of the array.
 * </ul>
 *
 * <p>Methods that modify a segment return it, or a replacement array if the size had to change.
 */
final class PackedSegment {
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private static final int COUNT_AT = Long.BYTES;
  private static final int SLOTS_AT = COUNT_AT + Integer.BYTES;
  private static final int SLOT_BYTES = 2 * Integer.BYTES;

  private PackedSegment() {}

  /**
   * Allocates an empty segment.
   *
   * @param recordCapacity the number of records to reserve space for
   * @param totalRecordBytes the total length of those records in bytes
   */
  static byte[] allocate(long copyOnWriteGeneration, int recordCapacity, int totalRecordBytes) {
    byte[] segment =
        new byte[sizeWithSpareCapacity(requiredBytes(recordCapacity, totalRecordBytes))];
    LONG.set(segment, 0, copyOnWriteGeneration);
    return segment;
  }

  /** Avoids a VarHandle, which is slow without the optimising compiler. */
  private static int readInt(byte[] from, int at) {
    return (from[at] & 0xFF)
        | (from[at + 1] & 0xFF) << 8
        | (from[at + 2] & 0xFF) << 16
        | from[at + 3] << 24;
  }

  private static void writeInt(byte[] to, int at, int value) {
    to[at] = (byte) value;
    to[at + 1] = (byte) (value >> 8);
    to[at + 2] = (byte) (value >> 16);
    to[at + 3] = (byte) (value >> 24);
  }

  private static int requiredBytes(int recordCount, int totalRecordBytes) {
    return SLOTS_AT + recordCount * SLOT_BYTES + totalRecordBytes;
  }

  /** Adds one sixth to the needed size, so that not every insert reallocates the segment. */
  private static int sizeWithSpareCapacity(int neededBytes) {
    return neededBytes + neededBytes / 6;
  }

  /**
   * Returns how many copy-on-write views of the map had been created when this segment was created.
   * Any later view may share the segment; see {@link PackedMap#copyOnWriteView}.
   */
  static long copyOnWriteGeneration(byte[] segment) {
    return Integer.toUnsignedLong(readInt(segment, 0))
        | (long) readInt(segment, Integer.BYTES) << 32;
  }

  static byte[] copy(byte[] segment, long copyOnWriteGeneration) {
    byte[] copy = segment.clone();
    LONG.set(copy, 0, copyOnWriteGeneration);
    return copy;
  }

  static int recordCount(byte[] segment) {
    return readInt(segment, COUNT_AT);
  }

  /** Returns the low 32 bits of the hash of a record's key. */
  static int keyHashAt(byte[] segment, int recordIndex) {
    return readInt(segment, SLOTS_AT + recordIndex * SLOT_BYTES);
  }

  private static int offsetFromSegmentEnd(byte[] segment, int recordIndex) {
    return recordIndex < 0
        ? 0
        : readInt(segment, SLOTS_AT + recordIndex * SLOT_BYTES + Integer.BYTES);
  }

  private static void writeSlot(
      byte[] segment, int recordIndex, int keyHash, int distanceFromArrayEnd) {
    writeInt(segment, SLOTS_AT + recordIndex * SLOT_BYTES, keyHash);
    writeInt(segment, SLOTS_AT + recordIndex * SLOT_BYTES + Integer.BYTES, distanceFromArrayEnd);
  }

  static int recordOffset(byte[] segment, int recordIndex) {
    return segment.length - offsetFromSegmentEnd(segment, recordIndex);
  }

  static int recordLength(byte[] segment, int recordIndex) {
    return offsetFromSegmentEnd(segment, recordIndex)
        - offsetFromSegmentEnd(segment, recordIndex - 1);
  }

  /** Returns the total length of the records, excluding the header and the slots. */
  static int usedBytes(byte[] segment) {
    return offsetFromSegmentEnd(segment, recordCount(segment) - 1);
  }

  /** Returns the index of the record with the given key, or -1 if there is none. */
  static int find(byte[] segment, int hash, byte[] key, int keyLength) {
    int count = recordCount(segment);
    // Compare one byte first, which is faster than assembling each hash.
    // The low bits of the hash select the segment, so the highest byte differs most often.
    byte highByte = (byte) (hash >>> 24);
    for (int i = 0, at = SLOTS_AT + Integer.BYTES - 1; i < count; i++, at += SLOT_BYTES) {
      if (segment[at] == highByte
          && keyHashAt(segment, i) == hash
          && recordStartsWith(segment, i, key, keyLength)) {
        return i;
      }
    }
    return -1;
  }

  private static boolean recordStartsWith(
      byte[] segment, int recordIndex, byte[] key, int keyLength) {
    int at = recordOffset(segment, recordIndex);
    return recordLength(segment, recordIndex) >= keyLength
        && Arrays.equals(segment, at, at + keyLength, key, 0, keyLength);
  }

  static boolean recordEquals(byte[] segment, int recordIndex, byte[] other, int length) {
    return recordLength(segment, recordIndex) == length
        && recordStartsWith(segment, recordIndex, other, length);
  }

  static byte[] add(byte[] segment, int keyHash, byte[] source, int sourceOffset, int length) {
    int count = recordCount(segment);
    int end = usedBytes(segment) + length;
    // Never shrink here, because a split fills a segment that was allocated at its final size.
    byte[] to =
        requiredBytes(count + 1, end) <= segment.length
            ? segment
            : resizeToFit(segment, count + 1, end);
    writeSlot(to, count, keyHash, end);
    writeInt(to, COUNT_AT, count + 1);
    System.arraycopy(source, sourceOffset, to, to.length - end, length);
    return to;
  }

  /** Returns a segment with the same records that has space for at least the given ones in all. */
  static byte[] reserve(byte[] segment, int recordCount, int totalRecordBytes) {
    return requiredBytes(recordCount, totalRecordBytes) <= segment.length
        ? segment
        : resizeToFit(segment, recordCount, totalRecordBytes);
  }

  static byte[] replace(byte[] segment, int recordIndex, byte[] newRecord, int length) {
    int growthBytes = length - recordLength(segment, recordIndex);
    byte[] to =
        growthBytes > 0
            ? resizeToFit(segment, recordCount(segment), usedBytes(segment) + growthBytes)
            : segment;
    resizeRecord(to, recordIndex, growthBytes);
    System.arraycopy(newRecord, 0, to, recordOffset(to, recordIndex), length);
    return growthBytes < 0 ? resizeToFit(to, recordCount(to), usedBytes(to)) : to;
  }

  static byte[] remove(byte[] segment, int recordIndex) {
    resizeRecord(segment, recordIndex, -recordLength(segment, recordIndex));
    int count = recordCount(segment) - 1;
    int slot = SLOTS_AT + recordIndex * SLOT_BYTES;
    System.arraycopy(segment, slot + SLOT_BYTES, segment, slot, (count - recordIndex) * SLOT_BYTES);
    writeInt(segment, COUNT_AT, count);
    return resizeToFit(segment, count, usedBytes(segment));
  }

  /**
   * Changes a record's length by the given number of bytes, and shifts the later records
   * accordingly.
   */
  private static void resizeRecord(byte[] segment, int recordIndex, int deltaBytes) {
    if (deltaBytes != 0) {
      int first = segment.length - usedBytes(segment);
      System.arraycopy(
          segment, first, segment, first - deltaBytes, recordOffset(segment, recordIndex) - first);
      for (int i = recordIndex; i < recordCount(segment); i++) {
        writeSlot(segment, i, keyHashAt(segment, i), offsetFromSegmentEnd(segment, i) + deltaBytes);
      }
    }
  }

  /**
   * Returns a segment with space for {@code newRecordCount} records that total {@code
   * totalRecordBytes} bytes. The result is a resized copy if the given segment is too small or
   * would be more than half empty. Otherwise it is the given segment.
   */
  private static byte[] resizeToFit(byte[] segment, int newRecordCount, int totalRecordBytes) {
    int needed = requiredBytes(newRecordCount, totalRecordBytes);
    if (needed <= segment.length && needed >= segment.length / 2) {
      return segment;
    }
    byte[] sized = new byte[sizeWithSpareCapacity(needed)];
    System.arraycopy(segment, 0, sized, 0, SLOTS_AT + recordCount(segment) * SLOT_BYTES);
    int used = usedBytes(segment);
    System.arraycopy(segment, segment.length - used, sized, sized.length - used, used);
    return sized;
  }
}
