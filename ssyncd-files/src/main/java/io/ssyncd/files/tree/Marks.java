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
 * Manages the two version marker files of a file set: {@code live} for the installed version, and
 * {@code journal} for the version being installed. They are stored inside the directory, so a
 * replaced disk, or one emptied while the daemon was stopped, has no version. While the daemon
 * runs, the in-memory marker overrides the file: {@code rsync --delete} may remove the file, and
 * replacing the directory may bring an old one, but both count as edits. Not thread-safe.
 */
final class Marks {
  private final Path root;
  private final Path liveFile;
  private final Path journalFile;
  private final Steps steps;
  private Mark live = Mark.NONE;
  private @Nullable Stat liveStat;
  private @Nullable Object disk;

  /**
   * The device and inode of the directory at the last check. The mount table is read again only
   * when they change.
   */
  private Map<String, Object> directory = Map.of();

  private String mounted = "";

  Marks(Path root, Path own, Steps steps) {
    this.root = root;
    this.liveFile = own.resolve("live");
    this.journalFile = own.resolve("journal");
    this.steps = steps;
  }

  /**
   * Returns the marker of the installed version, and reads it again if another disk has been
   * mounted. If the directory is missing, returns the last known marker.
   */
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

  /**
   * Identifies the mount that contains the directory, or returns null if the directory is missing.
   * The device number alone would not reveal a bind mount from the same device.
   */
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

  /**
   * Returns whether the marker file was deleted or replaced while the file set's directory still
   * exists.
   */
  boolean areGone() throws IOException {
    return live().version() != 0 && isLost() && Files.isDirectory(root);
  }

  /** Rewrites the marker file of the installed version from memory. */
  void restore() throws IOException {
    write(live);
  }

  private void write(Mark next) throws IOException {
    next.write(liveFile, steps);
    live = next;
    liveStat = stat();
    disk = disk();
  }

  /**
   * Returns whether a version switch has started but not finished. The directory then matches no
   * version.
   */
  boolean areBetween() {
    return Files.exists(journalFile);
  }

  /**
   * Returns the target of an unfinished version switch, if any. The target may equal the installed
   * version.
   */
  Optional<Mark> journal() throws IOException {
    if (!Files.exists(journalFile)) {
      return Optional.empty();
    }
    Optional<Mark> journal = Mark.read(journalFile);
    if (journal.isEmpty()) {
      // The journal is damaged, so the directory's state is unknown. Treat it as having no version,
      // which prevents publishing.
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
