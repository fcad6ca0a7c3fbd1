package io.ssyncd.log.io;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Reads big-endian fields, as {@link FieldWriter} writes them. Each length is checked before memory
 * is allocated. Malformed input causes an {@link IllegalArgumentException} that describes the
 * error.
 *
 * <p>Every read of a stored record creates an instance, so it wraps no {@code ByteBuffer}.
 */
public final class FieldReader {
  private static final VarHandle SHORT = bigEndianView(short[].class);
  private static final VarHandle INT = bigEndianView(int[].class);
  private static final VarHandle LONG = bigEndianView(long[].class);

  private final String messageName;
  private final byte[] from;
  private final int start;
  private final int end;
  private int position;

  /** Creates a value from a range of an array, which it must copy. */
  public interface Slicer<T> {
    T copy(byte[] bytes, int offset, int length);
  }

  /**
   * @param messageName the name of the message for error texts, such as {@code the member list}
   * @param maxBytes the maximum valid message size in bytes
   */
  public FieldReader(String messageName, byte[] bytes, int maxBytes) {
    this(messageName, bytes, 0, bytes.length);
    if (bytes.length > maxBytes) {
      throw malformedException("is too long (" + bytes.length + " bytes)");
    }
  }

  public FieldReader(String messageName, byte[] bytes) {
    this(messageName, bytes, 0, bytes.length);
  }

  public FieldReader(String messageName, byte[] bytes, int offset, int length) {
    this.messageName = messageName;
    from = bytes;
    start = offset;
    position = offset;
    end = offset + length;
  }

  private static VarHandle bigEndianView(Class<?> type) {
    return MethodHandles.byteArrayViewVarHandle(type, ByteOrder.BIG_ENDIAN);
  }

  public FieldReader requireVersion(int expectedVersion) {
    int version = readU8();
    if (version != expectedVersion) {
      throw malformedException("has the unsupported version " + version);
    }
    return this;
  }

  public int readU8() {
    return from[consume(1)] & 0xff;
  }

  public boolean readBoolean() {
    return readU8() != 0;
  }

  public int readU16() {
    return (short) SHORT.get(from, consume(Short.BYTES)) & 0xffff;
  }

  public int readI32() {
    return (int) INT.get(from, consume(Integer.BYTES));
  }

  public long readU32() {
    return Integer.toUnsignedLong(readI32());
  }

  public long readI64() {
    return (long) LONG.get(from, consume(Long.BYTES));
  }

  public UUID readUuid() {
    return new UUID(readI64(), readI64());
  }

  /** Reads a one-byte ordinal, and returns the array element at that position. */
  public <T> T readEnum(T[] enumConstants) {
    int ordinal = readU8();
    if (ordinal >= enumConstants.length) {
      throw malformedException(
          "has the code "
              + ordinal
              + " in a field whose highest valid code is "
              + (enumConstants.length - 1));
    }
    return enumConstants[ordinal];
  }

  public <T> T read(int length, Slicer<T> slicer) {
    return slicer.copy(from, consume(length), length);
  }

  public byte[] readBytes(int length) {
    return Arrays.copyOfRange(from, consume(length), position);
  }

  public byte[] readRemaining() {
    return readBytes(remaining());
  }

  /** Replaces invalid UTF-8. */
  public String readString(int length) {
    return new String(from, consume(length), length, UTF_8);
  }

  /** Rejects invalid UTF-8, so that a name has only one encoding. */
  public String readName() {
    int length = readU8();
    String name = readString(length);
    if (name.indexOf('\uFFFD') >= 0
        && !Arrays.equals(
            name.getBytes(UTF_8), Arrays.copyOfRange(from, position - length, position))) {
      throw malformedException("has a name that is not valid UTF-8");
    }
    return name;
  }

  public String readUtf8() {
    return readString(readI32());
  }

  public String readLatin1() {
    return new String(readBytes(readI32()), ISO_8859_1);
  }

  public <T> List<T> readAll(Supplier<T> readItem) {
    List<T> items = new ArrayList<>();
    forEachItem(() -> items.add(readItem.get()));
    return List.copyOf(items);
  }

  /** Calls the reader once for each item of a list. */
  public void forEachItem(Runnable readItem) {
    for (int left = readI32(); left > 0; left--) {
      readItem.run();
    }
  }

  /** Returns the number of bytes read so far. */
  public int offset() {
    return position - start;
  }

  public int remaining() {
    return end - position;
  }

  public boolean hasRemaining() {
    return position < end;
  }

  public void requireNoTrailingBytes() {
    if (hasRemaining()) {
      throw malformedException("has " + remaining() + " unexpected trailing bytes");
    }
  }

  private int consume(int length) {
    if (length < 0 || length > remaining()) {
      throw malformedException("is truncated after " + (end - start) + " bytes");
    }
    position += length;
    return position - length;
  }

  private IllegalArgumentException malformedException(String problem) {
    return new IllegalArgumentException(messageName + " " + problem);
  }
}
