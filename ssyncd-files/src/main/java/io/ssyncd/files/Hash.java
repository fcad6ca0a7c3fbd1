package io.ssyncd.files;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/**
 * A SHA-256 hash, which identifies file contents and manifests on all members.
 *
 * @param bytes the {@value #LENGTH} bytes of the hash
 */
public record Hash(Bytes bytes) implements Comparable<Hash> {
  public static final int LENGTH = 32;

  public Hash {
    if (bytes.length() != LENGTH) {
      throw new IllegalArgumentException(
          "a SHA-256 hash must have " + LENGTH + " bytes, not " + bytes.length());
    }
  }

  public static Hash of(byte[] contents) {
    return new Hash(Bytes.of(newDigest().digest(contents)));
  }

  /** Returns a new SHA-256 digest for incremental hashing. OpenSSL is used if it is available. */
  public static MessageDigest newDigest() {
    MessageDigest fast = NativeSha256.tryCreate();
    if (fast != null) {
      return fast;
    }
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      // The catch block is unreachable, because every JDK provides SHA-256.
      throw new IllegalStateException(e);
    }
  }

  /** Reads a hash from the buffer and advances its position. */
  public static Hash read(ByteBuffer from) {
    return new Hash(Bytes.read(from, LENGTH));
  }

  @Override
  public int compareTo(Hash other) {
    return bytes.compareTo(other.bytes);
  }

  /**
   * Returns the hash in hexadecimal, as {@code sha256sum} prints it. Stored blobs use this text as
   * their file name.
   */
  @Override
  public String toString() {
    return bytes.hex();
  }
}
