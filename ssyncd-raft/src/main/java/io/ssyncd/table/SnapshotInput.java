package io.ssyncd.table;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.UUID;
import java.util.zip.CRC32C;

/**
 * Reads the fields of a snapshot or backup file, while tracking the byte offset and a running
 * checksum.
 */
final class SnapshotInput {
  private final InputStream from;
  private final CRC32C checksum = new CRC32C();
  private final byte[] bytes = new byte[0xFFFF];
  private final ByteBuffer view = ByteBuffer.wrap(bytes);
  private long offset;

  SnapshotInput(InputStream from) {
    this.from = new BufferedInputStream(from, SnapshotFormat.BUFFER_BYTES);
  }

  int u8(String what) throws IOException {
    take(1, what);
    return bytes[0] & 0xFF;
  }

  int u16(String what) throws IOException {
    take(2, what);
    return view.getShort(0) & 0xFFFF;
  }

  /** Reads a 32-bit count and rejects negative values. */
  int count(String what) throws IOException {
    take(4, what);
    int count = view.getInt(0);
    if (count < 0) {
      throw unusable(
          "the field \"" + what + "\" has the invalid value " + Integer.toUnsignedString(count));
    }
    return count;
  }

  long i64(String what) throws IOException {
    take(8, what);
    return view.getLong(0);
  }

  UUID uuid(String what) throws IOException {
    take(16, what);
    return new UUID(view.getLong(0), view.getLong(8));
  }

  String name(String what) throws IOException {
    int length = u8(what);
    take(length, what);
    String name = new String(bytes, 0, length, StandardCharsets.UTF_8);
    if (!Arrays.equals(name.getBytes(StandardCharsets.UTF_8), Arrays.copyOf(bytes, length))) {
      throw unusable("the field \"" + what + "\" is not valid UTF-8");
    }
    return name;
  }

  /** Reads at most 65,535 bytes. The next read overwrites the returned buffer. */
  byte[] bytes(int length, String what) throws IOException {
    take(length, what);
    return bytes;
  }

  /** Reads a stored checksum and compares it with the checksum of all preceding bytes. */
  void checksum() throws IOException {
    int computed = (int) checksum.getValue();
    take(4, "checksum");
    int written = view.getInt(0);
    if (written != computed) {
      throw unusable(
          String.format(
              "the computed checksum is %08x, but the stored checksum is %08x", computed, written));
    }
  }

  /** Returns the number of bytes read so far. */
  long offset() {
    return offset;
  }

  /** Verifies the final checksum and that no data follows it. */
  void end() throws IOException {
    checksum();
    if (from.read() >= 0) {
      throw unusable("unexpected data follows the end of the snapshot");
    }
  }

  /** Creates an exception whose message gives the problem and the current byte offset. */
  IOException unusable(String what) {
    return new UnusableSnapshotException(message(what), null);
  }

  IOException unusable(String what, Exception cause) {
    return new UnusableSnapshotException(message(what), cause);
  }

  private String message(String what) {
    return "unusable snapshot: " + what + " (before byte " + offset + ")";
  }

  private void take(int length, String what) throws IOException {
    int read = from.readNBytes(bytes, 0, length);
    offset += read;
    if (read < length) {
      throw unusable("the data is truncated in the field \"" + what + "\"");
    }
    checksum.update(bytes, 0, length);
  }
}
