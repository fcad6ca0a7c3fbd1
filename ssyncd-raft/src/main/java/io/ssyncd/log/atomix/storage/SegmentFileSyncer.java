package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.disk.SegmentFiles;
import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls fsync on the log segments that may have changed since the previous sync. It starts with the
 * segment that was the newest at the previous sync, and continues to the end of the log. After a
 * log truncation, all segments are synced.
 *
 * <p>Not thread-safe, except for {@link #closeFiles}.
 */
public final class SegmentFileSyncer implements LogSyncer.FsyncTarget {
  private static final Logger log = LoggerFactory.getLogger(SegmentFileSyncer.class);

  private final Path directory;
  private final String prefix;
  private final FsyncOperations fileSync;

  /** Null before the first sync and after a truncation. */
  private @Nullable Segment newestSynced;

  private record Segment(long number, Path file, Path successor) {
    /** Ten times faster than listing the directory. Also notices that the file was deleted. */
    boolean isNewest() {
      return Files.exists(file) && !Files.exists(successor);
    }
  }

  /** The fsync operations, which tests can replace. */
  public interface FsyncOperations {
    void syncFile(Path file) throws IOException;

    /** Syncs a file that may then stay open. Call {@link #closeFile} before passing another one. */
    default void syncAndKeepOpen(Path file) throws IOException {
      syncFile(file);
    }

    /** A failure must fail the sync, because it may be the only report of a lost write. */
    default void closeFile() throws IOException {}

    /** Syncs a directory, so that file creations and deletions survive a power failure. */
    void syncDirectory(Path directory) throws IOException;
  }

  /**
   * @param prefix the prefix of the segment file names, which have the form {@code
   *     prefix-NUMBER.log}
   */
  public SegmentFileSyncer(Path directory, String prefix) {
    this(directory, prefix, new FileChannelFsyncOperations());
  }

  /** Creates an instance whose fsync operations a test supplies. */
  public SegmentFileSyncer(Path directory, String prefix, FsyncOperations fileSync) {
    this.directory = directory;
    this.prefix = prefix;
    this.fileSync = fileSync;
  }

  /** Syncs all segments, which another thread may be deleting. */
  static void syncAll(Path directory) throws IOException {
    FsyncOperations operations = new FileChannelFsyncOperations();
    for (Path file : SegmentFiles.list(directory, LogFiles.PREFIX).values()) {
      operations.syncFile(file);
    }
  }

  @Override
  public void beforeTruncation() throws IOException {
    newestSynced = null;
    // A deleted segment frees its space only when it is closed.
    fileSync.closeFile();
  }

  @Override
  public void closeFiles() {
    try {
      fileSync.closeFile();
    } catch (IOException e) {
      log.warn("Cannot close a log segment.", e);
    }
  }

  @Override
  public void sync() throws IOException {
    sync(new FlushMonitor(System::nanoTime));
  }

  @Override
  public void sync(FlushMonitor flushes) throws IOException {
    Segment segment = newestSynced;
    if (segment != null && segment.isNewest()) {
      flushes.measure(1, () -> fileSync.syncAndKeepOpen(segment.file));
    } else {
      fileSync.closeFile();
      syncChangedSegments(flushes);
    }
  }

  private void syncChangedSegments(FlushMonitor flushes) throws IOException {
    long first = newestSynced == null ? 0 : newestSynced.number;
    SortedMap<Long, Path> files = SegmentFiles.list(directory, prefix).tailMap(first);
    if (files.isEmpty()) {
      // Appends to a deleted file still succeed, so this is the last chance to refuse them.
      throw new FileSystemException(
          (newestSynced == null ? directory : newestSynced.file).toString(),
          null,
          "the newest log segment has been deleted");
    }
    for (Path file : files.values()) {
      flushes.measure(1, () -> fileSync.syncFile(file));
    }
    long last = files.lastKey();
    if (last != first) {
      flushes.measure(1, () -> fileSync.syncDirectory(directory));
      newestSynced =
          new Segment(
              last,
              SegmentFiles.segmentPath(directory, prefix, last),
              SegmentFiles.segmentPath(directory, prefix, last + 1));
    }
  }

  private static final class FileChannelFsyncOperations implements FsyncOperations {
    private static final long PROBE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private long nextProbeNanos = System.nanoTime();
    private @Nullable FileChannel channel;

    @Override
    public synchronized void syncFile(Path file) throws IOException {
      try {
        syncAndKeepOpen(file);
      } finally {
        closeFile();
      }
    }

    @Override
    public synchronized void syncAndKeepOpen(Path file) throws IOException {
      // The fsync of an unchanged file succeeds on a frozen file system, so an idle member would
      // report a healthy disk. Deleting a nonexistent file blocks there, and writes nothing.
      // Files.deleteIfExists would return without the system call.
      if (System.nanoTime() - nextProbeNanos >= 0) {
        boolean unused = file.resolveSibling(".write-probe").toFile().delete();
        nextProbeNanos = System.nanoTime() + PROBE_INTERVAL_NANOS;
        // Opening the file again fails if the file system has turned read-only.
        closeFile();
      }
      try {
        // An interrupt closes the channel.
        if (channel == null || !channel.isOpen()) {
          channel = FileChannel.open(file, StandardOpenOption.WRITE);
        }
        channel.force(false);
      } catch (NoSuchFileException e) {
        // Rethrow only if the segment file still exists. Otherwise compaction has just deleted the
        // segment, and a snapshot covers its entries.
        if (Files.exists(file)) {
          throw e;
        }
      }
    }

    @Override
    public synchronized void closeFile() throws IOException {
      try (FileChannel unused = channel) {
        channel = null;
      }
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
      AtomicFile.syncDirectory(directory);
    }
  }
}
