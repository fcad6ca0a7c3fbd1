package io.ssyncd.session;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.HexFormat;

/**
 * An immutable byte string, ordered by unsigned byte value. Session keys and addresses are bytes
 * instead of text, because Pound passes on whatever a client sent.
 */
public final class Bytes implements Comparable<Bytes> {
  /** The empty byte string. */
  public static final Bytes EMPTY = new Bytes(new byte[0]);

  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  /**
   * The multiplicative hashing constant: 2^64 divided by the golden ratio, rounded to an odd
   * number.
   */
  private static final long MULTIPLIER = 0x9E37_79B9_7F4A_7C15L;

  private static final long SEED = new SecureRandom().nextLong();

  private final byte[] bytes;
  private int hash;

  private Bytes(byte[] owned) {
    this.bytes = owned;
  }

  /** Returns a byte string with a copy of {@code bytes}. */
  public static Bytes of(byte... bytes) {
    return bytes.length == 0 ? EMPTY : new Bytes(copy(bytes));
  }

  /** Returns a byte string with a copy of {@code length} bytes, starting at {@code offset}. */
  public static Bytes of(byte[] bytes, int offset, int length) {
    return length == 0 ? EMPTY : new Bytes(Arrays.copyOfRange(bytes, offset, offset + length));
  }

  /** Reads {@code length} bytes from the buffer and advances its position. */
  public static Bytes read(ByteBuffer from, int length) {
    if (length == 0) {
      return EMPTY;
    }
    byte[] bytes = new byte[length];
    from.get(bytes);
    return new Bytes(bytes);
  }

  /** Returns the UTF-8 encoding of {@code text}. */
  public static Bytes utf8(String text) {
    return of(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Returns the number of bytes. */
  public int length() {
    return bytes.length;
  }

  /** Returns the signed byte at {@code index}. */
  public byte at(int index) {
    return bytes[index];
  }

  /** Returns a copy of the bytes. */
  public byte[] toArray() {
    return copy(bytes);
  }

  /** Avoids {@code clone}, which calls into the JVM unless the optimising compiler is used. */
  private static byte[] copy(byte[] from) {
    byte[] copy = new byte[from.length];
    System.arraycopy(from, 0, copy, 0, from.length);
    return copy;
  }

  /** Appends the bytes to the buffer and advances its position. */
  public void writeTo(ByteBuffer to) {
    to.put(bytes);
  }

  /** Decodes the bytes as UTF-8, which reverses {@link #utf8}. */
  public String text() {
    return new String(bytes, StandardCharsets.UTF_8);
  }

  /** Decodes the bytes as ISO-8859-1, which losslessly maps each byte to one character. */
  public String latin1() {
    return new String(bytes, StandardCharsets.ISO_8859_1);
  }

  /** Returns the bytes in lower-case hexadecimal, with two digits per byte. */
  public String hex() {
    return HexFormat.of().formatHex(bytes);
  }

  @Override
  public int compareTo(Bytes other) {
    return Arrays.compareUnsigned(bytes, other.bytes);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Bytes that && Arrays.equals(bytes, that.bytes);
  }

  @Override
  public int hashCode() {
    int h = hash;
    if (h == 0) {
      h = computeSeededHash();
      hash = h;
    }
    return h;
  }

  /**
   * Computes a hash with a random per-process seed. {@link Arrays#hashCode(byte[])} is unsuitable,
   * because IPv4 addresses of one network often collide and clients could choose colliding keys.
   */
  private int computeSeededHash() {
    long h = SEED + bytes.length;
    int at = 0;
    for (; at + Long.BYTES <= bytes.length; at += Long.BYTES) {
      h = mixHashBits(h ^ (long) LONG.get(bytes, at));
    }
    long rest = 0;
    for (; at < bytes.length; at++) {
      rest = rest << 8 | bytes[at] & 0xFF;
    }
    h = mixHashBits(h ^ rest);
    return (int) (h ^ h >>> 32);
  }

  private static long mixHashBits(long word) {
    long product = word * MULTIPLIER;
    return product ^ product >>> 29;
  }

  /**
   * Shows only the length, because the bytes may be a secret (the key of a BASIC session is {@code
   * user:password}).
   */
  @Override
  public String toString() {
    return "Bytes[" + bytes.length + "]";
  }
}
