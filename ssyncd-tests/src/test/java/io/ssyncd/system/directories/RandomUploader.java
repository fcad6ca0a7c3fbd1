package io.ssyncd.system.directories;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;

/**
 * The user of one member. It repeats each edit in a reference tree that no daemon touches, except
 * for edits of {@link ContestedFiles}. Not thread-safe.
 */
final class RandomUploader {
  /** Longer than the default {@code settle}. */
  private static final int STALL_MILLIS = 700;

  private interface Edit {
    void apply(Path tree) throws IOException;
  }

  private final String member;
  private final Path root;
  private final Path reference;
  private final Path outside;
  private final ContestedFiles contested;
  private final PartialFileDetector detector;
  private final Consumer<String> history;
  private final Random random;
  private long lastId;

  /**
   * @param outside a directory on the tree's file system
   * @param firstId starts a range of upload IDs that no other user has
   */
  RandomUploader(
      String member,
      Path root,
      Path reference,
      Path outside,
      ContestedFiles contested,
      PartialFileDetector detector,
      Consumer<String> history,
      long seed,
      long firstId) {
    this.member = member;
    this.root = root;
    this.reference = reference;
    this.outside = outside;
    this.contested = contested;
    this.detector = detector;
    this.history = event -> history.accept(member + " " + event);
    this.random = new Random(seed);
    this.lastId = firstId;
  }

  /**
   * @param area a directory that no other user edits in this round
   * @param inbox a new directory in which all users create files
   */
  void editAtRandom(String area, String inbox) throws IOException, InterruptedException {
    for (int i = 0; i < 15; i++) {
      write(inbox + "/" + member + "-" + i, smallSize(), false);
    }
    int stalled = random.nextInt(40);
    for (int step = 0; step < 12; step++) {
      // A few long pauses let the daemon publish states between the edits.
      Thread.sleep(random.nextInt(12) == 0 ? STALL_MILLIS : random.nextInt(40));
      if (step == stalled) {
        write(area + "/" + newName(), smallSize(), true);
      } else if (random.nextInt(5) == 0) {
        editContested();
      } else {
        editArea(area);
      }
    }
  }

  /**
   * Deletes, renames or overwrites most entries of the directories, and returns the untouched
   * paths.
   */
  List<String> reorganize(List<String> directories) throws IOException, InterruptedException {
    List<String> untouched = new ArrayList<>(directories);
    for (String directory : directories) {
      for (Path entry : UploadFiles.list(reference.resolve(directory))) {
        if (!Files.exists(entry)) {
          continue;
        }
        String path = reference.relativize(entry).toString();
        int kind = random.nextInt(4);
        if (kind == 0) {
          delete(path);
        } else if (kind == 1) {
          rename(path, directory + "/" + newName());
        } else if (kind == 2 && UploadFiles.isFile(entry)) {
          write(path, smallSize(), false);
        } else {
          untouched.add(path);
        }
      }
    }
    return untouched;
  }

  private void editArea(String area) throws IOException, InterruptedException {
    List<String> entries = new ArrayList<>();
    List<String> directories = new ArrayList<>(List.of(area));
    for (Path entry : UploadFiles.list(reference.resolve(area))) {
      String path = reference.relativize(entry).toString();
      entries.add(path);
      if (Files.isDirectory(entry, NOFOLLOW_LINKS)) {
        directories.add(path);
      }
    }
    String fresh = pick(directories) + "/" + newName();
    int kind =
        entries.size() < 5 ? random.nextInt(2) : random.nextInt(entries.size() > 30 ? 20 : 12);
    if (kind < 2) {
      write(kind == 0 ? fresh : fresh + "/" + newName(), smallSize(), false);
      return;
    }
    String path = pick(entries);
    boolean isFile = UploadFiles.isFile(reference.resolve(path));
    boolean isLink = Files.isSymbolicLink(reference.resolve(path));
    switch (kind) {
      case 2, 3 -> {
        if (!isFile) {
          delete(path);
        }
        write(path, smallSize(), false);
      }
      case 4 -> {
        String temporary = area + "/" + newName() + ".part";
        write(temporary, smallSize(), false);
        rename(temporary, isFile ? path : fresh);
      }
      case 5, 6 -> rename(path, fresh.startsWith(path + "/") ? area + "/" + newName() : fresh);
      case 7 -> {
        String target = area + "/" + newName();
        rename(path, target);
        write(isFile ? path + "/" + newName() : path, smallSize(), false);
      }
      case 8 -> {
        int owner = random.nextInt(3);
        int mode = (isFile ? 0600 : 0711) | random.nextInt(8) << 3;
        edit(
            "gives %s the owner %d and mode %o".formatted(path, owner, mode),
            tree -> {
              Files.setAttribute(tree.resolve(path), "unix:uid", owner, NOFOLLOW_LINKS);
              Files.setAttribute(tree.resolve(path), "unix:gid", owner, NOFOLLOW_LINKS);
              if (!isLink) {
                Files.setAttribute(tree.resolve(path), "unix:mode", mode);
              }
            });
      }
      case 9 -> {
        Path target = Path.of(newName());
        edit("links " + fresh, tree -> Files.createSymbolicLink(tree.resolve(fresh), target));
      }
      default -> delete(path);
    }
  }

  /**
   * @param stalls whether the file stays open and half-written for longer than {@code settle}
   */
  void write(String path, int size, boolean stalls) throws IOException, InterruptedException {
    byte[] contents = UploadFiles.contents(++lastId, size);
    history.accept("writes upload " + lastId + " to " + path + (stalls ? ", slowly" : ""));
    Path file = root.resolve(path);
    Files.createDirectories(file.getParent());
    detector.beginWrite(file);
    try (OutputStream out = Files.newOutputStream(file)) {
      out.write(contents, 0, size / 2);
      Thread.sleep(stalls ? STALL_MILLIS : 0);
      out.write(contents, size / 2, size - size / 2);
    }
    detector.endWrite(file);
    Path copy = reference.resolve(path);
    Files.createDirectories(copy.getParent());
    Files.write(copy, contents);
    Files.setLastModifiedTime(copy, Files.getLastModifiedTime(file));
  }

  void delete(String path) throws IOException {
    edit(
        "deletes " + path,
        tree -> {
          List<Path> entries = new ArrayList<>(UploadFiles.list(tree.resolve(path)));
          Collections.reverse(entries);
          entries.add(tree.resolve(path));
          for (Path entry : entries) {
            Files.delete(entry);
          }
        });
  }

  private void rename(String from, String to) throws IOException {
    edit(
        "renames " + from + " to " + to,
        tree -> Files.move(tree.resolve(from), tree.resolve(to), ATOMIC_MOVE));
  }

  private void edit(String description, Edit edit) throws IOException {
    history.accept(description);
    edit.apply(root);
    edit.apply(reference);
  }

  /**
   * Each edit finds out atomically what it destroys, because a daemon may just have put it there.
   */
  private void editContested() throws IOException {
    String path = pick(ContestedFiles.PATHS);
    int kind = random.nextInt(8);
    long id = ++lastId;
    int size = smallSize();
    try {
      if (kind < 2) {
        path = kind == 0 ? ContestedFiles.SUBDIRECTORY : path;
        Path directory = Files.createDirectories(outside.resolve(Long.toString(id)));
        Files.move(root.resolve(path), directory.resolve("deleted"), ATOMIC_MOVE);
        contested.movedOut(member, directory);
        history.accept("deletes " + path);
      } else {
        overwriteContested(path, id, size);
      }
    } catch (NoSuchFileException deletedByAnotherUser) {
      history.accept("does not find " + path);
    }
  }

  private void overwriteContested(String path, long id, int size) throws IOException {
    Path file = root.resolve(path);
    Files.createDirectories(file.getParent());
    detector.beginWrite(file);
    try (FileChannel channel = FileChannel.open(file, CREATE, READ, WRITE)) {
      byte[] old = Channels.newInputStream(channel).readAllBytes();
      if (old.length > 0) {
        history.accept("overwrites upload " + UploadFiles.idOf(old));
        contested.destroyed(member, UploadFiles.idOf(old));
      }
      history.accept("writes upload " + id + " to " + path);
      contested.wrote(member, path, id);
      Channels.newOutputStream(channel.truncate(0)).write(UploadFiles.contents(id, size));
    } finally {
      detector.endWrite(file);
    }
  }

  private String newName() {
    return "n" + ++lastId;
  }

  private int smallSize() {
    return 100 + random.nextInt(8000);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
