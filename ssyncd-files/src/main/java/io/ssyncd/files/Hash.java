package io.ssyncd.files;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.session.Bytes;
import java.io.DataInput;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HexFormat;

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
    return fast != null ? fast : Checksums.sha256();
  }

  /** Returns the hash of the digested bytes, and resets the digest. */
  public static Hash finish(MessageDigest digest) {
    return new Hash(Bytes.of(digest.digest()));
  }

  /** The inverse of {@link #toString}. */
  public static Hash parse(String hex) {
    return new Hash(Bytes.of(HexFormat.of().parseHex(hex)));
  }

  public static Hash read(DataInput in) throws IOException {
    byte[] hash = new byte[LENGTH];
    in.readFully(hash);
    return new Hash(Bytes.of(hash));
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
