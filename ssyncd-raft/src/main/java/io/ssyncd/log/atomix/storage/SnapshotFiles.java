package io.ssyncd.log.atomix.storage;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Defines the file names of Raft snapshots. */
final class SnapshotFiles {
  /** The file name suffix that only complete snapshots have. */
  static final String SUFFIX = ".snapshot";

  private static final String TEMP_SUFFIX = SUFFIX + ".new";
  private static final String DAMAGED_SUFFIX = ".damaged";

  private SnapshotFiles() {}

  static Path snapshotPath(Path directory, long index) {
    return directory.resolve(LogFiles.PREFIX + "-" + index + SUFFIX);
  }

  /**
   * Returns the temporary path to which a snapshot is written. {@code uniqueSuffix} distinguishes
   * snapshots with the same index.
   */
  static Path tempPath(Path snapshotFile, long uniqueSuffix) {
    return snapshotFile.resolveSibling(
        snapshotFile.getFileName() + TEMP_SUFFIX.substring(SUFFIX.length()) + "-" + uniqueSuffix);
  }

  /** Returns the path to which a corrupt snapshot is renamed. */
  static Path quarantinePath(Path file) {
    return file.resolveSibling(file.getFileName() + DAMAGED_SUFFIX);
  }

  /** Deletes the unfinished snapshots that an earlier process left behind. */
  static void deleteTempFiles(Path directory) throws IOException {
    deleteFilesWithSuffix(directory, TEMP_SUFFIX + "-*");
    // A directory from before 1.3.0 can hold compacted log segments under this name.
    deleteFilesWithSuffix(directory, ".replaced");
  }

  /** Deletes the quarantined corrupt snapshots, once a newer snapshot has superseded them. */
  static void deleteQuarantinedSnapshots(Path directory) throws IOException {
    deleteFilesWithSuffix(directory, SUFFIX + DAMAGED_SUFFIX);
  }

  private static void deleteFilesWithSuffix(Path directory, String nameSuffix) throws IOException {
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(directory, LogFiles.PREFIX + "-*" + nameSuffix)) {
      for (Path file : files) {
        Files.delete(file);
      }
    }
  }
}
