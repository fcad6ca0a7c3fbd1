package io.ssyncd.log.atomix.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * Deletes compacted log segments without blocking the Raft thread.
 *
 * <p>Atomix 3.1.12 rereads and deletes each segment on the Raft thread, which takes 0.1 to 0.3 s
 * for a 256 MB log. Just before a compaction, this class therefore renames each obsolete segment
 * file and marks the segment as empty. Atomix then finds nothing to read or delete. Another thread
 * deletes the renamed files later.
 */
public final class CompactedSegmentDeleter {
  private static final String SUFFIX = ".replaced";
  private static final int FIRST_INDEX_OFFSET = 12;

  private final Path directory;
  private final String prefix;

  /**
   * Creates an instance without accessing the disk.
   *
   * @param prefix the prefix of the segment file names, which have the form {@code
   *     prefix-NUMBER.log}
   */
  public CompactedSegmentDeleter(Path directory, String prefix) {
    this.directory = directory;
    this.prefix = prefix;
  }

  /**
   * Renames and empties the segments that contain only entries before the index, just before Atomix
   * compacts them. Must be called on the Raft thread while no reader is in those segments.
   */
  public void discardSegmentsBeforeIndex(long index) throws IOException {
    List<Path> renamed = new ArrayList<>();
    Path previousSegment = null;
    // Rename the oldest segment first, so that the remaining segments never have a gap.
    for (Path file : SegmentFiles.list(directory, prefix).values()) {
      if (previousSegment != null && readFirstLogIndex(file) <= index) {
        renamed.add(
            Files.move(
                previousSegment,
                previousSegment.resolveSibling(previousSegment.getFileName() + SUFFIX)));
      }
      previousSegment = file;
    }
    if (!renamed.isEmpty()) {
      // Make the renames durable before erasing entries, so that a power failure cannot bring an
      // emptied segment back into the log.
      SegmentFiles.syncDirectory(directory);
    }
    for (Path file : renamed) {
      try (FileChannel out = FileChannel.open(file, StandardOpenOption.WRITE)) {
        int unused = out.write(ByteBuffer.allocate(Integer.BYTES), SegmentFile.HEADER_BYTES);
      }
    }
  }

  private static long readFirstLogIndex(Path file) throws IOException {
    ByteBuffer index = ByteBuffer.allocate(Long.BYTES);
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      if (in.read(index, FIRST_INDEX_OFFSET) < Long.BYTES) {
        throw new IOException("the log segment " + file + " has no header");
      }
    }
    return index.getLong(0);
  }

  /** Deletes the renamed segments, including those left by an earlier process. */
  public void deleteCompactedSegmentFiles() throws IOException {
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(directory, prefix + "-*" + SUFFIX)) {
      for (Path file : files) {
        Files.delete(file);
      }
    }
  }
}
