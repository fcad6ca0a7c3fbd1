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
 * Files of the log that a snapshot has replaced. Atomix 3.1.12 drops them on the server's thread,
 * and for that reads each of them once more to its end and waits until the file system has freed
 * it: 0.1 to 0.3 s for a log of 256 MB in which the member says nothing. So they lose their names
 * and their first entry before, at which Atomix stops, and are deleted by whoever may wait.
 */
public final class ReplacedFiles {
  private static final String SUFFIX = ".replaced";
  private static final int FIRST_INDEX_AT = 12;

  private final Path directory;
  private final String prefix;

  /**
   * Does nothing yet.
   *
   * @param prefix with this and a dash the names of the log's files begin
   */
  public ReplacedFiles(Path directory, String prefix) {
    this.directory = directory;
    this.prefix = prefix;
  }

  /**
   * Takes the names of those files that hold only entries before an index, the ones that Atomix is
   * to drop next. On the server's thread, with no reader in any of them.
   */
  public void rename(long index) throws IOException {
    List<Path> renamed = new ArrayList<>();
    Path before = null;
    // The oldest first: what has its name yet is a log without a gap.
    for (Path file : SegmentFiles.list(directory, prefix).values()) {
      if (before != null && firstIndex(file) <= index) {
        renamed.add(Files.move(before, before.resolveSibling(before.getFileName() + SUFFIX)));
      }
      before = file;
    }
    if (!renamed.isEmpty()) {
      // A file without its first entry must never have its name back, as after a loss of power.
      SegmentFiles.syncDirectory(directory);
    }
    for (Path file : renamed) {
      try (FileChannel out = FileChannel.open(file, StandardOpenOption.WRITE)) {
        int unused = out.write(ByteBuffer.allocate(Integer.BYTES), SegmentFile.HEADER_BYTES);
      }
    }
  }

  private static long firstIndex(Path file) throws IOException {
    ByteBuffer index = ByteBuffer.allocate(Long.BYTES);
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      if (in.read(index, FIRST_INDEX_AT) < Long.BYTES) {
        throw new IOException("the log segment " + file + " has no header");
      }
    }
    return index.getLong(0);
  }

  /** Deletes those that have lost their names, in this process or one before. */
  public void delete() throws IOException {
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(directory, prefix + "-*" + SUFFIX)) {
      for (Path file : files) {
        Files.delete(file);
      }
    }
  }
}
