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
import java.util.Map;
import java.util.SortedMap;
import java.util.concurrent.TimeUnit;

/**
 * Calls fsync on the log segments that may have changed since the previous sync. It starts with the
 * segment that was the newest at the previous sync, and continues to the end of the log. After a
 * log truncation, all segments are synced.
 *
 * <p>Not thread-safe.
 */
public final class SegmentFileSyncer implements LogSyncer.FsyncTarget {
  private final Path directory;
  private final String prefix;
  private final FsyncOperations fileSync;
  private long newestSynced;

  /** The fsync operations, which tests can replace. */
  public interface FsyncOperations {
    void syncFile(Path file) throws IOException;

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
  public void beforeTruncation() {
    newestSynced = 0;
  }

  @Override
  public void sync() throws IOException {
    sync(new FlushMonitor(System::nanoTime));
  }

  @Override
  public void sync(FlushMonitor flushes) throws IOException {
    if (newestSynced != 0 && segmentExists(newestSynced) && !segmentExists(newestSynced + 1)) {
      Path newest = SegmentFiles.segmentPath(directory, prefix, newestSynced);
      flushes.measure(1, () -> fileSync.syncFile(newest));
    } else {
      syncChangedSegments(flushes);
    }
  }

  /**
   * Returns whether the log segment with this number exists. The caller recognises segment N as the
   * newest if N exists and N + 1 does not, which is ten times faster than listing the directory.
   */
  private boolean segmentExists(long segmentNumber) {
    return Files.exists(SegmentFiles.segmentPath(directory, prefix, segmentNumber));
  }

  private void syncChangedSegments(FlushMonitor flushes) throws IOException {
    SortedMap<Long, Path> files = SegmentFiles.list(directory, prefix);
    if (files.isEmpty() || files.lastKey() < newestSynced) {
      // Appends to a deleted file still succeed, so this is the last chance to refuse them.
      throw new FileSystemException(
          (newestSynced == 0
                  ? directory
                  : SegmentFiles.segmentPath(directory, prefix, newestSynced))
              .toString(),
          null,
          "the newest log segment has been deleted");
    }
    for (Map.Entry<Long, Path> file : files.entrySet()) {
      if (file.getKey() >= newestSynced) {
        flushes.measure(1, () -> fileSync.syncFile(file.getValue()));
      }
    }
    if (files.lastKey() != newestSynced) {
      flushes.measure(1, () -> fileSync.syncDirectory(directory));
      newestSynced = files.lastKey();
    }
  }

  private static final class FileChannelFsyncOperations implements FsyncOperations {
    private static final long PROBE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private long nextProbeNanos = System.nanoTime();

    @Override
    public void syncFile(Path file) throws IOException {
      // The fsync of an unchanged file succeeds on a frozen file system, so an idle member would
      // report a healthy disk. Deleting a nonexistent file blocks there, and writes nothing.
      // Files.deleteIfExists would return without the system call.
      if (System.nanoTime() - nextProbeNanos >= 0) {
        boolean unused = file.resolveSibling(".write-probe").toFile().delete();
        nextProbeNanos = System.nanoTime() + PROBE_INTERVAL_NANOS;
      }
      try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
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
    public void syncDirectory(Path directory) throws IOException {
      AtomicFile.syncDirectory(directory);
    }
  }
}
