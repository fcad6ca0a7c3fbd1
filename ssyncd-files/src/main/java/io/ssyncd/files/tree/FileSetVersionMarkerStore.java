package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Manages the two marker files in a file set's directory: {@code live} names the installed version,
 * and {@code journal} names the version being installed. A disk that was replaced, or emptied while
 * the daemon was stopped, has no markers and therefore no version.
 *
 * <p>A running daemon trusts its in-memory copy of the marker instead of the file. If a user
 * deletes or replaces the file, for example with {@code rsync --delete}, the installed version
 * stays the same and the changed files count as local edits. Not thread-safe.
 */
final class FileSetVersionMarkerStore {
  private final Path root;
  private final Path liveFile;
  private final Path journalFile;
  private final BeforeDiskWriteHook writeObserver;
  private InstalledVersionMarker live = InstalledVersionMarker.NONE;
  private @Nullable FileStat liveStat;
  private @Nullable Object lastMountId;

  /**
   * The device and inode of the file set's directory when the mount table was last read. The table
   * is read again only if these values change.
   */
  private Map<String, Object> lastDirectoryId = Map.of();

  private String cachedMountId = "";
  private ClusterStamp stamp;

  FileSetVersionMarkerStore(Path root, Path metadataDirectory, BeforeDiskWriteHook writeObserver) {
    this.root = root;
    this.liveFile = metadataDirectory.resolve("live");
    this.journalFile = metadataDirectory.resolve("journal");
    this.writeObserver = writeObserver;
    this.stamp = new ClusterStamp(metadataDirectory, Optional::empty, () -> false);
  }

  void bindToCluster(ClusterStamp clusterStamp) {
    stamp = clusterStamp;
  }

  /**
   * Returns which version is installed in the directory. The marker file is read again if a
   * different disk has been mounted there. If the directory is missing, returns the last known
   * value.
   */
  InstalledVersionMarker installedVersionMarker() throws IOException {
    Object now = currentMountId();
    boolean same = now == null || now.equals(lastMountId);
    if (!same
        || now != null && stamp.isUnchecked()
        || live.version() == 0 && hasMarkerFileChanged()) {
      stamp.discardMarkersOfOtherCluster(journalFile, liveFile);
      liveStat = statInstalledVersionFile();
      live =
          liveStat == null
              ? InstalledVersionMarker.NONE
              : InstalledVersionMarker.read(liveFile).orElse(InstalledVersionMarker.NONE);
      lastMountId = now;
    }
    return live;
  }

  /**
   * Returns an ID of the mount that contains the file set's directory, or null if the directory is
   * missing. The ID combines the device number with the source directory of each enclosing mount.
   * It therefore changes even if a bind mount of /data/a is replaced by one of /data/b on the same
   * device.
   */
  private @Nullable Object currentMountId() throws IOException {
    try {
      Map<String, Object> now = Files.readAttributes(root, "unix:dev,ino");
      if (!now.equals(lastDirectoryId)) {
        cachedMountId =
            now.get("dev")
                + " "
                + FileSetMountTable.sourcePathsOfEnclosingMounts(root.toRealPath());
        lastDirectoryId = now;
      }
      return cachedMountId;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private @Nullable FileStat statInstalledVersionFile() throws IOException {
    try {
      return FileStat.of(liveFile);
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private boolean hasMarkerFileChanged() throws IOException {
    return !Objects.equals(statInstalledVersionFile(), liveStat);
  }

  /**
   * Returns whether the file that records the installed version was deleted or replaced, while the
   * file set's directory still exists.
   */
  boolean wasMarkerFileDeletedOrReplaced() throws IOException {
    return installedVersionMarker().version() != 0
        && hasMarkerFileChanged()
        && Files.isDirectory(root);
  }

  /** Rewrites the marker file of the installed version from memory. */
  void rewriteInstalledVersionFile() throws IOException {
    writeInstalledVersionFile(live);
  }

  private void writeInstalledVersionFile(InstalledVersionMarker next) throws IOException {
    stamp.write();
    next.write(liveFile, writeObserver);
    live = next;
    liveStat = statInstalledVersionFile();
    lastMountId = currentMountId();
  }

  /**
   * Returns whether a version switch has started but not finished. The directory then matches no
   * version.
   */
  boolean isVersionInstallInProgress() {
    return Files.exists(journalFile);
  }

  /**
   * Returns the version whose installation was started but not finished, if any. It may be the same
   * version as the one already installed.
   */
  Optional<InstalledVersionMarker> readPendingInstallMarker() throws IOException {
    if (!Files.exists(journalFile)) {
      return Optional.empty();
    }
    Optional<InstalledVersionMarker> journal = InstalledVersionMarker.read(journalFile);
    if (journal.isEmpty()) {
      // The journal file, which names the version that was being installed, is damaged. The
      // directory's state is therefore unknown. Treat the directory as having no installed version,
      // which prevents publishing.
      Files.deleteIfExists(liveFile);
      live = InstalledVersionMarker.NONE;
      Files.delete(journalFile);
    }
    return journal;
  }

  void recordVersionInstallStarted(InstalledVersionMarker next) throws IOException {
    stamp.write();
    next.write(journalFile, writeObserver);
  }

  void recordVersionInstallFinished(InstalledVersionMarker next) throws IOException {
    writeInstalledVersionFile(next);
    writeObserver.beforeWrite("end the journal");
    Files.deleteIfExists(journalFile);
  }
}
