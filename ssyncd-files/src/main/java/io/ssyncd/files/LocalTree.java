package io.ssyncd.files;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntConsumer;

/**
 * The directory of one file set on this host. Methods block unless noted, and one thread calls
 * them. Each operation can be repeated, so that one interrupted by a crash can be completed.
 * Version numbers are Raft log indexes.
 */
public interface LocalTree extends AutoCloseable {
  /** Returns the file set's configuration. */
  FileSet set();

  /**
   * Returns whether a scan is due, either because files changed and then stayed unchanged for the
   * set's {@code settle} time, or because of the periodic schedule. Never blocks, and is cheap to
   * call.
   */
  boolean isScanDue();

  /**
   * Returns the milliseconds until a scan may be due, unless the {@link #onChange} listener fires
   * earlier. Never blocks.
   */
  long millisUntilScanDue();

  /**
   * Sets a listener that another thread calls soon after a file changes. It is called at most a few
   * times per second.
   */
  void onChange(Runnable listener);

  /**
   * Returns whether the kernel reports file changes. If not, the inotify watch limit was reached,
   * and scans run more often.
   */
  boolean isWatched();

  /**
   * Returns how often file change events were lost because the kernel's or the JVM's event queue
   * overflowed.
   */
  long watchOverflowCount();

  /**
   * Returns whether the result of the last scan is stable enough to publish. That is the case if no
   * file has changed for the set's {@code settle} time, or if all files that still change are among
   * the {@link #withheldPaths}. A scan may be due earlier.
   */
  boolean isSettled();

  /**
   * Returns the paths whose local changes the last scan excluded from replication, such as files
   * that are still being written. Never blocks; any thread may call this method.
   */
  default List<WithheldPath> withheldPaths() {
    return List.of();
  }

  /**
   * Returns the paths whose local changes the last call of {@link #prepareForPublishing(Manifest,
   * boolean)} left out of the new version.
   */
  default List<WithheldPath> pathsOmittedFromLastPublish() {
    return List.of();
  }

  /** Reads the live directory for an ad hoc query, without affecting when the next scan is due. */
  Manifest readCurrentManifest() throws IOException, RefusedException;

  /** Scans the live directory and returns its manifest. */
  Manifest scan(ScanDepth depth) throws IOException, RefusedException;

  /**
   * Prepares the live directory for publishing: stores its contents as blobs and runs the check
   * command.
   *
   * @param before the previous version; the directory is refused if more than half of its files are
   *     missing
   * @param force whether to skip that safety check
   */
  Manifest prepareForPublishing(Manifest before, boolean force)
      throws IOException, RefusedException;

  /**
   * Prepares the live directory for publishing, like {@link #prepareForPublishing(Manifest,
   * boolean)} without {@code force}. Reuses the last scan if no file change was reported since.
   */
  default Manifest prepareLastScanForPublishing(Manifest before)
      throws IOException, RefusedException {
    return prepareForPublishing(before, /* force= */ false);
  }

  /**
   * Prepares another directory for publishing, as if it were the live directory.
   *
   * @param from an absolute path
   */
  Manifest prepareForPublishing(Path from, Manifest before, boolean force)
      throws IOException, RefusedException;

  /**
   * Returns the manifest of the installed version. Also copies that version's file contents back
   * into the blob store, as far as the live directory still has them.
   */
  Manifest copyInstalledVersionToBlobStore() throws IOException, RefusedException;

  /**
   * Writes a version to a staging directory, and runs the check command as if it were at the live
   * path.
   *
   * @param progress repeatedly receives the number of entries written so far
   */
  void stage(long version, Manifest next, IntConsumer progress)
      throws IOException, RefusedException;

  /** Stages and checks a version without reporting progress. */
  default void stage(long version, Manifest next) throws IOException, RefusedException {
    stage(version, next, progress -> {});
  }

  /**
   * Installs a staged version in the live directory. Overwritten content that belongs to no version
   * is first saved as a conflict copy, and listed by {@link #displacedEdits}.
   *
   * @param cause decides whether local edits that do not conflict stay in place. They never stay in
   *     a directory that has held no version, or that has lost most of its files
   * @param preserveBase whether to save the files of the outgoing version too, because this member
   *     published that version and its rollout never completed
   * @return whether a conflict copy was saved
   */
  boolean installVersion(
      long version, Manifest next, DisplacedEdit.Cause cause, boolean preserveBase)
      throws IOException;

  /**
   * Saves the changes of a rolled-back version as conflict copies from the stored contents, and
   * lists them in {@link #displacedEdits}. Changes that the directory still has, or that are
   * already listed, are skipped.
   *
   * @param before the version on which {@code rolledBack} was based
   */
  void preserveRolledBack(long version, Manifest rolledBack, Manifest before) throws IOException;

  /** Merges a staged version into the live directory. */
  default boolean installVersion(long version, Manifest next) throws IOException {
    return installVersion(version, next, DisplacedEdit.Cause.CONFLICT, /* preserveBase= */ false);
  }

  /**
   * Tries to complete an interrupted installation of a version. If that fails, {@link #liveVersion}
   * stays 0.
   *
   * @return the last version that the directory held completely, or 0 for none
   */
  long resumeInterruptedInstall() throws IOException;

  /**
   * Records the current contents of files that are still being edited in the {@link EditHistory}.
   */
  void recordEditHistory() throws IOException, RefusedException;

  /**
   * Returns the conflict copies and undone changes that have been neither published nor dismissed,
   * oldest first.
   */
  List<DisplacedEdit> displacedEdits() throws IOException;

  /**
   * Deletes the conflict copies (backups of overwritten local edits) that are no longer needed,
   * because the given successfully rolled-out version has the same content at the same path. A copy
   * stays if the given version is older than the version that was edited, because the edit may have
   * been a deliberate revert.
   *
   * @return false if a copy is still open for writing, so that the call must be repeated
   */
  boolean deleteConflictCopiesContainedIn(long version, Manifest proven) throws IOException;

  /**
   * Clears the list that {@link #displacedEdits} returns. The conflict copies stay on disk, and may
   * be pruned from now on.
   */
  void dismissConflictCopies() throws IOException;

  /**
   * Records that the files that this member published from its live directory have become the given
   * version. Edits made since then are kept.
   */
  void markPublished(long version, Manifest ours) throws IOException;

  /** Discards a staged version. */
  void discardStagedVersion(long version) throws IOException;

  /**
   * Runs the reload command, so that the service reads the live directory.
   *
   * @throws EditsRefusedException if the directory has local edits and fails the check command with
   *     them
   */
  void reloadService() throws IOException, RefusedException;

  /**
   * Returns the number of the installed version. It is 0 if there is none, or if an installation
   * was interrupted.
   */
  long liveVersion();

  /**
   * Returns the directories that hold backups of overwritten local edits (conflict copies), newest
   * first. Each version that overwrote local edits has one directory. Only as many directories as
   * versions are retained, except that a directory stays while {@link #displacedEdits} lists one of
   * its copies.
   */
  List<Path> conflictDirectories();

  /**
   * Stops watching the directory. An unfinished installation is completed the next time the tree is
   * opened.
   */
  @Override
  void close();
}
