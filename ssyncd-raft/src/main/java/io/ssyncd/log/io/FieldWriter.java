package io.ssyncd.log.io;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.function.Consumer;

/**
 * Writes the big-endian fields of ssyncd's own small messages and log entries, for {@link
 * FieldReader}. Different releases exchange these messages, so any format change needs a new
 * version number.
 */
public final class FieldWriter {
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  public FieldWriter writeU8(int value) {
    out.write(value);
    return this;
  }

  public FieldWriter writeBoolean(boolean value) {
    return writeU8(value ? 1 : 0);
  }

  public FieldWriter writeU16(int value) {
    return writeU8(value >> 8).writeU8(value);
  }

  public FieldWriter writeI32(int value) {
    return writeU16(value >> 16).writeU16(value);
  }

  public FieldWriter writeI64(long value) {
    return writeBytes(ByteBuffer.allocate(Long.BYTES).putLong(value).array());
  }

  /** Writes the bytes without a length prefix. */
  public FieldWriter writeBytes(byte[] value) {
    out.writeBytes(value);
    return this;
  }

  /** Writes a name as UTF-8 with a one-byte length prefix. */
  public FieldWriter writeName(String value) {
    byte[] bytes = value.getBytes(StandardCharsets.UTF_8);
    if (bytes.length == 0 || bytes.length > 255) {
      throw new IllegalArgumentException(
          "a name must have 1 to 255 bytes, but has " + bytes.length);
    }
    return writeU8(bytes.length).writeBytes(bytes);
  }

  /** Writes a text of any length, after its size as {@code u32}. */
  public FieldWriter writeUtf8(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    return writeI32(bytes.length).writeBytes(bytes);
  }

  /** Likewise for a text whose characters stand for bytes, such as one from HAProxy. */
  public FieldWriter writeLatin1(String text) {
    byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
    return writeI32(bytes.length).writeBytes(bytes);
  }

  /** Writes the number of items as {@code u32}, and then each item. */
  public <T> FieldWriter writeAll(Collection<T> items, Consumer<T> writeItem) {
    writeI32(items.size());
    items.forEach(writeItem);
    return this;
  }

  public byte[] toByteArray() {
    return out.toByteArray();
  }
}
