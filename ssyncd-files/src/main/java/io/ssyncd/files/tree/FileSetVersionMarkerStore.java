package io.ssyncd.files.tree;

import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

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
  private static final Logger log = LoggerFactory.getLogger(FileSetVersionMarkerStore.class);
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

  /**
   * Names the cluster that wrote the markers. A version number is a log index, so it means nothing
   * in another cluster. Trusting it there would overwrite files without conflict copies, or publish
   * old files as edits.
   */
  private final Path stampFile;

  private Supplier<Optional<String>> identity = Optional::empty;
  private BooleanSupplier formedFromBackup = () -> false;
  private boolean stampChecked;

  FileSetVersionMarkerStore(Path root, Path metadataDirectory, BeforeDiskWriteHook writeObserver) {
    this.root = root;
    this.liveFile = metadataDirectory.resolve("live");
    this.journalFile = metadataDirectory.resolve("journal");
    this.writeObserver = writeObserver;
    this.stampFile = metadataDirectory.resolve("cluster");
  }

  void bindToCluster(
      Supplier<Optional<String>> clusterIdentity, BooleanSupplier isFormedFromBackup) {
    identity = clusterIdentity;
    formedFromBackup = isFormedFromBackup;
    stampChecked = false;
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
        || now != null && isStampUnchecked()
        || live.version() == 0 && hasMarkerFileChanged()) {
      discardMarkersOfOtherCluster();
      liveStat = FileStat.ofOrNull(liveFile);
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

  private boolean hasMarkerFileChanged() throws IOException {
    return !Objects.equals(FileStat.ofOrNull(liveFile), liveStat);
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
    writeStamp();
    next.write(liveFile, writeObserver);
    live = next;
    liveStat = FileStat.ofOrNull(liveFile);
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
    writeStamp();
    next.write(journalFile, writeObserver);
  }

  void recordVersionInstallFinished(InstalledVersionMarker next) throws IOException {
    writeInstalledVersionFile(next);
    writeObserver.beforeWrite("end the journal");
    Files.deleteIfExists(journalFile);
  }

  /** Returns whether the cluster's identity has become known since the markers were read. */
  private boolean isStampUnchecked() {
    return !stampChecked && identity.get().isPresent();
  }

  /**
   * Deletes the markers if another cluster wrote them. Markers without a stamp come from a release
   * without identities. They stay valid, unless this cluster was formed from a backup.
   */
  private void discardMarkersOfOtherCluster() throws IOException {
    Optional<String> own = identity.get();
    if (own.isPresent() && (Files.exists(journalFile) || Files.exists(liveFile))) {
      Optional<String> found = readStamp();
      if (found.isPresent() ? !found.equals(own) : formedFromBackup.getAsBoolean()) {
        log.info("{} comes from another cluster. The files now count as unpublished.", liveFile);
        Files.deleteIfExists(journalFile);
        Files.deleteIfExists(liveFile);
      }
      writeStamp();
    }
    stampChecked = own.isPresent();
  }

  /** Stores the cluster's identity, if it is known. Call this before a marker is written. */
  private void writeStamp() throws IOException {
    Optional<String> own = identity.get();
    if (own.isPresent() && !own.equals(readStamp())) {
      AtomicFile.replace(
          stampFile,
          stampFile.resolveSibling("cluster.new"),
          own.get().getBytes(StandardCharsets.ISO_8859_1),
          AtomicFile.FsyncMode.CONTENT_AND_DIRECTORY);
    }
  }

  private Optional<String> readStamp() throws IOException {
    return Files.exists(stampFile)
        ? Optional.of(Files.readString(stampFile, StandardCharsets.ISO_8859_1))
        : Optional.empty();
  }
}
