package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig.MemberAddress;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;

/**
 * Writes our own small messages and entries: fields one after the other, big-endian, as {@link
 * FieldReader} reads them. Members of two releases read each other's: what is written changes by a
 * new version alone.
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

  /** Without their number. */
  FieldWriter bytes(byte[] value) {
    to.writeBytes(value);
    return this;
  }

  /** In UTF-8, behind a byte that counts them. */
  FieldWriter name(String value) {
    byte[] bytes = value.getBytes(StandardCharsets.UTF_8);
    if (bytes.length == 0 || bytes.length > 255) {
      throw new IllegalArgumentException(
          "a name must have 1 to 255 bytes, but has " + bytes.length);
    }
    return u8(bytes.length).bytes(bytes);
  }

  /** {@code name | host | port u16 | witness u8}. */
  FieldWriter member(String name, MemberAddress at) {
    return name(name).name(at.host()).u16(at.port()).flag(at.witness());
  }

  /** Behind a byte that counts them. */
  FieldWriter members(SortedMap<String, MemberAddress> members) {
    u8(members.size());
    members.forEach(this::member);
    return this;
  }

  byte[] written() {
    return to.toByteArray();
  }
}
