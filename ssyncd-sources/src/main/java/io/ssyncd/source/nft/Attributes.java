package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** A cursor over the attributes of a netlink message or of a nested attribute. */
final class Attributes {
  private static final int HEAD = 4;

  /** The top two bits of an attribute's type field are the nested and byte-order flags. */
  private static final int TYPE = 0x3fff;

  private final ByteBuffer piece;
  private final int end;
  private int at;
  private int next;

  Attributes(ByteBuffer piece, int from, int end) {
    this.piece = piece;
    this.end = end;
    this.next = from;
  }

  /** Advances to the next attribute, and returns false if there is none. */
  boolean next() {
    at = next;
    if (end - at < HEAD) {
      return false;
    }
    next = at + (Math.max(HEAD, length()) + 3 & ~3);
    return at + length() <= end;
  }

  int type() {
    return piece.getShort(at + 2) & TYPE;
  }

  /** Returns the buffer offset of the current attribute. */
  int position() {
    return at;
  }

  /** Returns a cursor over the attributes that are nested in the current attribute. */
  Attributes inner() {
    return new Attributes(piece, at + HEAD, at + length());
  }

  /**
   * Returns the current attribute as a big-endian number of any length, which is how netfilter
   * encodes numbers.
   */
  long number() {
    long number = 0;
    for (int i = HEAD; i < length(); i++) {
      number = number << Byte.SIZE | piece.get(at + i) & 0xff;
    }
    return number;
  }

  /**
   * Advances to the next attribute of the given type and returns its number, or 0 if there is none.
   */
  long number(int type) {
    return find(type) ? number() : 0;
  }

  /**
   * Advances to the next attribute of the given type and returns its string, or an empty string if
   * there is none.
   */
  String text(int type) {
    return find(type) ? text() : "";
  }

  /** Advances to the next attribute of the given type, and returns false if there is none. */
  boolean find(int type) {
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
  int hostNumber() {
    return piece.getInt(at + HEAD);
  }

  Bytes bytes() {
    return Bytes.read(piece.duplicate().position(at + HEAD), length() - HEAD);
  }

  /** Returns the current attribute as a string, without the terminating NUL. */
  String text() {
    String all = new String(bytes().toArray(), StandardCharsets.UTF_8);
    int end = all.indexOf('\0');
    return end < 0 ? all : all.substring(0, end);
  }

  private int length() {
    return Short.toUnsignedInt(piece.getShort(at));
  }
}
