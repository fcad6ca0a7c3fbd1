package io.ssyncd.log.io;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.zip.CRC32C;

/** Computes the checksums and digests of stored and replicated data. */
public final class Checksums {
  private Checksums() {}

  public static int crc32c(byte[] bytes) {
    return crc32c(bytes, bytes.length);
  }

  /** Returns the CRC-32C of the first {@code length} bytes. */
  public static int crc32c(byte[] bytes, int length) {
    CRC32C checksum = new CRC32C();
    checksum.update(bytes, 0, length);
    return (int) checksum.getValue();
  }

  public static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }
}
