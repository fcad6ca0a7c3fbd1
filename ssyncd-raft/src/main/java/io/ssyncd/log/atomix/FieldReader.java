package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Reads what {@link FieldWriter} wrote, in the same order. Takes no memory for what is not there:
 * whatever is wrong with the bytes is an {@link IllegalArgumentException} that names it.
 */
final class FieldReader {
  private final String what;
  private final ByteBuffer from;

  /**
   * @param what is read, for errors: {@code a roster}
   * @param most how many bytes it can have
   */
  FieldReader(String what, byte[] bytes, int most) {
    this.what = what;
    this.from = ByteBuffer.wrap(bytes);
    if (bytes.length > most) {
      throw wrong("is too long (" + bytes.length + " bytes)");
    }
  }

  /** Reads a byte that has to be this. */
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

  /** Reads which of them it is. */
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

  /** All that is left. */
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

  /** Demands that nothing is left. */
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
