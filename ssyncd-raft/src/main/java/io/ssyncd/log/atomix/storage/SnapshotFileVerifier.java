package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.io.DiskErrors;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Verifies all snapshot files at startup, and sets damaged ones aside. */
final class SnapshotFileVerifier {
  private static final Logger log = LoggerFactory.getLogger(SnapshotFileVerifier.class);

  private final Path directory;
  private final Map<Path, String> damaged = new TreeMap<>();
  private long newest;
  private @Nullable LogRefusedException diskError;

  SnapshotFileVerifier(Path directory) {
    this.directory = directory;
  }

  /**
   * Verifies every snapshot, and deletes unfinished temporary files.
   *
   * @throws LogRefusedException if the directory cannot be read
   */
  void verifyAll() throws LogRefusedException {
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(directory, LogFiles.PREFIX + "-*" + SnapshotFiles.SUFFIX)) {
      SnapshotFiles.deleteTempFiles(directory);
      for (Path file : files) {
        try {
          newest = Math.max(newest, verifySnapshot(file));
        } catch (IOException | NumberFormatException e) {
          damaged.put(file, Objects.requireNonNullElse(e.getMessage(), "it ends early"));
          if (DiskErrors.isCausedByDiskError(e)) {
            diskError =
                new LogRefusedException(
                    "Cannot read the snapshot " + file + ": " + e.getMessage(), e);
          }
        }
      }
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the snapshots in " + directory + ": " + e, e);
    }
  }

  /** Returns the index of the newest valid snapshot, or 0 if there is none. */
  long newestValidIndex() {
    return newest;
  }

  /** Returns a description of the corrupt snapshot files, or null if there are none. */
  @Nullable String describeDamagedSnapshots() {
    return damaged.isEmpty()
        ? null
        : damaged.entrySet().stream()
            .map(file -> "The snapshot " + file.getKey() + " is damaged: " + file.getValue())
            .collect(Collectors.joining("; "));
  }

  /**
   * Renames corrupt snapshots so that Atomix ignores them. The caller must have verified that the
   * same state can be rebuilt from the log and any older snapshot.
   */
  void quarantineDamagedSnapshots() throws LogRefusedException {
    for (Map.Entry<Path, String> file : damaged.entrySet()) {
      Path quarantinePath = SnapshotFiles.quarantinePath(file.getKey());
      try {
        Files.move(file.getKey(), quarantinePath, StandardCopyOption.REPLACE_EXISTING);
      } catch (IOException e) {
        throw new LogRefusedException(
            "The snapshot "
                + file.getKey()
                + " is damaged, and moving it out of the way failed: "
                + e,
            e);
      }
      log.warn(
          "The snapshot {} is damaged: {}. No data is lost, because the Raft log still holds the"
              + " entries that the snapshot covered. The file was renamed to {}.",
          file.getKey(),
          file.getValue(),
          quarantinePath);
    }
  }

  /**
   * Throws if a disk error prevented a snapshot from being read. Such a snapshot may be intact, so
   * it must not be reported as corrupt.
   *
   * @throws LogRefusedException with the disk error as its cause
   */
  void rethrowDiskErrorIfAny() throws LogRefusedException {
    if (diskError != null) {
      throw diskError;
    }
  }

  private static long verifySnapshot(Path file) throws IOException {
    long index = Long.parseLong(String.valueOf(file.getFileName()).replaceAll("\\D", ""));
    try (SnapshotFile snapshot = new SnapshotFile(file, index)) {
      int checksum = snapshot.verify();
      try {
        snapshot.addMissingChecksum(file, checksum);
      } catch (IOException e) {
        log.warn(
            "Cannot add a checksum to {}: {}. The snapshot is intact, and is used without one.",
            file,
            e.toString());
      }
      return index;
    }
  }
}
