package io.ssyncd.log.entry;

import io.ssyncd.session.Bytes;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.UUID;

/**
 * Reads big-endian fields from a slice of a byte array. Each length is checked against the end of
 * the slice before any memory is allocated.
 */
final class ByteReader {
  private static final VarHandle SHORT = bigEndianView(short[].class);
  private static final VarHandle INT = bigEndianView(int[].class);
  private static final VarHandle LONG = bigEndianView(long[].class);

  private final byte[] from;
  private final int start;
  private final int end;
  private int position;

  ByteReader(byte[] from, int offset, int length) {
    this.from = from;
    this.start = offset;
    this.position = offset;
    this.end = offset + length;
  }

  private static VarHandle bigEndianView(Class<?> type) {
    return MethodHandles.byteArrayViewVarHandle(type, ByteOrder.BIG_ENDIAN);
  }

  /** Returns the number of bytes read so far. */
  int offset() {
    return position - start;
  }

  int remaining() {
    return end - position;
  }

  int readU8(String description) throws MalformedEntryException {
    return from[consumeBytes(1, description)] & 0xFF;
  }

  int readU16(String description) throws MalformedEntryException {
    return (short) SHORT.get(from, consumeBytes(2, description)) & 0xFFFF;
  }

  long readU32(String description) throws MalformedEntryException {
    return (int) INT.get(from, consumeBytes(4, description)) & 0xFFFF_FFFFL;
  }

  long readI64(String description) throws MalformedEntryException {
    return (long) LONG.get(from, consumeBytes(8, description));
  }

  UUID readUuid(String description) throws MalformedEntryException {
    long high = readI64(description);
    return new UUID(high, readI64(description));
  }

  Bytes readBytes(int length, String description) throws MalformedEntryException {
    return Bytes.of(from, consumeBytes(length, description), length);
  }

  long[] readLongs(int count, String description) throws MalformedEntryException {
    int first = consumeBytes(count * Long.BYTES, description);
    long[] longs = new long[count];
    for (int i = 0; i < count; i++) {
      longs[i] = (long) LONG.get(from, first + i * Long.BYTES);
    }
    return longs;
  }

  /** Reads a string with a one-byte length prefix, and rejects invalid UTF-8. */
  String readString(String description) throws MalformedEntryException {
    int length = readU8(description);
    int first = consumeBytes(length, description);
    String text = new String(from, first, length, StandardCharsets.UTF_8);
    if (text.indexOf('\uFFFD') >= 0
        && !Arrays.equals(
            text.getBytes(StandardCharsets.UTF_8), Arrays.copyOfRange(from, first, position))) {
      position = first;
      throw malformedException("the field \"" + description + "\" is not valid UTF-8");
    }
    return text;
  }

  /** Consumes {@code length} bytes, and throws if any of them is not zero. */
  void requireZeros(int length, String description) throws MalformedEntryException {
    int first = consumeBytes(length, description);
    for (int i = first; i < first + length; i++) {
      if (from[i] != 0) {
        throw malformedException("the field \"" + description + "\" must be zero");
      }
    }
  }

  void requireNoTrailingBytes() throws MalformedEntryException {
    if (position < end) {
      throw malformedException("the data has " + (end - position) + " unexpected trailing bytes");
    }
  }

  MalformedEntryException malformedException(String description) {
    return new MalformedEntryException(offset(), description);
  }

  private int consumeBytes(int length, String description) throws MalformedEntryException {
    if (length > end - position) {
      throw malformedException(
          "the field \""
              + description
              + "\" needs "
              + length
              + " bytes, but only "
              + (end - position)
              + " remain");
    }
    int first = position;
    position += length;
    return first;
  }
}
