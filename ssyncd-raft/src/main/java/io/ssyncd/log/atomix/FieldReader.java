package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Reads the fields that {@link FieldWriter} wrote. Each length is checked before memory is
 * allocated. Malformed input causes an {@link IllegalArgumentException} that describes the error.
 */
final class FieldReader {
  private final String what;
  private final ByteBuffer from;

  /**
   * @param what the name of the message for error texts, such as {@code the member list}
   * @param most the maximum valid message size in bytes
   */
  FieldReader(String what, byte[] bytes, int most) {
    this.what = what;
    this.from = ByteBuffer.wrap(bytes);
    if (bytes.length > most) {
      throw wrong("is too long (" + bytes.length + " bytes)");
    }
  }

  /** Reads the version byte, and throws if it is not the expected version. */
  FieldReader version(int known) {
    int version = u8();
    if (version != known) {
      throw wrong("has the unsupported version " + version);
    }
    return this;
  }

  int u8() {
    return next(1).get() & 0xff;
  }

  boolean flag() {
    return u8() != 0;
  }

  int u16() {
    return next(Short.BYTES).getShort() & 0xffff;
  }

  long i64() {
    return next(Long.BYTES).getLong();
  }

  /** Reads a one-byte ordinal, and returns the array element at that position. */
  <T> T oneOf(T[] all) {
    int which = u8();
    if (which >= all.length) {
      throw wrong(
          "has the code " + which + " in a field whose highest valid code is " + (all.length - 1));
    }
    return all[which];
  }

  byte[] bytes(int length) {
    ByteBuffer next = next(length);
    byte[] bytes = new byte[length];
    next.get(bytes);
    return bytes;
  }

  /** Reads all remaining bytes. */
  byte[] rest() {
    return bytes(from.remaining());
  }

  String text(int length) {
    return new String(bytes(length), StandardCharsets.UTF_8);
  }

  String name() {
    return text(u8());
  }

  MemberAddress address() {
    return new MemberAddress(name(), u16(), flag());
  }

  SortedMap<String, MemberAddress> members() {
    int count = u8();
    if (count > LogConfig.MAX_MEMBERS) {
      throw wrong("lists too many members (" + count + ")");
    }
    SortedMap<String, MemberAddress> members = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      members.put(name(), address());
    }
    return members;
  }

  /** Throws if any unread bytes remain. */
  void end() {
    if (from.hasRemaining()) {
      throw wrong("has " + from.remaining() + " unexpected trailing bytes");
    }
  }

  private ByteBuffer next(int length) {
    if (length > from.remaining()) {
      throw wrong("is truncated after " + from.limit() + " bytes");
    }
    return from;
  }

  private IllegalArgumentException wrong(String how) {
    return new IllegalArgumentException(what + " " + how);
  }
}
