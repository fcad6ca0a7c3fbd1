package io.ssyncd.files.tree;

import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.TreeRules;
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
 * its parent. Otherwise the owner of a subdirectory could make root write anywhere. Not
 * thread-safe.
 */
final class OpenTree implements Closeable {
  /**
   * The name, in {@code .ssyncd}, of the file that was just replaced or removed in the live
   * directory.
   */
  static final String OUTGOING = "outgoing";

  private final Path root;
  private final Steps steps;
  private final Owners owners = new Owners();
  private final Deque<Level> levels = new ArrayDeque<>();

  private record Level(String path, SecureDirectoryStream<Path> stream) {}

  OpenTree(Path root, Steps steps) throws IOException {
    this.root = root;
    this.steps = steps;
    levels.push(new Level("", open(root)));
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
  private SecureDirectoryStream<Path> above(String path) throws IOException {
    String directory = TreeRules.parent(path);
    while (!isAt(levels.element().path(), directory)) {
      levels.pop().stream().close();
    }
    while (!levels.element().path().equals(directory)) {
      String here = levels.element().path();
      int end = directory.indexOf('/', here.isEmpty() ? 0 : here.length() + 1);
      String next = end < 0 ? directory : directory.substring(0, end);
      levels.push(
          new Level(
              next,
              levels.element().stream().newDirectoryStream(name(next), LinkOption.NOFOLLOW_LINKS)));
    }
    return levels.element().stream();
  }

  private static boolean isAt(String above, String path) {
    return above.isEmpty() || path.equals(above) || path.startsWith(above + "/");
  }

  private static Path name(String path) {
    return Path.of(path.substring(path.lastIndexOf('/') + 1));
  }

  InputStream read(String path) throws IOException {
    return Channels.newInputStream(
        above(path)
            .newByteChannel(
                name(path), Set.of(StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS)));
  }

  /** Renames a directory of another tree into this one. */
  void take(OpenTree from, String source, String path) throws IOException {
    steps.next("rename " + path);
    from.above(source).move(name(source), above(path), name(path));
  }

  /**
   * Renames a file or symbolic link from {@code own} into this tree. If the file system can
   * exchange files atomically, the replaced file ends up at {@link #OUTGOING} in {@code own}.
   */
  void replace(OpenTree own, String source, String path) throws IOException {
    steps.next("rename " + path);
    keepAcl(root.resolve(path), own.root.resolve(source));
    // Rename the staged file first. If the exchange left the replaced file under the staged name,
    // crash recovery would mistake it for the new version's file.
    SecureDirectoryStream<Path> home = own.levels.getLast().stream();
    own.above(source).move(name(source), home, name(OUTGOING));
    String parent = TreeRules.parent(path);
    try (NativeFiles.Directory in = NativeFiles.openDirectory(root, parent)) {
      if (!Swap.run(own.root.resolve(OUTGOING), in.path().resolve(name(path)))) {
        home.move(name(OUTGOING), above(path), name(path));
      }
    }
  }

  /**
   * Copies the live file's ACL, if any, to its staged replacement before the replacement becomes
   * visible.
   */
  private static void keepAcl(Path live, Path staged) throws IOException {
    if (Files.isRegularFile(live, LinkOption.NOFOLLOW_LINKS)
        && Acls.has(live)
        && Files.isRegularFile(staged, LinkOption.NOFOLLOW_LINKS)
        && !Acls.has(staged)) {
      Acls.copyWithin(live, staged, Stat.of(staged).permissions());
    }
  }

  /** Moves a file or symbolic link out of this tree, to {@link #OUTGOING} in {@code own}. */
  void remove(String path, OpenTree own) throws IOException {
    steps.next("delete " + path);
    above(path).move(name(path), own.levels.getLast().stream(), name(OUTGOING));
  }

  void deleteDirectory(String path) throws IOException {
    steps.next("rmdir " + path);
    above(path).deleteDirectory(name(path));
  }

  /**
   * Sets a directory's owner, group and mode from a manifest entry. No intermediate state grants
   * more access than both the old and the new state. An existing ACL is kept.
   */
  void setOwnerAndMode(String path, TreeEntry directory) throws IOException {
    boolean hasAcl = restrict(path, directory);
    if (hasAcl) {
      owners.setOwner(view(path), directory);
    } else {
      owners.set(view(path), directory);
    }
  }

  /**
   * Removes the group and other permissions of a directory that the manifest entry does not grant.
   *
   * @return whether the directory has an ACL
   */
  boolean restrict(String path, TreeEntry directory) throws IOException {
    steps.next("chmod " + path);
    try (NativeFiles.Directory open = NativeFiles.openDirectory(root, path)) {
      if (Acls.has(open.path())) {
        Acls.copyWithin(open.path(), open.path(), directory.mode());
        return true;
      }
      int had = Stat.of(open.path()).permissions();
      int both = had & (directory.mode() | 0700);
      if (both != had) {
        Path unused = Files.setAttribute(open.path(), "unix:mode", both);
      }
      return false;
    }
  }

  /**
   * Sets the owner, group and mode of a file or symbolic link without changing its content. See
   * {@link #setOwnerAndMode}.
   */
  void setFileAccess(TreeEntry entry) throws IOException {
    steps.next("chmod " + entry.path());
    Path file = root.resolve(entry.path());
    PosixFileAttributeView view = view(entry.path());
    if (entry.type() == Type.FILE && Acls.has(file)) {
      try (NativeFiles.Directory parent =
          NativeFiles.openDirectory(root, TreeRules.parent(entry.path()))) {
        Path pinned = parent.path().resolve(name(entry.path()));
        Acls.copyWithin(pinned, pinned, entry.mode());
      }
      owners.setOwner(view, entry);
      return;
    }
    if (entry.type() == Type.FILE) {
      view.setPermissions(Owners.permissions(entry.mode() & Stat.of(file).permissions()));
    }
    owners.set(view, entry);
  }

  /**
   * Sets a file's modification time from a manifest entry, unless the file has changed since the
   * scan.
   */
  void setTime(TreeEntry entry, Stat is) throws IOException {
    if (entry.type() == Type.FILE
        && is.modifiedNanos() != entry.modifiedMs() * Stat.NANOS
        && is.equals(Stat.of(root.resolve(entry.path())))) {
      steps.next("touch " + entry.path());
      view(entry.path()).setTimes(FileTime.fromMillis(entry.modifiedMs()), null, null);
    }
  }

  private PosixFileAttributeView view(String path) throws IOException {
    return above(path)
        .getFileAttributeView(name(path), PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * Closes all open directories except the top one. Call this before moving or replacing a
   * subdirectory.
   */
  void rewind() throws IOException {
    while (levels.size() > 1) {
      levels.pop().stream().close();
    }
  }

  @Override
  public void close() throws IOException {
    rewind();
    levels.element().stream().close();
  }
}
