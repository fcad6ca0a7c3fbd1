package io.ssyncd.log.atomix.disk;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * The result of scanning one log segment. Atomix's own reader is not used, because on corruption it
 * either throws without naming the file or silently ends the log.
 *
 * <p>A segment of Atomix 3.1.12 (see its JournalSegmentDescriptor and MappedJournalSegmentWriter)
 * has these parts, with sizes in bytes:
 *
 * <ul>
 *   <li>A header, padded to 64 bytes: version (4), segment ID (8), first index (8), size (4),
 *       entries (4), update time (8) and locked flag (1).
 *   <li>The entries, each with a length (4), the payload's CRC-32 (4) and the payload.
 *   <li>A length of 0, which marks the end.
 * </ul>
 *
 * @param firstIndex the index of the first entry, or of the next entry in an empty segment; 0 if
 *     the header is corrupt
 * @param lastIndex the index of the last valid entry, or {@code firstIndex - 1} if there is none
 * @param endOffset the file offset just after the last valid entry
 * @param problem a description of the corruption at {@code endOffset}, or null if there is none
 */
record SegmentFile(
    Path path, long firstIndex, long lastIndex, long endOffset, @Nullable String problem) {
  static final int HEADER_BYTES = 64;

  /** The size of the length and checksum fields that precede each entry's payload. */
  static final int ENTRY_HEADER_BYTES = 2 * Integer.BYTES;

  private static final int VERSION = 1;
  private static final int HEADER_READ_BYTES = 28;
  private static final int BUFFER_BYTES = 256 * 1024;

  /**
   * Scans a segment up to its last valid entry.
   *
   * @param id the segment number from the file name
   * @param maxEntryBytes the size above which an entry counts as corrupt
   */
  static SegmentFile read(Path path, long id, int maxEntryBytes) throws IOException {
    try (DataInputStream in =
        new DataInputStream(new BufferedInputStream(Files.newInputStream(path), BUFFER_BYTES))) {
      long first;
      try {
        first = readFirstIndexFromHeader(in, id, Files.size(path));
      } catch (EOFException e) {
        return ofDamagedHeader(
            path, "the segment header is truncated after " + Files.size(path) + " bytes");
      } catch (DamagedHeaderException e) {
        return ofDamagedHeader(path, String.valueOf(e.getMessage()));
      }
      return scanEntries(path, in, first, maxEntryBytes);
    }
  }

  private static SegmentFile ofDamagedHeader(Path path, String problem) {
    return new SegmentFile(path, 0, -1, 0, problem);
  }

  private static final class DamagedHeaderException extends Exception {
    private static final long serialVersionUID = 1L;

    DamagedHeaderException(String message) {
      super(message);
    }
  }

  private static long readFirstIndexFromHeader(
      DataInputStream in, long expectedSegmentNumber, long fileBytes)
      throws IOException, DamagedHeaderException {
    int version = in.readInt();
    long foundId = in.readLong();
    long first = in.readLong();
    int size = in.readInt();
    int unused = in.readInt();
    in.skipNBytes(HEADER_BYTES - HEADER_READ_BYTES);
    if (version != VERSION || foundId != expectedSegmentNumber || first < 1 || size < fileBytes) {
      throw new DamagedHeaderException(
          String.format(
              "the segment header is damaged (version %d, number %d, first index %d, size %d)",
              version, foundId, first, size));
    }
    return first;
  }

  private static SegmentFile scanEntries(
      Path path, DataInputStream in, long firstEntryIndex, int maxEntryBytes) throws IOException {
    long index = firstEntryIndex - 1;
    long offset = HEADER_BYTES;
    byte[] entry = new byte[maxEntryBytes];
    try {
      while (true) {
        int length = in.readInt();
        int expected = in.readInt();
        if (length == 0) {
          return new SegmentFile(path, firstEntryIndex, index, offset, null);
        }
        if (length < 0 || length > maxEntryBytes) {
          return new SegmentFile(
              path,
              firstEntryIndex,
              index,
              offset,
              "the log entry at byte " + offset + " has an invalid length of " + length + " bytes");
        }
        in.readFully(entry, 0, length);
        CRC32 checksum = new CRC32();
        checksum.update(entry, 0, length);
        if ((int) checksum.getValue() != expected) {
          return new SegmentFile(
              path,
              firstEntryIndex,
              index,
              offset,
              "the log entry at byte " + offset + " has a wrong checksum");
        }
        offset += ENTRY_HEADER_BYTES + length;
        index++;
      }
    } catch (EOFException e) {
      // The segment file ended without an end marker, so it is either full or truncated. Treat it
      // as intact here. The startup verification later detects a truncation by comparing the log's
      // last index with the last acknowledged index.
      return new SegmentFile(path, firstEntryIndex, index, offset, null);
    }
  }

  /** Returns whether the segment's header is corrupt, so that no entry can be read. */
  boolean isUnreadable() {
    return firstIndex == 0;
  }
}
