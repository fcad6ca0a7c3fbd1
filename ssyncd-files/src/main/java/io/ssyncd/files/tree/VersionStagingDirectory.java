package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.log.file.OwnFiles;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFileAttributeView;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntConsumer;

/**
 * The files of a new version, written to a staging directory before they are installed. The staging
 * directory lies inside the file set's directory, so both are on the same mount. It is accessible
 * only to root. It is written under a temporary name, and renamed to {@code .ssyncd/VERSION} once
 * it is complete. Not thread-safe.
 */
final class VersionStagingDirectory {
  /**
   * The temporary name for a file, symbolic link or directory that is created individually. It is
   * created in the metadata directory ({@code .ssyncd}) and then renamed into place.
   */
  static final String SINGLE_ENTRY_NAME = "made";

  /**
   * The version number used to stage files for the check command before they are published. Such
   * files have no real version number yet.
   */
  static final long CANDIDATE_VERSION = 0;

  private final Path metadataDirectory;
  private final Path root;
  private final Path tempRoot;
  private final DiskBlobStore blobs;
  private final BeforeDiskWriteHook writeObserver;
  private final FileOwnerResolver owners = new FileOwnerResolver();
  private final Set<String> directories = new HashSet<>();

  VersionStagingDirectory(
      Path metadataDirectory,
      long version,
      DiskBlobStore blobs,
      BeforeDiskWriteHook writeObserver) {
    this.metadataDirectory = metadataDirectory;
    this.root = metadataDirectory.resolve(Long.toString(version));
    this.tempRoot = metadataDirectory.resolve(version + ".new");
    this.blobs = blobs;
    this.writeObserver = writeObserver;
  }

  /**
   * Stages the entries that differ from the live directory. If a check command is configured,
   * stages the complete version and runs the command.
   *
   * @param localPaths the paths of the live directory that the command sees in addition to the
   *     version and the ignored files
   * @param onProgress receives the number of entries written so far
   * @throws FileSetRefusedException if the check command fails
   */
  void stageAndValidateVersion(
      Manifest newVersion,
      FileSetScanResult liveDirectoryScan,
      Set<String> localPaths,
      FileSetCommandRunner commandRunner,
      IntConsumer onProgress)
      throws IOException, FileSetRefusedException {
    createEmptyStagingDirectory(liveDirectoryScan);
    boolean stageAllFiles = commandRunner.hasCheckCommand();
    // The paths of the files that are identical in the new version and the live directory. They are
    // staged only so that the check command sees a complete tree, and are deleted from the staging
    // directory afterwards.
    Set<String> same = new HashSet<>();
    int written = 0;
    for (TreeEntry entry : newVersion.entries()) {
      boolean differs = !entry.equalsIgnoringTime(liveDirectoryScan.entries.get(entry.path()));
      if (stageAllFiles || differs) {
        stageEntryWithParents(entry);
        onProgress.accept(++written);
      }
      if (!differs && entry.type() != Type.DIRECTORY) {
        same.add(entry.path());
      }
    }
    Files.move(tempRoot, root, StandardCopyOption.ATOMIC_MOVE);
    if (stageAllFiles) {
      exposeUnreplicatedFilesToCheckCommand(liveDirectoryScan.ignored);
      exposeUnreplicatedFilesToCheckCommand(localPaths);
      commandRunner.runCheckCommand(root);
      for (TreeEntry entry : newVersion.entries()) {
        if (entry.type() != Type.DIRECTORY
            && (same.contains(entry.path()) || !stagedFileStillMatchesEntry(entry))) {
          Files.deleteIfExists(root.resolve(entry.path()));
        }
      }
    }
  }

  /**
   * Stages a complete version that will not be installed, and returns its directory.
   *
   * @param localPaths as for {@link #stageAndValidateVersion}
   */
  Path stageForCheckOnly(Manifest version, FileSetScanResult live, Set<String> localPaths)
      throws IOException {
    createEmptyStagingDirectory(live);
    for (TreeEntry entry : version.entries()) {
      stageEntryWithParents(entry);
    }
    Files.move(tempRoot, root, StandardCopyOption.ATOMIC_MOVE);
    exposeUnreplicatedFilesToCheckCommand(live.ignored);
    exposeUnreplicatedFilesToCheckCommand(localPaths);
    return root;
  }

  /**
   * Returns whether a staged file or link is still as it was before the check command ran. If the
   * command changed it, the installation writes it again.
   */
  private boolean stagedFileStillMatchesEntry(TreeEntry entry) throws IOException {
    FileStat stat = FileStat.ofOrNull(root.resolve(entry.path()));
    if (stat == null) {
      return false;
    }
    return entry.type() == Type.LINK
        ? stat.fileType() == FileStat.LINK
        : stat.fileType() == FileStat.FILE
            && stat.size() == entry.size()
            && stat.modifiedNanos() == entry.modifiedMs() * FileStat.NANOS_PER_MS
            && stat.permissions() == entry.mode();
  }

  /**
   * Deletes all staged versions, and creates an empty staging directory with the owner and mode of
   * the live directory.
   */
  private void createEmptyStagingDirectory(FileSetScanResult live) throws IOException {
    writeObserver.beforeWrite("stage " + root.getFileName());
    try (DirectoryStream<Path> all = Files.newDirectoryStream(metadataDirectory, "[0-9]*")) {
      for (Path each : all) {
        safelyDeleteStagingDirectory(each);
      }
    }
    OwnFiles.makeDirectory(tempRoot);
    Path unused = Files.setAttribute(tempRoot, "unix:uid", live.root.uid());
    unused = Files.setAttribute(tempRoot, "unix:gid", live.root.gid());
    unused = Files.setAttribute(tempRoot, "unix:mode", live.root.permissions());
  }

  boolean isStaged(String path) {
    return Files.exists(root.resolve(path), LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * Returns a staged directory and all entries below it, so that one rename can install them.
   *
   * @return an empty list if the directory is not staged, or contains an entry that the version
   *     lacks
   */
  List<TreeEntry> listSubtree(TreeEntry directory, Map<String, TreeEntry> versionEntriesByPath) {
    List<TreeEntry> all = new ArrayList<>(List.of(directory));
    for (int at = 0; at < all.size(); at++) {
      if (all.get(at).type() == Type.DIRECTORY
          && !tryCollectChildEntries(all.get(at).path(), versionEntriesByPath, all)) {
        return List.of();
      }
    }
    return all;
  }

  private boolean tryCollectChildEntries(
      String path, Map<String, TreeEntry> versionEntriesByPath, List<TreeEntry> collectedEntries) {
    Path directory = root.resolve(path);
    String[] names =
        Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS) ? directory.toFile().list() : null;
    if (names == null) {
      return false;
    }
    for (String name : names) {
      TreeEntry entry = versionEntriesByPath.get(path + "/" + name);
      if (entry == null) {
        return false;
      }
      collectedEntries.add(entry);
    }
    return true;
  }

  private Path parentOf(String path) {
    return root.resolve(FileSetContentValidator.parentPath(path));
  }

  private void stageEntryWithParents(TreeEntry entry) throws IOException {
    Path to = tempRoot.resolve(entry.path());
    String above = FileSetContentValidator.parentPath(entry.path());
    if (directories.add(above)) {
      Files.createDirectories(tempRoot.resolve(above));
    }
    createEntry(entry, to);
  }

  /**
   * Creates a single file, symbolic link or empty directory at {@link #SINGLE_ENTRY_NAME}, with the
   * entry's owner and mode.
   */
  void stageTemporaryEntry(TreeEntry entry) throws IOException {
    Files.deleteIfExists(metadataDirectory.resolve(SINGLE_ENTRY_NAME));
    createEntry(entry, metadataDirectory.resolve(SINGLE_ENTRY_NAME));
  }

  private void createEntry(TreeEntry entry, Path target) throws IOException {
    writeObserver.beforeWrite("make " + entry.path());
    switch (entry.type()) {
      case DIRECTORY -> Files.createDirectory(target);
      case LINK -> Files.createSymbolicLink(target, Path.of(String.valueOf(entry.target())));
      case FILE -> copyBlobToFileAndVerifyHash(entry, target);
    }
    PosixFileAttributeView view =
        Files.getFileAttributeView(target, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
    owners.setOwnerAndMode(view, entry);
    if (entry.type() == Type.FILE) {
      FileTime modified = FileTime.fromMillis(entry.modifiedMs());
      // Set the access time too, because Java otherwise makes an extra system call to read it.
      view.setTimes(modified, FileTime.from(Instant.now()), null);
    }
  }

  private void copyBlobToFileAndVerifyHash(TreeEntry entry, Path target) throws IOException {
    Hash hash = Objects.requireNonNull(entry.hash());
    MessageDigest digest = Hash.newDigest();
    byte[] buffer = FileContentIo.threadLocalBuffer().array();
    try (InputStream from = blobs.open(hash);
        FileChannel to = OwnFiles.create(target)) {
      for (int read = from.read(buffer); read >= 0; read = from.read(buffer)) {
        digest.update(buffer, 0, read);
        FileContentIo.writeFully(to, ByteBuffer.wrap(buffer, 0, read));
        blobs.throttle.throttleAfterWrite(metadataDirectory, read);
      }
    } catch (EOFException e) {
      blobs.markAllBlobsUnverified();
      throw e;
    }
    if (!Hash.finish(digest).equals(hash)) {
      blobs.markAllBlobsUnverified();
      throw new IOException(
          "the stored contents of " + entry.path() + " are damaged on this member's disk");
    }
  }

  /**
   * Makes the files that are excluded from replication visible to the check command. The command
   * runs on the staging directory, which lacks those files. During the check, the live directory is
   * bind-mounted on the staging directory's {@code .ssyncd} subdirectory. This method creates a
   * symbolic link into that subdirectory for each excluded file. A symbolic link is copied instead,
   * because a relative target would resolve differently below the bind mount.
   */
  private void exposeUnreplicatedFilesToCheckCommand(Set<String> excludedPaths) throws IOException {
    if (excludedPaths.isEmpty()) {
      return;
    }
    Files.createDirectories(root.resolve(FileSetContentValidator.METADATA_DIRECTORY));
    for (String path : excludedPaths) {
      Path to = root.resolve(path);
      if (Files.isDirectory(parentOf(path), LinkOption.NOFOLLOW_LINKS) && !isStaged(path)) {
        String up = "../".repeat(path.split("/", -1).length - 1);
        Path live = metadataDirectory.resolveSibling(path);
        Files.createSymbolicLink(
            to,
            Files.isSymbolicLink(live)
                ? Files.readSymbolicLink(live)
                : Path.of(up + FileSetContentValidator.METADATA_DIRECTORY, path));
      }
    }
  }

  void deleteStagingDirectories() throws IOException {
    writeObserver.beforeWrite("delete " + root.getFileName());
    safelyDeleteStagingDirectory(root);
    safelyDeleteStagingDirectory(tempRoot);
  }

  private static void safelyDeleteStagingDirectory(Path staged) throws IOException {
    // The live directory is bind-mounted on the .ssyncd subdirectory while the check command runs.
    // Delete that subdirectory first, without recursion. If the mount still exists, this call
    // fails, so the recursive deletion below can never reach live files.
    Files.deleteIfExists(staged.resolve(FileSetContentValidator.METADATA_DIRECTORY));
    OwnFiles.deleteRecursively(staged);
  }
}
