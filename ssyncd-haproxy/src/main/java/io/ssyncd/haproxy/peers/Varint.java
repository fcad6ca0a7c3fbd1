package io.ssyncd.haproxy.peers;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;

/**
 * The unsigned 64-bit integers of the peers protocol. A value below 240 takes one byte. Otherwise
 * the first byte carries four bits, and each further byte carries seven.
 */
public final class Varint {
  static final int MAX_BYTES = 10;

  private Varint() {}

  /** Returns the number of bytes that {@link #write} needs for a value below 2,288. */
  static int sizeOfSmall(int value) {
    return value < 240 ? 1 : 2;
  }

  public static void write(long value, ByteBuffer to) {
    if (value >= 0 && value < 240) {
      to.put((byte) value);
      return;
    }
    to.put((byte) (value | 240));
    long rest = (value - 240) >>> 4;
    for (; rest >= 128; rest = (rest - 128) >>> 7) {
      to.put((byte) (rest | 128));
    }
    to.put((byte) rest);
  }

  /**
   * Reads a number.
   *
   * @throws java.nio.BufferUnderflowException if the buffer ends inside the number
   * @throws IllegalArgumentException if the number is too long
   */
  public static long read(ByteBuffer from) {
    long value = from.get() & 0xFF;
    if (value < 240) {
      return value;
    }
    for (int shift = 4; shift < Long.SIZE; shift += 7) {
      long next = from.get() & 0xFF;
      value += next << shift;
      if (next < 128) {
        return value;
      }
    }
    throw new IllegalArgumentException("a number has more than 64 bits");
  }

  /** Reads a number, and throws {@link IllegalArgumentException} unless it is in the range. */
  public static int read(ByteBuffer from, int min, int max, String description) {
    long value = read(from);
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          "%s is %s, but must be from %d to %d"
              .formatted(description, Long.toUnsignedString(value), min, max));
    }
    return (int) value;
  }

  /** Writes a length and that many bytes. */
  public static void writeBytes(Bytes bytes, ByteBuffer to) {
    write(bytes.length(), to);
    bytes.writeTo(to);
  }

  /** Reads the output of {@link #writeBytes}, which must not be empty. */
  public static Bytes readBytes(ByteBuffer from) {
    return Bytes.read(from, read(from, 1, from.remaining(), "a length"));
  }
}
