package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The result of scanning a file set's directory. Not thread-safe. */
final class FileSetScanResult {
  /** The attributes of the file set's top directory, which is not part of any version. */
  final FileStat root;

  final Map<String, TreeEntry> entries = new HashMap<>();

  /** The attributes of each entry at the time of the scan, by path. */
  final Map<String, FileStat> stats = new HashMap<>();

  /** The paths that replication ignores: excluded files, sockets and pipes. */
  final Set<String> ignored = new TreeSet<>();

  /**
   * The paths that no version may contain, such as symbolic links that point outside the file set.
   */
  final Set<String> unsupported = new TreeSet<>();

  /**
   * The paths that cannot be published in their current state, each with the cause. {@link
   * #entries} still describes them as they are on disk.
   */
  final Map<String, UnpublishableReason> withheld = new TreeMap<>();

  /**
   * The files and directories whose names cannot be replicated, each with the cause. The keys are
   * paths in which unusual bytes are escaped. These files appear nowhere else in this scan result,
   * so installing a version leaves them untouched.
   */
  final Map<String, UnpublishableReason> misnamed = new TreeMap<>();

  final Set<String> mountPoints;
  final Set<String> abandoned;
  private final long startedMs = System.currentTimeMillis();
  private @Nullable FileSetRefusedException publishError;
  private @Nullable FileSetRefusedException replaceError;
  private @Nullable FileSetRefusedException stickyBitError;
  private @Nullable Manifest manifest;
  private int files;
  private int directories;
  private long bytes;

  /**
   * Creates an empty result.
   *
   * @param root the attributes of the top directory
   * @param mountPoints the mount points below the top directory
   * @param abandoned the directories that a version deleted but that remain on disk because they
   *     contain ignored files
   */
  FileSetScanResult(FileStat root, Set<String> mountPoints, Set<String> abandoned) {
    this.root = root;
    this.mountPoints = mountPoints;
    this.abandoned = abandoned;
  }

  void add(TreeEntry entry, FileStat stat) {
    entries.put(entry.path(), entry);
    stats.put(entry.path(), stat);
    if (entry.type() == Type.DIRECTORY) {
      directories++;
    } else {
      files++;
    }
    bytes += entry.size();
    try {
      FileSetContentValidator.checkTotalsAreWithinLimits(entry.path(), files, directories, bytes);
    } catch (FileSetRefusedException e) {
      recordBlockingError(e);
    }
  }

  void addPathWithUnsupportedName(String escapedPath, UnpublishableReason cause) {
    if (misnamed.size() < FileSetContentValidator.MAX_FILES) {
      misnamed.put(escapedPath, cause);
    }
  }

  /**
   * Returns whether the path changed during this scan, or within {@code marginBeforeScan} before
   * the scan started. A change time in the future is ignored, because it means that the clock was
   * set back.
   */
  boolean hasChangedRecently(String path, Duration marginBeforeScan) {
    FileStat stat = stats.get(path);
    long changedMs = stat == null ? 0 : stat.changedNanos() / FileStat.NANOS_PER_MS;
    return changedMs > startedMs - marginBeforeScan.toMillis()
        && changedMs <= System.currentTimeMillis();
  }

  /** Records why the directory cannot be published. Only the first reason is kept. */
  void markUnpublishable(FileSetRefusedException error) {
    if (publishError == null) {
      publishError = error;
    }
  }

  /**
   * Records that publishing is blocked by a directory's sticky bit, which is not replicated. Only
   * the first reason is kept.
   */
  void recordStickyBitError(FileSetRefusedException error) {
    if (stickyBitError == null) {
      stickyBitError = error;
    }
  }

  /**
   * Clears the error that blocks publishing because a directory has the sticky bit.
   *
   * <p>Call this if the scan is used only for the check command, which the sticky bit does not
   * affect. The error would count as a failed check, which moves the local edits to conflict
   * copies. That would not help, because the sticky bit would remain.
   */
  void ignoreStickyBitOnDirectories() {
    stickyBitError = null;
  }

  /**
   * Records an error that prevents both publishing the scanned directory and installing a file set
   * version in it.
   */
  void recordBlockingError(FileSetRefusedException error) {
    markUnpublishable(error);
    if (replaceError == null) {
      replaceError = error;
    }
  }

  /**
   * Returns whether the directory exceeds a file set limit. The scan skips the remaining files in
   * that case.
   */
  boolean exceedsFileSetLimits() {
    return replaceError != null
        && replaceError.reason() == FileSetRefusedException.RefusalReason.BOUND;
  }

  /**
   * Checks that a version can be installed in the directory.
   *
   * @throws FileSetRefusedException if the scan found an obstacle, such as a mount point
   */
  void throwIfInstallIsBlocked() throws FileSetRefusedException {
    if (replaceError != null) {
      throw replaceError;
    }
  }

  /**
   * Throws if the scan found a problem that blocks publishing the entire directory. Paths that can
   * be left out individually, such as files that are still being written, do not cause an
   * exception.
   */
  void throwIfPublishingIsBlocked() throws FileSetRefusedException {
    if (publishError != null) {
      throw publishError;
    }
    if (stickyBitError != null) {
      throw stickyBitError;
    }
  }

  /**
   * Returns the file list of the complete directory. Use {@link PublishableTree} instead to leave
   * out the paths that cannot be published, such as files that are still being written.
   *
   * @throws FileSetRefusedException if the directory, or any path in it, cannot be published
   */
  Manifest manifest() throws FileSetRefusedException {
    throwIfPublishingIsBlocked();
    if (!withheld.isEmpty() || !misnamed.isEmpty()) {
      throw UnpublishablePath.toException(
          "",
          Stream.concat(withheld.entrySet().stream(), misnamed.entrySet().stream())
              .map(each -> new UnpublishablePath(each.getKey(), each.getValue()))
              .toList());
    }
    if (manifest == null) {
      Manifest all = Manifest.of(entries.values());
      FileSetContentValidator.validateEntries(all.entries());
      manifest = all;
    }
    return manifest;
  }
}
