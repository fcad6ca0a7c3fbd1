package io.ssyncd.files.tree;

import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.TreeRules;
import io.ssyncd.log.OwnFiles;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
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
import org.jspecify.annotations.Nullable;

/**
 * A version that is staged in {@code PATH/.ssyncd/VERSION}, on the same mount as the live directory
 * and accessible only to root. The directory gets that name only when it is complete. Not
 * thread-safe.
 */
final class StagedTree {
  /**
   * The name in {@code .ssyncd} under which a single entry is created before it is renamed into
   * place.
   */
  static final String MADE = "made";

  private final Path own;
  private final Path root;
  private final Path unfinished;
  private final DiskBlobs blobs;
  private final Steps steps;
  private final Owners owners = new Owners();
  private final Set<String> directories = new HashSet<>();

  StagedTree(Path own, long version, DiskBlobs blobs, Steps steps) {
    this.own = own;
    this.root = own.resolve(Long.toString(version));
    this.unfinished = own.resolve(version + ".new");
    this.blobs = blobs;
    this.steps = steps;
  }

  /**
   * Stages the entries that differ from the live directory. If a check command is configured,
   * stages the complete version and runs the command.
   *
   * @param done receives the number of entries written so far
   * @throws RefusedException if the check command fails
   */
  void fill(Manifest next, Found live, Programs programs, IntConsumer done)
      throws IOException, RefusedException {
    begin(live);
    boolean whole = programs.haveCheck();
    Set<String> same =
        new HashSet<>(); // Files that equal the live ones are needed only for the check command,
                         // and are deleted
    // afterwards.
    int written = 0;
    for (TreeEntry entry : next.entries()) {
      boolean differs = !entry.matches(live.entries.get(entry.path()));
      if (whole || differs) {
        write(entry);
        done.accept(++written);
      }
      if (!differs && entry.type() != Type.DIRECTORY) {
        same.add(entry.path());
      }
    }
    Files.move(unfinished, root, StandardCopyOption.ATOMIC_MOVE);
    if (whole) {
      show(live.left);
      programs.check(root);
      for (TreeEntry entry : next.entries()) {
        if (entry.type() != Type.DIRECTORY && (same.contains(entry.path()) || !isAsMade(entry))) {
          Files.deleteIfExists(root.resolve(entry.path()));
        }
      }
    }
  }

  /**
   * Returns whether the check command left a staged entry unchanged. A changed entry is created
   * again during the switch.
   */
  private boolean isAsMade(TreeEntry entry) throws IOException {
    try {
      Stat is = Stat.of(root.resolve(entry.path()));
      return entry.type() == Type.LINK
          ? is.kind() == Stat.LINK
          : is.kind() == Stat.FILE
              && is.size() == entry.size()
              && is.modifiedNanos() == entry.modifiedMs() * Stat.NANOS
              && is.permissions() == entry.mode();
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /**
   * Deletes all staged versions, and creates an empty staging directory with the owner and mode of
   * the live directory.
   */
  private void begin(Found live) throws IOException {
    steps.next("stage " + root.getFileName());
    try (DirectoryStream<Path> all = Files.newDirectoryStream(own, "[0-9]*")) {
      for (Path each : all) {
        delete(each);
      }
    }
    OwnFiles.makeDirectory(unfinished);
    Path unused = Files.setAttribute(unfinished, "unix:uid", live.root.uid());
    unused = Files.setAttribute(unfinished, "unix:gid", live.root.gid());
    unused = Files.setAttribute(unfinished, "unix:mode", live.root.permissions());
  }

  boolean has(String path) {
    return Files.exists(root.resolve(path), LinkOption.NOFOLLOW_LINKS);
  }

  /**
   * Returns a staged directory and all entries below it, so that one rename can install them.
   *
   * @return an empty list if the directory is not staged, or contains an entry that the version
   *     lacks
   */
  List<TreeEntry> below(TreeEntry directory, Map<String, TreeEntry> version) {
    List<TreeEntry> all = new ArrayList<>(List.of(directory));
    for (int at = 0; at < all.size(); at++) {
      if (all.get(at).type() == Type.DIRECTORY && !addNames(all.get(at).path(), version, all)) {
        return List.of();
      }
    }
    return all;
  }

  private boolean addNames(String path, Map<String, TreeEntry> version, List<TreeEntry> to) {
    Path directory = root.resolve(path);
    String[] names =
        Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS) ? directory.toFile().list() : null;
    if (names == null) {
      return false;
    }
    for (String name : names) {
      TreeEntry entry = version.get(path + "/" + name);
      if (entry == null) {
        return false;
      }
      to.add(entry);
    }
    return true;
  }

  private Path above(String path) {
    return root.resolve(TreeRules.parent(path));
  }

  /** Creates an entry and its parent directories in the staging directory. */
  private void write(TreeEntry entry) throws IOException {
    Path to = unfinished.resolve(entry.path());
    String above = TreeRules.parent(entry.path());
    if (directories.add(above)) {
      Files.createDirectories(unfinished.resolve(above));
    }
    make(entry, to);
  }

  /**
   * Creates a single file, symbolic link or empty directory at {@link #MADE}, with the entry's
   * owner and mode.
   */
  void make(TreeEntry entry) throws IOException {
    Files.deleteIfExists(own.resolve(MADE));
    make(entry, own.resolve(MADE));
  }

  private void make(TreeEntry entry, Path made) throws IOException {
    steps.next("make " + entry.path());
    switch (entry.type()) {
      case DIRECTORY -> Files.createDirectory(made);
      case LINK -> Files.createSymbolicLink(made, Path.of(String.valueOf(entry.target())));
      case FILE -> copy(entry, made);
    }
    PosixFileAttributeView view =
        Files.getFileAttributeView(made, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
    owners.set(view, entry);
    if (entry.type() == Type.FILE) {
      FileTime modified = FileTime.fromMillis(entry.modifiedMs());
      view.setTimes(
          modified,
          FileTime.from(Instant.now()),
          null); // Pass both times, because Java otherwise makes an extra system call to read the
                 // missing one.
    }
  }

  private void copy(TreeEntry entry, Path made) throws IOException {
    Hash hash = Objects.requireNonNull(entry.hash());
    MessageDigest digest = Hash.digest();
    byte[] piece = Contents.piece().array();
    try (InputStream from = blobs.open(hash);
        FileChannel to = OwnFiles.create(made)) {
      for (int read = from.read(piece); read >= 0; read = from.read(piece)) {
        digest.update(piece, 0, read);
        Contents.write(to, ByteBuffer.wrap(piece, 0, read));
        blobs.pace.wrote(own, read);
      }
    } catch (EOFException e) {
      blobs.doubtAll();
      throw e;
    }
    if (!Contents.is(digest, hash)) {
      blobs.doubtAll();
      throw new IOException(
          "the stored contents of " + entry.path() + " are damaged on this member's disk");
    }
  }

  /**
   * Makes the live directory's ignored files visible to the check command. Each becomes a symbolic
   * link into {@code .ssyncd}, where the live directory is mounted during the check.
   */
  private void show(Set<String> left) throws IOException {
    if (left.isEmpty()) {
      return;
    }
    Files.createDirectory(root.resolve(TreeRules.OWN));
    for (String path : left) {
      Path to = root.resolve(path);
      if (Files.isDirectory(above(path), LinkOption.NOFOLLOW_LINKS) && !has(path)) {
        String up = "../".repeat(path.split("/", -1).length - 1);
        Files.createSymbolicLink(to, Path.of(up + TreeRules.OWN, path));
      }
    }
  }

  void delete() throws IOException {
    steps.next("delete " + root.getFileName());
    delete(root);
    delete(unfinished);
  }

  private static void delete(Path staged) throws IOException {
    // Delete the mount point first. If the live directory were still mounted there, this would fail
    // before any live file is deleted.
    Files.deleteIfExists(staged.resolve(TreeRules.OWN));
    deleteAll(staged);
  }

  /** Deletes a directory recursively if it exists. Does not follow symbolic links. */
  static void deleteAll(Path directory) throws IOException {
    if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    Files.walkFileTree(
        directory,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes unused)
              throws IOException {
            Files.delete(file);
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path each, @Nullable IOException failure)
              throws IOException {
            if (failure != null) {
              throw failure;
            }
            Files.delete(each);
            return FileVisitResult.CONTINUE;
          }
        });
  }
}
