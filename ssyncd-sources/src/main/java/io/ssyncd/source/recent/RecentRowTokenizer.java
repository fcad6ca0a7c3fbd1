package io.ssyncd.source.recent;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A tokenizer for the bytes of one xt_recent row. Each parsing method reports whether it found the
 * expected token.
 */
final class RecentRowTokenizer {
  private byte[] bytes = new byte[0];
  private int end;

  /**
   * The index of the next byte to parse. After a parse failure, the index points near the error.
   */
  int position;

  /** The number that {@link #tryParseUnsignedDecimal} read, unsigned. */
  long value;

  void reset(byte[] bytes, int from, int to) {
    this.bytes = bytes;
    this.position = from;
    this.end = to;
  }

  boolean isAtEnd() {
    return position == end;
  }

  /** Advances past the given bytes if they come next, and returns whether they did. */
  boolean consumeLiteral(byte[] literal) {
    if (end - position < literal.length
        || !Arrays.equals(bytes, position, position + literal.length, literal, 0, literal.length)) {
      return false;
    }
    position += literal.length;
    return true;
  }

  /** Reads an unsigned decimal number of up to 64 bits. */
  boolean tryParseUnsignedDecimal() {
    int start = position;
    long number = 0;
    while (position < end && bytes[position] >= '0' && bytes[position] <= '9') {
      int digit = bytes[position] - '0';
      if (position - start >= 19
          && (Long.compareUnsigned(number, Long.divideUnsigned(-1L, 10)) > 0
              || Long.compareUnsigned(number * 10 + digit, digit) < 0)) {
        return false;
      }
      number = number * 10 + digit;
      position++;
    }
    value = number;
    return position > start;
  }

  /**
   * Parses an IP address that extends to the next space. Returns null if the text is not a valid
   * address.
   */
  @Nullable RecentAddress parseAddress() {
    int space = position;
    boolean v6 = false;
    while (space < end && bytes[space] != ' ') {
      v6 |= bytes[space++] == ':';
    }
    return v6 ? parseIpv6(space) : parseIpv4(space);
  }

  private @Nullable RecentAddress parseIpv4(int endOffset) {
    long address = 0;
    for (int part = 0; part < 4; part++) {
      if (part > 0 && !consumeDot(endOffset)) {
        return null;
      }
      int start = position;
      if (!tryParseUnsignedDecimal() || value < 0 || value > 255 || position - start > 3) {
        return null;
      }
      address = address << 8 | value;
    }
    return position == endOffset ? RecentAddress.ipv4(address) : null;
  }

  private boolean consumeDot(int endOffset) {
    return position < endOffset && bytes[position++] == '.';
  }

  /**
   * Parses eight groups of four hexadecimal digits. The kernel's %pI6 format never compresses an
   * address.
   */
  private @Nullable RecentAddress parseIpv6(int endOffset) {
    if (endOffset - position != RecentAddress.MAX_TEXT_BYTES) {
      return null;
    }
    long high = 0;
    long low = 0;
    for (int i = 0; i < RecentAddress.MAX_TEXT_BYTES; i++, position++) {
      if (i % 5 == 4) {
        if (bytes[position] != ':') {
          return null;
        }
        continue;
      }
      int digit = Character.digit((char) (bytes[position] & 0xFF), 16);
      if (digit < 0) {
        return null;
      }
      if (i < 19) {
        high = high << 4 | digit;
      } else {
        low = low << 4 | digit;
      }
    }
    return RecentAddress.ipv6(high, low);
  }
}
