package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.log.file.OwnFiles;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFileAttributeView;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;

/**
 * Modifies a directory tree without following symbolic links, by opening each directory relative to
 * its parent. If links were followed, the owner of a subdirectory could redirect the daemon's
 * writes, which run as root, to any path. Not thread-safe.
 */
final class SecureDirectoryTree implements Closeable {
  /**
   * The temporary name that a replaced or removed live file gets in the metadata directory ({@code
   * .ssyncd}) until it is deleted.
   */
  static final String OUTGOING = "outgoing";

  private final Path root;
  private final BeforeDiskWriteHook writeObserver;
  private final FileOwnerResolver owners = new FileOwnerResolver();
  private final Deque<OpenDirectory> levels = new ArrayDeque<>();

  private record OpenDirectory(String path, SecureDirectoryStream<Path> stream) {}

  SecureDirectoryTree(Path root, BeforeDiskWriteHook writeObserver) throws IOException {
    this.root = root;
    this.writeObserver = writeObserver;
    levels.push(new OpenDirectory("", open(root)));
  }

  /**
   * Opens the top directory of a tree. Symbolic links in {@code root} itself are trusted and
   * followed.
   */
  static SecureDirectoryStream<Path> open(Path root) throws IOException {
    DirectoryStream<Path> stream = Files.newDirectoryStream(root);
    if (stream instanceof SecureDirectoryStream<Path> secure) {
      return secure;
    }
    stream.close();
    throw new IOException(
        root
            + " cannot be used as a file set, because this system lacks secure directory access"
            + " (openat)");
  }

  /** Opens the parent directory of a path. The result is valid until the next call. */
  private SecureDirectoryStream<Path> openParent(String path) throws IOException {
    String directory = FileSetContentValidator.parentPath(path);
    while (!isAtOrBelow(levels.element().path(), directory)) {
      levels.pop().stream().close();
    }
    while (!levels.element().path().equals(directory)) {
      String here = levels.element().path();
      int end = directory.indexOf('/', here.isEmpty() ? 0 : here.length() + 1);
      String next = end < 0 ? directory : directory.substring(0, end);
      levels.push(
          new OpenDirectory(
              next,
              levels.element().stream()
                  .newDirectoryStream(lastPathComponent(next), LinkOption.NOFOLLOW_LINKS)));
    }
    return levels.element().stream();
  }

  private static boolean isAtOrBelow(String ancestorPath, String path) {
    return ancestorPath.isEmpty()
        || path.equals(ancestorPath)
        || path.startsWith(ancestorPath + "/");
  }

  private static Path lastPathComponent(String path) {
    return Path.of(path.substring(path.lastIndexOf('/') + 1));
  }

  InputStream read(String path) throws IOException {
    return Channels.newInputStream(
        openParent(path)
            .newByteChannel(
                lastPathComponent(path),
                Set.of(StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS)));
  }

  /** Renames a directory of another tree into this one. */
  void moveDirectoryFrom(SecureDirectoryTree sourceTree, String sourcePath, String targetPath)
      throws IOException {
    writeObserver.beforeWrite("rename " + targetPath);
    sourceTree
        .openParent(sourcePath)
        .move(lastPathComponent(sourcePath), openParent(targetPath), lastPathComponent(targetPath));
  }

  /**
   * Replaces the file or symbolic link at {@code path} with the one at {@code stagedPath} in the
   * metadata directory. If the file system supports an atomic exchange, the old file is kept in the
   * metadata directory under the name {@link #OUTGOING}.
   */
  void replaceWithStagedFile(SecureDirectoryTree metadataTree, String stagedPath, String path)
      throws IOException {
    writeObserver.beforeWrite("rename " + path);
    copyAclToStagedReplacement(root.resolve(path), metadataTree.root.resolve(stagedPath));
    // First move the new file from the staging directory to the temporary name OUTGOING, and then
    // exchange it with the old file. A direct exchange would put the old file into the staging
    // directory, where crash recovery would mistake it for the new file.
    SecureDirectoryStream<Path> metadataStream = metadataTree.levels.getLast().stream();
    metadataTree
        .openParent(stagedPath)
        .move(lastPathComponent(stagedPath), metadataStream, lastPathComponent(OUTGOING));
    String parent = FileSetContentValidator.parentPath(path);
    try (NativeFiles.Directory in = NativeFiles.openDirectory(root, parent)) {
      if (!AtomicFileExchange.tryExchange(
          metadataTree.root.resolve(OUTGOING), in.path().resolve(lastPathComponent(path)))) {
        metadataStream.move(lastPathComponent(OUTGOING), openParent(path), lastPathComponent(path));
      }
    }
  }

  /**
   * Copies the live file's ACL, if any, to its staged replacement before the replacement becomes
   * visible.
   */
  private static void copyAclToStagedReplacement(Path live, Path staged) throws IOException {
    if (Files.isRegularFile(live, LinkOption.NOFOLLOW_LINKS)
        && PosixAcls.hasAccessAcl(live)
        && Files.isRegularFile(staged, LinkOption.NOFOLLOW_LINKS)
        && !PosixAcls.hasAccessAcl(staged)) {
      PosixAcls.copyAclRestrictedToMode(live, staged, FileStat.of(staged).permissions());
    }
  }

  /**
   * Moves a file or symbolic link out of this tree, to {@link #OUTGOING} in {@code metadataTree}.
   */
  void moveFileToMetadataDirectory(String path, SecureDirectoryTree metadataTree)
      throws IOException {
    writeObserver.beforeWrite("delete " + path);
    openParent(path)
        .move(
            lastPathComponent(path),
            metadataTree.levels.getLast().stream(),
            lastPathComponent(OUTGOING));
  }

  void deleteDirectory(String path) throws IOException {
    writeObserver.beforeWrite("rmdir " + path);
    openParent(path).deleteDirectory(lastPathComponent(path));
  }

  /**
   * Sets a directory's owner, group and mode from a manifest entry. Permissions that the entry does
   * not grant are removed first, so that the directory is never temporarily open to more users. An
   * existing ACL is kept, and so are the setgid and sticky bits.
   */
  void setOwnerAndMode(String path, TreeEntry directory) throws IOException {
    boolean hasAcl = restrictDirectoryPermissions(path, directory);
    owners.setOwner(attributeView(path), directory);
    if (!hasAcl) {
      try (NativeFiles.Directory open = NativeFiles.openDirectory(root, path)) {
        PosixAcls.setDirectoryPermissions(open.path(), directory.mode());
      }
    }
  }

  /**
   * Removes from the directory at {@code path} all group and other permissions that {@code
   * manifestEntry} does not grant.
   *
   * @return whether the directory has an ACL
   */
  boolean restrictDirectoryPermissions(String path, TreeEntry manifestEntry) throws IOException {
    writeObserver.beforeWrite("chmod " + path);
    try (NativeFiles.Directory open = NativeFiles.openDirectory(root, path)) {
      if (PosixAcls.hasAccessAcl(open.path())) {
        PosixAcls.copyAclRestrictedToMode(open.path(), open.path(), manifestEntry.mode());
        return true;
      }
      int oldMode = FileStat.of(open.path()).permissions();
      int commonMode = oldMode & (manifestEntry.mode() | 0700);
      if (commonMode != oldMode) {
        PosixAcls.setDirectoryPermissions(open.path(), commonMode);
      }
      return false;
    }
  }

  /**
   * Sets the owner, group and mode of a file or symbolic link without changing its content. See
   * {@link #setOwnerAndMode}.
   */
  void setFileOwnerAndMode(TreeEntry entry) throws IOException {
    writeObserver.beforeWrite("chmod " + entry.path());
    Path file = root.resolve(entry.path());
    PosixFileAttributeView view = attributeView(entry.path());
    if (entry.type() == Type.FILE && PosixAcls.hasAccessAcl(file)) {
      try (NativeFiles.Directory parent =
          NativeFiles.openDirectory(root, FileSetContentValidator.parentPath(entry.path()))) {
        Path pinned = parent.path().resolve(lastPathComponent(entry.path()));
        PosixAcls.copyAclRestrictedToMode(pinned, pinned, entry.mode());
      }
      owners.setOwner(view, entry);
      return;
    }
    if (entry.type() == Type.FILE) {
      view.setPermissions(OwnFiles.permissionsOf(entry.mode() & FileStat.of(file).permissions()));
    }
    owners.setOwnerAndMode(view, entry);
  }

  /** Sets a file's mode and keeps its setuid and setgid bits. Returns false if it cannot. */
  boolean trySetModeInPlace(TreeEntry entry) throws IOException {
    writeObserver.beforeWrite("chmod " + entry.path());
    try (NativeFiles.Directory parent =
        NativeFiles.openDirectory(root, FileSetContentValidator.parentPath(entry.path()))) {
      Path pinned = parent.path().resolve(lastPathComponent(entry.path()));
      if (PosixAcls.hasAccessAcl(pinned)) {
        PosixAcls.copyAclRestrictedToMode(pinned, pinned, entry.mode());
        return true;
      }
      return PosixAcls.trySetPermissionsInPlace(pinned, entry.mode());
    }
  }

  /**
   * Sets a file's modification time from a manifest entry, unless the file has changed since the
   * scan.
   */
  void setModifiedTimeIfUnchangedSinceScan(TreeEntry entry, FileStat statFromScan)
      throws IOException {
    if (entry.type() == Type.FILE
        && statFromScan.modifiedNanos() != entry.modifiedMs() * FileStat.NANOS_PER_MS
        && statFromScan.equals(FileStat.of(root.resolve(entry.path())))) {
      writeObserver.beforeWrite("touch " + entry.path());
      attributeView(entry.path()).setTimes(FileTime.fromMillis(entry.modifiedMs()), null, null);
    }
  }

  private PosixFileAttributeView attributeView(String path) throws IOException {
    return openParent(path)
        .getFileAttributeView(
            lastPathComponent(path), PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * Closes all open directories except the top one. Call this before moving or replacing a
   * subdirectory.
   */
  void closeSubdirectories() throws IOException {
    while (levels.size() > 1) {
      levels.pop().stream().close();
    }
  }

  @Override
  public void close() throws IOException {
    closeSubdirectories();
    levels.element().stream().close();
  }
}
