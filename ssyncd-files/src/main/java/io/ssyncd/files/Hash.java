package io.ssyncd.files;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * The SHA-256 of some contents, by which they are known everywhere.
 *
 * @param bytes {@value #LENGTH} of them
 */
public record Hash(Bytes bytes) implements Comparable<Hash> {
  public static final int LENGTH = 32;

  public Hash {
    if (bytes.length() != LENGTH) {
      throw new IllegalArgumentException(
          "a SHA-256 hash must have " + LENGTH + " bytes, not " + bytes.length());
    }
  }

  /** Of contents that are at hand. */
  public static Hash of(byte[] contents) {
    return new Hash(Bytes.of(digest().digest(contents)));
  }

  /** Of contents that are read piece by piece. */
  public static MessageDigest digest() {
    MessageDigest fast = NativeSha256.make();
    if (fast != null) {
      return fast;
    }
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e); // every JDK has it
    }
  }

  /** Takes one out of {@code from}, moving its position. */
  public static Hash read(ByteBuffer from) {
    return new Hash(Bytes.read(from, LENGTH));
  }

  @Override
  public int compareTo(Hash other) {
    return bytes.compareTo(other.bytes);
  }

  /** As {@code sha256sum} prints it, and files are named. */
  @Override
  public String toString() {
    return bytes.hex();
  }
}
