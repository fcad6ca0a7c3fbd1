package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** A cursor over the attributes of a netlink message or of a nested attribute. */
final class NetlinkAttributes {
  private static final int HEADER_BYTES = 4;

  /** The top two bits of an attribute's type field are the nested and byte-order flags. */
  private static final int TYPE_MASK = 0x3fff;

  private final ByteBuffer buffer;
  private final int end;
  private int at;
  private int next;

  NetlinkAttributes(ByteBuffer buffer, int from, int end) {
    this.buffer = buffer;
    this.end = end;
    this.next = from;
  }

  /** Advances to the next attribute, and returns false if there is none. */
  boolean next() {
    at = next;
    if (end - at < HEADER_BYTES) {
      return false;
    }
    next = at + (Math.max(HEADER_BYTES, length()) + 3 & ~3);
    return at + length() <= end;
  }

  int type() {
    return buffer.getShort(at + 2) & TYPE_MASK;
  }

  /** Returns the buffer offset of the current attribute. */
  int position() {
    return at;
  }

  NetlinkAttributes nestedAttributes() {
    return new NetlinkAttributes(buffer, at + HEADER_BYTES, at + length());
  }

  /**
   * Returns the current attribute as a big-endian number of any length, which is how netfilter
   * encodes numbers.
   */
  long readNumber() {
    long number = 0;
    for (int i = HEADER_BYTES; i < length(); i++) {
      number = number << Byte.SIZE | buffer.get(at + i) & 0xff;
    }
    return number;
  }

  /**
   * Advances to the next attribute of the given type and returns its numeric value. Returns 0 if
   * there is no such attribute.
   */
  long readNumber(int attributeType) {
    return advanceTo(attributeType) ? readNumber() : 0;
  }

  /**
   * Advances to the next attribute of the given type and returns its string, or an empty string if
   * there is none.
   */
  String readString(int type) {
    return advanceTo(type) ? readString() : "";
  }

  /** Advances to the next attribute of the given type, and returns false if there is none. */
  boolean advanceTo(int type) {
    while (next()) {
      if (type() == type) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns the current attribute as an int in host byte order, which is how netlink itself encodes
   * numbers.
   */
  int readHostOrderInt() {
    return buffer.getInt(at + HEADER_BYTES);
  }

  Bytes readBytes() {
    return Bytes.read(buffer.duplicate().position(at + HEADER_BYTES), length() - HEADER_BYTES);
  }

  /** Returns the current attribute as a string, without the terminating NUL. */
  String readString() {
    String all = new String(readBytes().toArray(), StandardCharsets.UTF_8);
    int end = all.indexOf('\0');
    return end < 0 ? all : all.substring(0, end);
  }

  private int length() {
    return Short.toUnsignedInt(buffer.getShort(at));
  }
}
