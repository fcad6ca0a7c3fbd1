package io.ssyncd.directories.index;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.log.io.DataEncoder;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Stores a version with a CRC-32C that also covers its row's path and sequence number. SQLite
 * checks only the structure of its pages, so a flipped bit could otherwise delete a file or open it
 * to more users on all members. Rows of earlier releases have no checksum.
 */
final class VersionColumn {
  private VersionColumn() {}

  static byte[] encode(String path, long sequence, Version version) {
    byte[] value = DataEncoder.encode(version::writeColumn);
    return ByteBuffer.wrap(Arrays.copyOf(value, value.length + Integer.BYTES))
        .putInt(value.length, checksum(path, sequence, value, value.length))
        .array();
  }

  /**
   * @param required whether the row must have a checksum
   * @throws IOException if the row is damaged
   */
  static Version decode(String path, long sequence, byte @Nullable [] value, boolean required)
      throws IOException {
    if (value == null) {
      throw new IOException("a row has no version");
    }
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(value));
    Version version = Version.readColumn(in);
    boolean intact =
        in.available() == Integer.BYTES
            ? in.readInt() == checksum(path, sequence, value, value.length - Integer.BYTES)
            : in.available() == 0 && !required;
    if (!intact) {
      throw new IOException("a row does not match its checksum");
    }
    return version;
  }

  private static int checksum(String path, long sequence, byte[] value, int length) {
    CRC32C crc = new CRC32C();
    crc.update(ByteBuffer.allocate(Long.BYTES).putLong(sequence).array());
    crc.update(RawPaths.bytes(path));
    crc.update(value, 0, length);
    return (int) crc.getValue();
  }
}
