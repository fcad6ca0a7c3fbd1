package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig.MemberAddress;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;

/**
 * Writes the big-endian fields of ssyncd's own small messages and log entries, for {@link
 * FieldReader}. Different releases exchange these messages, so any format change needs a new
 * version number.
 */
final class FieldWriter {
  private final ByteArrayOutputStream to = new ByteArrayOutputStream();

  FieldWriter u8(int value) {
    to.write(value);
    return this;
  }

  FieldWriter flag(boolean value) {
    return u8(value ? 1 : 0);
  }

  FieldWriter u16(int value) {
    return u8(value >> 8).u8(value);
  }

  FieldWriter i64(long value) {
    return bytes(ByteBuffer.allocate(Long.BYTES).putLong(value).array());
  }

  /** Writes the bytes without a length prefix. */
  FieldWriter bytes(byte[] value) {
    to.writeBytes(value);
    return this;
  }

  /** Writes a name as UTF-8 with a one-byte length prefix. */
  FieldWriter name(String value) {
    byte[] bytes = value.getBytes(StandardCharsets.UTF_8);
    if (bytes.length == 0 || bytes.length > 255) {
      throw new IllegalArgumentException(
          "a name must have 1 to 255 bytes, but has " + bytes.length);
    }
    return u8(bytes.length).bytes(bytes);
  }

  /** Writes a member as {@code name | host | port u16 | witness u8}. */
  FieldWriter member(String name, MemberAddress at) {
    return name(name).name(at.host()).u16(at.port()).flag(at.witness());
  }

  /** Writes a one-byte member count, followed by the members. */
  FieldWriter members(SortedMap<String, MemberAddress> members) {
    u8(members.size());
    members.forEach(this::member);
    return this;
  }

  byte[] written() {
    return to.toByteArray();
  }
}
