package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.storage.StorageLevel;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogFigures;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.OwnFiles;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import io.ssyncd.log.atomix.disk.CompactedSegmentDeleter;
import io.ssyncd.log.atomix.disk.RaftLogVerifier;
import io.ssyncd.log.atomix.disk.SegmentFiles;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.io.DiskErrors;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * Manages the Raft log directory: validates it at startup, configures Atomix's storage, and reports
 * disk usage.
 */
public final class LogFiles {
  /**
   * The largest entry that Atomix's storage accepts. Each log reader allocates a buffer of twice
   * this size.
   */
  public static final int MAX_ENTRY_BYTES = 160 * 1024;

  /** An upper bound on the overhead that Atomix adds to each entry's payload. */
  public static final int ENVELOPE_BYTES = 1024;

  /**
   * The prefix of Atomix's file names. It must never change, because existing data directories
   * depend on it.
   */
  public static final String PREFIX = "ssyncd";

  private static final double MINIMAL_FREE_RATIO = 1e-9;

  private final Path directory;

  public LogFiles(LogConfig config) {
    this.directory = config.directory();
  }

  /** Creates the log directory if it is missing, and checks that it is writable. */
  public void ensureWritableDirectory() throws LogRefusedException {
    try {
      createDirectoryDurably(directory.toAbsolutePath());
      if (!DiskErrors.isAccessible(directory, AccessMode.WRITE)) {
        throw new LogRefusedException(
            "The Raft log directory " + directory + " is not writable. Check its owner and mode.");
      }
    } catch (IOException e) {
      throw new LogRefusedException(
          "Cannot use " + directory + " as the Raft log directory: " + e, e);
    }
  }

  /**
   * Checks that Atomix's lock file is readable. Atomix reads the file too, but discards the cause
   * of a failure, which would hide a disk error.
   */
  private void requireLockFileIsReadable() throws LogRefusedException {
    Path lock = directory.resolve("." + PREFIX + ".lock");
    try (InputStream in = Files.newInputStream(lock)) {
      int unused = in.read();
    } catch (NoSuchFileException firstStart) {
      // The lock file does not exist before the first start, and Atomix will create it.
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the lock file " + lock + ": " + e, e);
    }
  }

  /**
   * Creates a private directory like {@link OwnFiles#makeDirectory}, and syncs its parent so that
   * it survives a power failure.
   */
  private static void createDirectoryDurably(Path path) throws IOException {
    Path parent = path.getParent();
    if (parent == null || Files.isDirectory(path)) {
      return;
    }
    createDirectoryDurably(parent);
    OwnFiles.makeDirectory(path);
    SegmentFiles.syncDirectory(parent);
  }

  /**
   * Verifies all snapshots and log segments against the recorded votes and acknowledgements, and
   * discards an incomplete write at the end of the log.
   *
   * @return the last index of the log
   * @throws LogRefusedException if a required file is corrupt, or an acknowledged entry is missing
   */
  public long verifyAndRecoverLog(VoteAndAckFiles voteAndAckFiles) throws LogRefusedException {
    try {
      compactedSegments().deleteCompactedSegmentFiles();
    } catch (IOException e) {
      throw new LogRefusedException("Cannot delete leftover files in " + directory + ": " + e, e);
    }
    requireLockFileIsReadable();
    SnapshotFileVerifier snapshots = new SnapshotFileVerifier(directory);
    snapshots.verifyAll();
    RaftLogVerifier log = new RaftLogVerifier(directory, PREFIX, MAX_ENTRY_BYTES);
    long last;
    try {
      last = log.verifyAndRecover(voteAndAckFiles, snapshots.newestValidIndex());
    } catch (LogRefusedException e) {
      snapshots.rethrowDiskErrorIfAny();
      throw snapshots.describeDamagedSnapshots() == null
          ? e
          : new LogRefusedException(
              snapshots.describeDamagedSnapshots()
                  + ". This member cannot start without that snapshot. "
                  + e.getMessage(),
              e);
    }
    snapshots.quarantineDamagedSnapshots();
    if (last > 0) {
      RaftConfigurationFile.verifyAndRepair(directory);
    }
    return last;
  }

  public RaftStorage buildStorage(int segmentBytes) {
    return RaftStorage.builder()
        .withPrefix(PREFIX)
        .withDirectory(new ReserveBackedFiles.LogDirectory(directory))
        .withStorageLevel(StorageLevel.MAPPED)
        .withMaxSegmentSize(segmentBytes)
        .withMaxEntrySize(MAX_ENTRY_BYTES)
        // Suppress Atomix's automatic snapshots, because ssyncd takes its own. With "dynamic
        // compaction", Atomix skips snapshots under high load, and ssyncd's ServerContext always
        // pretends that the load is high. Atomix still takes a snapshot if the disk is almost full.
        .withDynamicCompaction(true)
        .withFreeDiskBuffer(MINIMAL_FREE_RATIO)
        .withFreeMemoryBuffer(MINIMAL_FREE_RATIO)
        .withFlushOnCommit(false)
        .withNamespace(RaftKryoRegistrations.STORAGE)
        .build();
  }

  CompactedSegmentDeleter compactedSegments() {
    return new CompactedSegmentDeleter(directory, PREFIX);
  }

  /**
   * Deletes the compacted log segments and corrupt snapshots that the latest snapshot has
   * superseded.
   */
  void deleteCompactedSegmentsAndCorruptSnapshots() throws IOException {
    compactedSegments().deleteCompactedSegmentFiles();
    SnapshotFiles.deleteQuarantinedSnapshots(directory);
  }

  /**
   * Returns the current disk usage of the log. A snapshot that is still being written is not
   * counted.
   */
  public LogFigures diskUsage() {
    int segments = 0;
    long bytes = 0;
    long index = 0;
    long snapshotBytes = 0;
    long atMs = 0;
    File[] files = directory.toFile().listFiles((in, name) -> name.startsWith(PREFIX + "-"));
    for (File file : files == null ? new File[0] : files) {
      String name = file.getName();
      if (name.endsWith(".log")) {
        segments++;
        bytes += file.length();
      } else if (name.matches(PREFIX + "-\\d{1,18}\\.snapshot")) {
        long fileIndex = Long.parseLong(name.replaceAll("\\D", ""));
        if (fileIndex > index) {
          index = fileIndex;
          snapshotBytes = file.length();
          atMs = file.lastModified();
        }
      }
    }
    return new LogFigures(segments, bytes, index, snapshotBytes, atMs);
  }

  /**
   * Returns the total size of the log segments. Each segment has its full size from its creation.
   */
  long totalSegmentBytes() {
    File[] files =
        directory
            .toFile()
            .listFiles((in, name) -> name.startsWith(PREFIX) && name.endsWith(".log"));
    long bytes = 0;
    for (File file : files == null ? new File[0] : files) {
      bytes += file.length();
    }
    return bytes;
  }
}
