package io.ssyncd.files.tree;

import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.RefusedException.Reason;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.TreeRules;
import io.ssyncd.files.Withheld.Cause;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.NotLinkException;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.Principal;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Scans a file set's directory, and hashes only the files that are new or changed. Each entry is
 * opened relative to its parent, without following symbolic links. Entries that vanish during the
 * scan count as deleted. Not thread-safe.
 */
final class TreeReader {
  private static final Logger log = LoggerFactory.getLogger(TreeReader.class);

  /** Java encodes file names according to the locale in which the JVM was started. */
  private static final String NO_NAME =
      "has a name that the daemon's locale cannot represent. Start the daemon with LC_ALL=C.UTF-8";

  private final Path root;
  private final String home;
  private final Excludes excludes;
  private final Pace pace;
  private final Map<String, Known> known = new HashMap<>();
  private final Map<Integer, String> users = new HashMap<>();
  private final Map<Integer, String> groups = new HashMap<>();

  private record Known(Stat stat, TreeEntry entry) {}

  /**
   * Creates a scanner for a directory that need not exist yet.
   *
   * @param home the file set's live path, against which symbolic link targets are checked
   */
  TreeReader(Path root, Path home, Excludes excludes, Pace pace) {
    this.root = root;
    this.home = home.toString();
    this.excludes = excludes;
    this.pace = pace;
  }

  /**
   * Reads it.
   *
   * @param abandoned directories that are none of the tree's while all that is in them is left
   *     alone
   * @throws RefusedException if there is no such directory
   */
  Found read(ScanDepth depth, Set<String> abandoned) throws IOException, RefusedException {
    if (depth == ScanDepth.ALL_FILES) {
      known.clear();
    }
    users.clear();
    groups.clear();
    try {
      Path real = root.toRealPath();
      Found found = new Found(Stat.of(real), Mounts.below(real), abandoned);
      try (SecureDirectoryStream<Path> in = OpenTree.open(real)) {
        readAll(in, "", found);
      }
      known.keySet().retainAll(found.entries.keySet());
      return found;
    } catch (NoSuchFileException | NotDirectoryException e) {
      throw new RefusedException(
          Reason.SHRUNK,
          root + " is missing or is not a directory. Mount its disk, or create the directory");
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }

  /** See {@link Excludes#selected}. */
  Manifest selected(Manifest version) {
    return excludes.selected(version);
  }

  private void readAll(SecureDirectoryStream<Path> in, String above, Found found)
      throws IOException {
    for (Path file : in) {
      pace.giveWay();
      String path = above + file.getFileName();
      if (isAsKnown(file, path, found)) {
        continue;
      }
      boolean named = FileNames.isText(file.getFileName());
      if (found.isOver() || file.endsWith(TreeRules.OWN)) {
        continue;
      }
      if (excludes.has(path)) {
        boolean unused = named && found.left.add(path);
        if (excludes.isVimProbe(path) && hasContent(file)) {
          // The file cannot be published, because members of release 1.0.0 ignore this name.
          found.addMisnamed(path, Cause.RESERVED);
        }
      } else if (!named) {
        found.addMisnamed(above + FileNames.escaped(file), FileNames.notText(Cause.NAME));
      } else if (FileNames.hasControlCharacter(path)) {
        found.addMisnamed(above + FileNames.escaped(file), Cause.NAME);
      } else {
        readSafely(in, file, path, found);
      }
    }
  }

  /** Returns false for an empty regular file, and for one that no longer exists. */
  private static boolean hasContent(Path file) throws IOException {
    try {
      Stat stat = Stat.of(file);
      return stat.kind() != Stat.FILE || stat.size() > 0;
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /**
   * Adds a file's cached entry to the scan result if its attributes and owner names are unchanged.
   * Returns whether the entry was added.
   */
  private boolean isAsKnown(Path file, String path, Found found) throws IOException {
    Known before = known.get(path);
    try {
      if (before == null
          || found.isOver()
          || !before.stat().equals(Stat.of(file))
          || !before.entry().owner().equals(name(users, "owner", before.stat().uid(), file))
          || !before.entry().group().equals(name(groups, "group", before.stat().gid(), file))) {
        return false;
      }
    } catch (NoSuchFileException e) {
      return false;
    }
    found.add(before.entry(), before.stat());
    return true;
  }

  private void readSafely(SecureDirectoryStream<Path> in, Path file, String path, Found found)
      throws IOException {
    try {
      TreeRules.checkPath(path);
      readOne(in, file, path, found);
    } catch (RefusedException e) {
      found.strange.add(path);
      found.object(e);
    } catch (NoSuchFileException | NotDirectoryException | NotLinkException e) {
      log.debug("{} was deleted during the scan.", file);
    }
  }

  private void readOne(SecureDirectoryStream<Path> in, Path file, String path, Found found)
      throws IOException, RefusedException {
    Stat stat = Stat.of(file);
    switch (stat.kind()) {
      case Stat.DIRECTORY -> readDirectory(in, file, path, stat, found);
      case Stat.FILE -> readFile(in, file, path, stat, found);
      case Stat.LINK -> readLink(file, path, stat, found);
      case Stat.SOCKET, Stat.PIPE -> found.left.add(path);
      default ->
          throw unsafe(
              path,
              "is a device file, which cannot be replicated. Add it to exclude in the file set's"
                  + " configuration");
    }
  }

  private void readLink(Path file, String path, Stat stat, Found found)
      throws IOException, RefusedException {
    Path bytes = Files.readSymbolicLink(file);
    String target = bytes.toString();
    boolean isText = FileNames.isTextTarget(bytes);
    if (!isText || FileNames.hasControlCharacter(target)) {
      found.strange.add(path);
      found.withheld.put(path, isText ? Cause.TARGET : FileNames.notText(Cause.TARGET));
    } else if (TreeRules.leadsOut(home, path, target)) {
      throw unsafe(
          path,
          "links to " + target + ", which is outside the file set. Remove or exclude the link");
    } else {
      found.add(entry(Type.LINK, file, path, stat, null, target), stat);
    }
  }

  private void readDirectory(
      SecureDirectoryStream<Path> in, Path file, String path, Stat stat, Found found)
      throws IOException {
    if (found.mounted.contains(path)) {
      found.obstruct(
          unsafe(
              path,
              "is a mount point, which cannot be replicated. Add it to exclude in the file set's"
                  + " configuration"));
      return;
    }
    if (stat.needsStickyBit()) {
      found.objectToStickyBit(
          unsafe(
              path,
              "has the sticky bit, which is not replicated. Add the directory to exclude in the"
                  + " file set's configuration"));
    }
    TreeEntry entry =
        entry(
            Type.DIRECTORY,
            file,
            path,
            stat,
            null,
            null); // Read the directory's attributes first, because it may be deleted while its
                   // contents are
    // scanned.
    boolean hasAcl = Acls.has(file);
    int before = found.entries.size();
    try (SecureDirectoryStream<Path> inner =
        in.newDirectoryStream(file.getFileName(), LinkOption.NOFOLLOW_LINKS)) {
      readAll(inner, path + "/", found);
    }
    if (found.entries.size() > before || !found.abandoned.contains(path)) {
      found.add(entry, stat);
      if (hasAcl) {
        found.withheld.put(path, Cause.ACL);
      }
    }
  }

  /** Hashes a file. Marks it as unpublishable if it is being written or has an ACL. */
  private void readFile(
      SecureDirectoryStream<Path> in, Path file, String path, Stat stat, Found found)
      throws IOException, RefusedException {
    if (stat.size() > TreeRules.MOST_FILE_BYTES && NativeFiles.isBeingWritten(file)) {
      found.strange.add(
          path); // An open file that outgrows the size limit, such as a log, must not block the
                 // rest of the
      // file set.
      found.withheld.put(path, Cause.OPEN);
      return;
    }
    TreeRules.checkSize(path, stat.size());
    long nowMs = System.currentTimeMillis();
    MessageDigest digest = Hash.digest();
    ByteBuffer piece = Contents.piece();
    try (SeekableByteChannel from =
        in.newByteChannel(
            file.getFileName(), Set.of(StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS))) {
      while (from.position() <= TreeRules.MOST_FILE_BYTES && from.read(piece.clear()) > 0) {
        digest.update(piece.flip());
        pace.giveWay();
      }
    }
    TreeEntry entry = entry(Type.FILE, file, path, stat, Contents.hash(digest), null);
    if (Acls.has(file)) {
      found.withheld.put(path, Cause.ACL);
    } else if (NativeFiles.isBeingWritten(file) || !Stat.of(file).equals(stat)) {
      found.withheld.put(path, Cause.OPEN);
    } else if (stat.isSettled(nowMs)) {
      known.put(path, new Known(stat, entry));
    }
    found.add(entry, stat);
  }

  private TreeEntry entry(
      Type type, Path file, String path, Stat stat, @Nullable Hash hash, @Nullable String target)
      throws IOException {
    boolean isFile = type == Type.FILE;
    return new TreeEntry(
        path,
        type,
        type == Type.LINK ? 0777 : stat.permissions(),
        name(users, "owner", stat.uid(), file),
        name(groups, "group", stat.gid(), file),
        isFile ? stat.modifiedMs() : 0,
        isFile ? stat.size() : 0,
        hash,
        target);
  }

  /** Returns the name of a user or group ID. Each ID is looked up only once per scan. */
  private String name(Map<Integer, String> names, String what, int id, Path file)
      throws IOException {
    String name = names.get(id);
    if (name == null) {
      Object principal = Files.getAttribute(file, "unix:" + what, LinkOption.NOFOLLOW_LINKS);
      name = ((Principal) principal).getName();
      names.put(id, name);
    }
    return name;
  }

  /**
   * Checks that the JVM's locale can encode all paths and link targets of a manifest.
   *
   * @throws RefusedException if a name cannot be encoded
   */
  static void checkNames(Manifest manifest) throws RefusedException {
    for (TreeEntry entry : manifest.entries()) {
      try {
        Path unused = Path.of(entry.path(), Objects.requireNonNullElse(entry.target(), ""));
      } catch (InvalidPathException e) {
        throw unsafe(entry.path(), NO_NAME);
      }
    }
  }

  private static RefusedException unsafe(String path, String text) {
    return new RefusedException(Reason.UNSAFE, path + " " + text);
  }
}
