package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.OwnFiles;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes zeros ahead of the last entry in the newest log segment, for two reasons.
 *
 * <ul>
 *   <li>Atomix appends through a memory mapping of a sparse file, so a full disk would cause
 *       SIGBUS. Writing the zeros first turns a full disk into an {@link IOException}.
 *   <li>Atomix truncates the log by zeroing only eight bytes, which leaves the discarded entries in
 *       the file. If a new entry ended exactly where a discarded entry begins, the discarded entry
 *       would be read as valid.
 * </ul>
 *
 * <p>Used only on the Raft thread, which appends the entries.
 */
public final class SegmentPreallocator implements AutoCloseable {
  /** The number of bytes after the end of the log that are zeroed at a time. */
  static final int AHEAD_BYTES = 1024 * 1024;

  /**
   * The number of zero bytes per write call, which is one memory page. Larger writes would slow
   * down later fsync calls, because the kernel caches each write as one unit and flushes the whole
   * unit when any part changes.
   */
  private static final int PAGE_BYTES = 4 * 1024;

  /** The size of one read when the unused tail of a segment is scanned for stale data. */
  private static final int READ_BYTES = 64 * 1024;

  private static final Logger log = LoggerFactory.getLogger(SegmentPreallocator.class);

  private final Path directory;
  private final String prefix;
  private final int maxEntryBytes;
  private final ByteBuffer zeros = ByteBuffer.allocateDirect(READ_BYTES);
  private @Nullable FileChannel channel;
  private long segmentNumber;
  private long segmentBytes;
  private long position;
  private long zeroedTo;

  /**
   * Creates a preallocator without accessing the disk. Call {@link #eraseStaleBytesAfterLogEnd}
   * first, because that method opens the newest segment.
   *
   * @param prefix the prefix of the segment file names, which have the form {@code
   *     prefix-NUMBER.log}
   * @param maxEntryBytes the maximum entry size, including Atomix's overhead
   */
  public SegmentPreallocator(Path directory, String prefix, int maxEntryBytes) {
    this.directory = directory;
    this.prefix = prefix;
    this.maxEntryBytes = maxEntryBytes;
  }

  /**
   * Finds the end of the log and zeroes all stale bytes after it. Called at startup and after a
   * truncation or reset.
   *
   * @return whether there were stale bytes, in which case the caller must sync before the next
   *     append
   */
  public boolean eraseStaleBytesAfterLogEnd() throws IOException {
    Map.Entry<Long, Path> newest = SegmentFiles.findNewestSegment(directory, prefix);
    SegmentFile found = SegmentFile.read(newest.getValue(), newest.getKey(), maxEntryBytes);
    switchToSegment(newest.getKey(), newest.getValue(), found.endOffset());
    long staleDataEnd = findEndOfLastNonZeroBlock(newest.getValue(), found.endOffset());
    writeZerosUpToOffset(staleDataEnd);
    return staleDataEnd > found.endOffset();
  }

  /**
   * Returns the end offset of the last block with non-zero bytes, or {@code startOffset} if the
   * rest of the file is zero.
   *
   * <p>The file is read backwards to avoid kernel read-ahead, which would slow down later syncs.
   * Read-ahead loads the file into the page cache in large units. A sync writes an entire unit to
   * disk, even if an append changed only a few bytes of it.
   */
  private long findEndOfLastNonZeroBlock(Path file, long startOffset) throws IOException {
    ByteBuffer read = ByteBuffer.allocateDirect(READ_BYTES);
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      for (long end = in.size(); end > startOffset; end -= read.limit()) {
        read.clear().limit((int) Math.min(READ_BYTES, end - startOffset));
        while (read.hasRemaining()) {
          if (in.read(read, end - read.remaining()) < 0) {
            throw new IOException("the log segment " + file + " shrank while it was being read");
          }
        }
        if (!read.flip().equals(zeros.clear().limit(read.limit()))) {
          return end;
        }
      }
    }
    return startOffset;
  }

  private void switchToSegment(long newSegmentNumber, Path file, long endOffset)
      throws IOException {
    close();
    // Remove the group and other permissions from the segment file, because Atomix creates it
    // world-readable.
    OwnFiles.closeOne(file);
    segmentNumber = newSegmentNumber;
    FileChannel opened = FileChannel.open(file, StandardOpenOption.WRITE);
    channel = opened;
    segmentBytes = opened.size();
    position = endOffset;
    zeroedTo = endOffset;
    // Sync the directory, so that a newly created segment file survives a power failure.
    SegmentFiles.syncDirectory(directory);
  }

  /**
   * Ensures that enough zeroed space is allocated for an entry of the maximum size and the end
   * marker after it.
   */
  public void preallocateSpaceForNextEntry() throws IOException {
    long needed = position + 2L * SegmentFile.ENTRY_HEADER_BYTES + maxEntryBytes;
    if (Math.min(needed, segmentBytes) > zeroedTo) {
      writeZerosUpToOffset(Math.min(position + AHEAD_BYTES, segmentBytes));
    }
  }

  private void writeZerosUpToOffset(long endOffset) throws IOException {
    FileChannel openChannel = channel;
    if (openChannel == null) {
      throw new IOException("the Raft log in " + directory + " is closed");
    }
    while (zeroedTo < endOffset) {
      zeros.clear().limit((int) Math.min(PAGE_BYTES, endOffset - zeroedTo));
      zeroedTo += new DiskReserve(directory).write(() -> openChannel.write(zeros, zeroedTo));
    }
  }

  /**
   * Advances the tracked write position after Atomix has appended an entry.
   *
   * <p>Atomix may have put the entry into a new segment. This method detects that by checking
   * whether the next segment file exists. Checking whether the old segment is full would not work,
   * because after a truncation Atomix may start a new segment early.
   *
   * @param entryBytes the size of the appended entry, without its header
   * @throws IOException if a new segment cannot be opened, or the position lies outside the segment
   */
  public void onAppended(int entryBytes) throws IOException {
    Path next = SegmentFiles.segmentPath(directory, prefix, segmentNumber + 1);
    if (Files.exists(next)) {
      switchToSegment(segmentNumber + 1, next, SegmentFile.HEADER_BYTES);
    }
    position += SegmentFile.ENTRY_HEADER_BYTES + entryBytes;
    zeroedTo = Math.max(zeroedTo, position);
    if (position > segmentBytes) {
      throw new IOException(
          "the Raft log in "
              + directory
              + " ends at byte "
              + position
              + ", outside its log segment of "
              + segmentBytes
              + " bytes");
    }
  }

  @Override
  public void close() {
    FileChannel open = channel;
    channel = null;
    if (open != null) {
      try {
        open.close();
      } catch (IOException e) {
        log.warn("Cannot close a log segment.", e);
      }
    }
  }
}
