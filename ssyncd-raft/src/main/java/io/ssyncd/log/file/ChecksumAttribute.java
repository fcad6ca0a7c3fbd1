package io.ssyncd.log.file;

import io.ssyncd.log.io.Checksums;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a checksum in an extended attribute, for small files whose format has no room for one. The
 * attribute vanishes when the file is replaced, so it is never outdated. A file without the
 * attribute is read unchecked.
 */
public final class ChecksumAttribute {
  private static final Logger log = LoggerFactory.getLogger(ChecksumAttribute.class);
  private static final String NAME = "user:ssyncd.crc32c";

  private ChecksumAttribute() {}

  /** Call it after {@link AtomicFile} has replaced the file with this content. */
  public static void store(Path file, byte[] content) {
    try {
      Files.setAttribute(file, NAME, checksum(content));
    } catch (IOException | UnsupportedOperationException e) {
      log.debug("The file system cannot store a checksum for {}.", file, e);
    }
  }

  /** Returns the content, or throws if it does not match the stored checksum. */
  public static byte[] readVerified(Path file) throws IOException {
    byte[] content = Files.readAllBytes(file);
    byte[] stored;
    try {
      stored = (byte[]) Files.getAttribute(file, NAME);
    } catch (IOException | UnsupportedOperationException e) {
      log.debug("{} has no checksum.", file, e);
      return content;
    }
    if (!Arrays.equals(stored, checksum(content))) {
      throw new IOException(file + " is damaged: its checksum is wrong");
    }
    return content;
  }

  private static byte[] checksum(byte[] content) {
    return ByteBuffer.allocate(Integer.BYTES).putInt(Checksums.crc32c(content)).array();
  }
}
