package io.ssyncd.log.atomix.disk;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * The result of scanning one log segment, and the definition of a segment's format.
 *
 * <p>The format is that of Atomix 3.1.12 (see its JournalSegmentDescriptor and
 * MappedJournalSegmentWriter), with sizes in bytes:
 *
 * <ul>
 *   <li>A header of 64 bytes: version (4), segment number (8), first index (8), file size (4) and
 *       unused fields. Its last 8 bytes hold a {@link #markedChecksum} of those four fields. A file
 *       from before 1.3.0 has zeros there.
 *   <li>The entries, each with a length (4), the payload's CRC-32 (4) and the payload.
 *   <li>A length of 0, which marks the end.
 * </ul>
 *
 * @param firstIndex the index of the first entry, or of the next entry in an empty segment; 0 if
 *     the header is corrupt
 * @param lastIndex the index of the last valid entry, or {@code firstIndex - 1} if there is none
 * @param endOffset the file offset just after the last valid entry
 * @param capacity the file size that the header declares
 * @param offsets the file offsets of the first entry and of every {@link #OFFSET_INTERVAL}th after
 *     it
 * @param problem a description of the corruption at {@code endOffset}, or null if there is none
 */
public record SegmentFile(
    long firstIndex,
    long lastIndex,
    int endOffset,
    int capacity,
    boolean hasHeaderChecksum,
    List<Integer> offsets,
    @Nullable String problem) {
  static final int HEADER_BYTES = 64;

  /** The size of the length and checksum fields that precede each entry's payload. */
  static final int ENTRY_HEADER_BYTES = 2 * Integer.BYTES;

  static final int OFFSET_INTERVAL = 128;

  private static final int VERSION = 1;
  private static final int CHECKSUMMED_BYTES = 24;
  private static final int CHECKSUM_OFFSET = HEADER_BYTES - Long.BYTES;
  private static final long CHECKSUM_MARK = 0x63726363L << Integer.SIZE;
  private static final int ATOMIX_MAX_ENTRIES = 1024 * 1024;
  private static final int BUFFER_BYTES = 64 * 1024;

  /**
   * Marks a checksum as present, so that no flipped bit turns it into an earlier release's zeros.
   */
  public static long markedChecksum(int checksum) {
    return CHECKSUM_MARK | Integer.toUnsignedLong(checksum);
  }

  static ByteBuffer header(long number, long firstIndex, int capacity) {
    ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
    header
        .putInt(VERSION)
        .putLong(number)
        .putLong(firstIndex)
        .putInt(capacity)
        .putInt(ATOMIX_MAX_ENTRIES);
    return header.putLong(CHECKSUM_OFFSET, headerChecksum(header)).clear();
  }

  private static long headerChecksum(ByteBuffer header) {
    return markedChecksum(checksum(header.slice(0, CHECKSUMMED_BYTES)));
  }

  static int checksum(ByteBuffer bytes) {
    CRC32 checksum = new CRC32();
    checksum.update(bytes.duplicate());
    return (int) checksum.getValue();
  }

  /**
   * Scans a segment up to its last valid entry.
   *
   * @param number the segment number from the file name
   * @param maxEntryBytes the size above which an entry counts as corrupt
   * @param maxIndex the index of the last entry to scan
   */
  static SegmentFile read(Path path, long number, int maxEntryBytes, long maxIndex)
      throws IOException {
    try (DataInputStream in =
        new DataInputStream(new BufferedInputStream(Files.newInputStream(path), BUFFER_BYTES))) {
      ByteBuffer header = ByteBuffer.wrap(in.readNBytes(HEADER_BYTES));
      if (header.limit() < HEADER_BYTES) {
        return ofDamagedHeader(
            "the segment header is truncated after " + header.limit() + " bytes");
      }
      int version = header.getInt();
      long storedNumber = header.getLong();
      long first = header.getLong();
      int capacity = header.getInt();
      long checksum = header.getLong(CHECKSUM_OFFSET);
      if (version != VERSION
          || storedNumber != number
          || first < 1
          || capacity < Files.size(path)
          || (checksum != 0 && checksum != headerChecksum(header))) {
        return ofDamagedHeader(
            String.format(
                "the segment header is damaged (version %d, number %d, first index %d, size %d)",
                version, storedNumber, first, capacity));
      }
      long next = first;
      int offset = HEADER_BYTES;
      List<Integer> offsets = new ArrayList<>();
      String problem = null;
      byte[] entry = new byte[maxEntryBytes];
      try {
        for (; next <= maxIndex && offset + ENTRY_HEADER_BYTES <= capacity; next++) {
          int length = in.readInt();
          int expected = in.readInt();
          if (length == 0) {
            break;
          }
          if (length < 0 || length > maxEntryBytes) {
            problem = "has an invalid length of " + length + " bytes";
            break;
          }
          in.readFully(entry, 0, length);
          if (checksum(ByteBuffer.wrap(entry, 0, length)) != expected) {
            problem = "has a wrong checksum";
            break;
          }
          if ((next - first) % OFFSET_INTERVAL == 0) {
            offsets.add(offset);
          }
          offset += ENTRY_HEADER_BYTES + length;
        }
      } catch (EOFException e) {
        problem = "is truncated";
      }
      return new SegmentFile(
          first,
          next - 1,
          offset,
          capacity,
          checksum != 0,
          offsets,
          problem == null ? null : "the log entry at byte " + offset + " " + problem);
    }
  }

  private static SegmentFile ofDamagedHeader(String problem) {
    return new SegmentFile(0, -1, 0, 0, false, List.of(), problem);
  }

  /** Returns whether the segment's header is corrupt, so that no entry can be read. */
  boolean isUnreadable() {
    return firstIndex == 0;
  }
}
