package io.ssyncd.files;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntConsumer;

/**
 * A set on this host. Its methods block, one thread calls them, and each may be given again: after
 * a crash what was begun is brought to its end. Versions are numbers of the log.
 */
public interface LocalTree extends AutoCloseable {
  /** What the configuration says of it. */
  FileSet set();

  /**
   * Whether a scan is due: something has changed since the last one, and nothing more for the set's
   * {@code settle}; or it is time for one anyway. Never blocks, and may be asked often.
   */
  boolean isDue();

  /**
   * In how many milliseconds a scan may be due, if {@link #onChange} runs nothing before. Never
   * blocks.
   */
  long dueInMs();

  /**
   * Has something run soon after a change, by another thread: some times a second at the most,
   * however much changes.
   */
  void onChange(Runnable news);

  /**
   * Whether changes are told as they come; if not, the kernel has no watches left, and a scan is
   * due more often.
   */
  boolean isWatched();

  /** How often there were more changes at once than the kernel or the JVM remembers. */
  long overflows();

  /**
   * Whether the last scan may be published: nothing has changed for the set's {@code settle}, or
   * the files that still change are {@link #withheld}. A scan may come due earlier.
   */
  boolean isSettled();

  /** Returns the paths that the last scan left out. Never blocks; any thread may call it. */
  default List<Withheld> withheld() {
    return List.of();
  }

  /** The same for the last {@link #collect(Manifest, boolean)}. */
  default List<Withheld> omitted() {
    return List.of();
  }

  /** The live tree, for who asks in between: whether a scan is due stays as it is. */
  Manifest read() throws IOException, RefusedException;

  /** Scans the live directory and returns its manifest. */
  Manifest scan(ScanDepth depth) throws IOException, RefusedException;

  /**
   * The live tree, or another, made ready for others: its contents are kept, and its check is run.
   *
   * @param before what was live; more than half of it may not lack
   * @param force it may
   */
  Manifest collect(Manifest before, boolean force) throws IOException, RefusedException;

  /** The same of what the last scan found, if no change has been told since; never by force. */
  default Manifest collectScanned(Manifest before) throws IOException, RefusedException {
    return collect(before, /* force= */ false);
  }

  /**
   * The same of another directory, as if it were the live one.
   *
   * @param from absolute
   */
  Manifest collect(Path from, Manifest before, boolean force) throws IOException, RefusedException;

  /** The live version; what the live tree still has of its contents is kept anew. */
  Manifest keepLive() throws IOException, RefusedException;

  /**
   * Writes a version beside the live tree, and checks it at the live one's path.
   *
   * @param done hears again and again how many entries are written
   */
  void stage(long version, Manifest next, IntConsumer done) throws IOException, RefusedException;

  /** The same, while nobody waits for a word of it. */
  default void stage(long version, Manifest next) throws IOException, RefusedException {
    stage(version, next, done -> {});
  }

  /**
   * Puts a staged version into the live directory. Content that it replaces and that is in no
   * version is preserved first, and listed by {@link #displaced}.
   *
   * @param cause decides whether local edits that do not conflict stay in place. They never stay in
   *     a directory that has held no version, or that has lost most of its files
   * @param preserveBase whether the outgoing version is this member's edit and was never proven, so
   *     that its files must be preserved too
   * @return whether something was preserved
   */
  boolean switchTo(long version, Manifest next, Displaced.Cause cause, boolean preserveBase)
      throws IOException;

  /**
   * Adds the changes of a rolled-back version to {@link #displaced}, from the stored contents. It
   * skips those that the directory still has, or that are listed already.
   *
   * @param before the version that {@code rolledBack} changed
   */
  void preserveRolledBack(long version, Manifest rolledBack, Manifest before) throws IOException;

  /** Merges a staged version into the live directory. */
  default boolean switchTo(long version, Manifest next) throws IOException {
    return switchTo(version, next, Displaced.Cause.CONFLICT, /* preserveBase= */ false);
  }

  /**
   * Tries to complete an interrupted switch. If that fails, {@link #live} stays 0.
   *
   * @return the last version that the directory held completely; 0 for none
   */
  long resume() throws IOException;

  /** Notes the contents of edits that have not settled yet, for {@link EditHistory}. */
  void observe() throws IOException, RefusedException;

  /**
   * Returns the copies and undone changes that are neither in a version nor dismissed, the oldest
   * first.
   */
  List<Displaced> displaced() throws IOException;

  /**
   * Deletes the copies whose content a proven version has at the same path. A version that is older
   * than the edit's base does not count, because the edit may have been a deliberate revert.
   *
   * @return false if a copy is still open for writing, so that the call must be repeated
   */
  boolean releaseCopiesIn(long version, Manifest proven) throws IOException;

  /** Empties {@link #displaced}. The copies stay on disk, and may be pruned from now on. */
  void dismiss() throws IOException;

  /**
   * The live tree was a version before that had a number, which it has from now on. What was edited
   * since is newer, and stays.
   */
  void acknowledge(long version, Manifest ours) throws IOException;

  /** Forgets a version that was staged. */
  void unstage(long version) throws IOException;

  /**
   * Has the service read the live tree.
   *
   * @throws EditsRefusedException if it has local edits, and does not pass the check with them
   */
  void reload() throws IOException, RefusedException;

  /** The version that is live here; 0 if there was none, or the way to one was cut off. */
  long live();

  /**
   * What was put aside and is still there: a directory for each version that came in its place, the
   * newest first. The oldest go when there are more than versions are kept, unless they hold a copy
   * that {@link #displaced} lists.
   */
  List<Path> aside();

  /** Watches it no longer. What was begun is ended by who opens it next. */
  @Override
  void close();
}
