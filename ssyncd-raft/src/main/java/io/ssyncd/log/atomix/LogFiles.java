package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.storage.StorageLevel;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogFigures;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.OwnFiles;
import io.ssyncd.log.atomix.disk.Ledgers;
import io.ssyncd.log.atomix.disk.LogCheck;
import io.ssyncd.log.atomix.disk.ReplacedFiles;
import io.ssyncd.log.atomix.disk.SegmentFiles;
import io.ssyncd.log.io.DiskErrors;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** The directory of a log: its checks, how Atomix is to use it, what it holds. */
final class LogFiles {
  /** Entries above this are refused by the storage; readers keep buffers of twice this. */
  static final int MAX_ENTRY_BYTES = 160 * 1024;

  /** What Atomix writes around the bytes of an entry, generously. */
  static final int ENVELOPE_BYTES = 1024;

  /** With this the files' names begin: never to be changed. */
  static final String PREFIX = "ssyncd";

  private static final double NEVER = 1e-9;

  private final Path directory;

  LogFiles(LogConfig config) {
    this.directory = config.directory();
  }

  /** Makes the directory if it is missing. */
  void prepare() throws LogRefusedException {
    try {
      create(directory.toAbsolutePath());
      if (!DiskErrors.isAccessible(directory, AccessMode.WRITE)) {
        throw new LogRefusedException(
            "The Raft log directory " + directory + " is not writable. Check its owner and mode.");
      }
    } catch (IOException e) {
      throw new LogRefusedException(
          "Cannot use " + directory + " as the Raft log directory: " + e, e);
    }
  }

  /** Atomix drops the cause if it cannot read its lock file, which would hide a disk error. */
  private void requireReadableLock() throws LogRefusedException {
    Path lock = directory.resolve("." + PREFIX + ".lock");
    try (InputStream in = Files.newInputStream(lock)) {
      int unused = in.read();
    } catch (NoSuchFileException firstStart) {
      // Atomix creates it.
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the lock file " + lock + ": " + e, e);
    }
  }

  /** As {@link OwnFiles#makeDirectory}, and there after a loss of power as well. */
  private static void create(Path wanted) throws IOException {
    Path parent = wanted.getParent();
    if (parent == null || Files.isDirectory(wanted)) {
      return;
    }
    create(parent);
    OwnFiles.makeDirectory(wanted);
    SegmentFiles.syncDirectory(parent);
  }

  /**
   * Reads everything that is there, compares it with what was promised, and cuts off a torn end.
   *
   * @return the last index of the log
   * @throws LogRefusedException if a file is damaged, or something that was promised is gone
   */
  long check(Ledgers ledgers) throws LogRefusedException {
    try {
      replaced().delete();
    } catch (IOException e) {
      throw new LogRefusedException("Cannot delete leftover files in " + directory + ": " + e, e);
    }
    requireReadableLock();
    SnapshotCheck snapshots = new SnapshotCheck(directory);
    snapshots.read();
    LogCheck log = new LogCheck(directory, PREFIX, MAX_ENTRY_BYTES);
    long last;
    try {
      last = log.check(ledgers, snapshots.newest());
    } catch (LogRefusedException e) {
      snapshots.requireNoDiskError();
      throw snapshots.damage() == null
          ? e
          : new LogRefusedException(
              snapshots.damage()
                  + ". This member cannot start without that snapshot. "
                  + e.getMessage(),
              e);
    }
    snapshots.setAside();
    if (last > 0) {
      ConfigurationFile.check(directory);
    }
    return last;
  }

  RaftStorage storage(int segmentBytes) {
    return RaftStorage.builder()
        .withPrefix(PREFIX)
        .withDirectory(directory.toFile())
        .withStorageLevel(StorageLevel.MAPPED)
        .withMaxSegmentSize(segmentBytes)
        .withMaxEntrySize(MAX_ENTRY_BYTES)
        // Atomix' own snapshots only when the disk is all but full: see ServerContext.
        .withDynamicCompaction(true)
        .withFreeDiskBuffer(NEVER)
        .withFreeMemoryBuffer(NEVER)
        .withFlushOnCommit(false)
        .withNamespace(RaftTypes.STORAGE)
        .build();
  }

  ReplacedFiles replaced() {
    return new ReplacedFiles(directory, PREFIX);
  }

  /** Deletes what the newest snapshot has replaced: files of the log, and damaged snapshots. */
  void deleteReplaced() throws IOException {
    replaced().delete();
    SnapshotFiles.deleteDamaged(directory);
  }

  /** What is there now; a snapshot that is being written does not count. */
  LogFigures figures() {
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
        long its = Long.parseLong(name.replaceAll("\\D", ""));
        if (its > index) {
          index = its;
          snapshotBytes = file.length();
          atMs = file.lastModified();
        }
      }
    }
    return new LogFigures(segments, bytes, index, snapshotBytes, atMs);
  }

  /** What the files of the log take; they have their full size from the beginning. */
  long logBytes() {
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
