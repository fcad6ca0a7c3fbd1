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
 * What a tree remembers of its versions: {@code live}, where it is, and {@code journal}, where it
 * is going. They lie in the tree: another disk in its place, or one that was emptied while nobody
 * looked, is at none. While this process runs, it knows better than the file: who deploys by {@code
 * rsync --delete} takes that away, and who puts another directory in the place may bring an old
 * one; both have edited the tree. Not thread-safe.
 */
final class Marks {
  private final Path root;
  private final Path liveFile;
  private final Path journalFile;
  private final Steps steps;
  private Mark live = Mark.NONE;
  private @Nullable Stat liveStat;
  private @Nullable Object disk;

  /** Which directory was found last, and on what: mounts are read when it is another one. */
  private Map<String, Object> directory = Map.of();

  private String mounted = "";

  Marks(Path root, Path own, Steps steps) {
    this.root = root;
    this.liveFile = own.resolve("live");
    this.journalFile = own.resolve("journal");
    this.steps = steps;
  }

  /** Looks each time whether it is the same disk; without a directory, it is the last one's. */
  Mark live() throws IOException {
    Object now = disk();
    boolean same = now == null || now.equals(disk);
    if (!same || live.version() == 0 && isLost()) {
      liveStat = stat();
      live = liveStat == null ? Mark.NONE : Mark.read(liveFile).orElse(Mark.NONE);
      disk = now;
    }
    return live;
  }

  /** The device does not tell alone: a directory of the same one may be bound there. */
  private @Nullable Object disk() throws IOException {
    try {
      Map<String, Object> now = Files.readAttributes(root, "unix:dev,ino");
      if (!now.equals(directory)) {
        mounted = now.get("dev") + " " + Mounts.above(root.toRealPath());
        directory = now;
      }
      return mounted;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private @Nullable Stat stat() throws IOException {
    try {
      return Stat.of(liveFile);
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  private boolean isLost() throws IOException {
    return !Objects.equals(stat(), liveStat);
  }

  /** Whether somebody has taken away what is ssyncd's, and left the tree. */
  boolean areGone() throws IOException {
    return live().version() != 0 && isLost() && Files.isDirectory(root);
  }

  /** Writes again what was lost. */
  void restore() throws IOException {
    write(live);
  }

  private void write(Mark next) throws IOException {
    next.write(liveFile, steps);
    live = next;
    liveStat = stat();
    disk = disk();
  }

  /** Whether a switch was begun and has not ended: the tree is at no version. */
  boolean areBetween() {
    return Files.exists(journalFile);
  }

  /** A switch that was begun and has not ended; it may lead to the version that is live. */
  Optional<Mark> journal() throws IOException {
    if (!Files.exists(journalFile)) {
      return Optional.empty();
    }
    Optional<Mark> journal = Mark.read(journalFile);
    if (journal.isEmpty()) {
      // Nobody knows what the tree is: no version, and nothing to publish.
      Files.deleteIfExists(liveFile);
      live = Mark.NONE;
      Files.delete(journalFile);
    }
    return journal;
  }

  void begin(Mark next) throws IOException {
    next.write(journalFile, steps);
  }

  void end(Mark next) throws IOException {
    write(next);
    steps.next("end the journal");
    Files.deleteIfExists(journalFile);
  }
}
