package io.ssyncd.files;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.Supplier;

/**
 * The directory of one file set on this host. Methods block unless noted, and one thread calls
 * them. Each operation can be repeated, so that one interrupted by a crash can be completed.
 * Version numbers are Raft log indexes.
 */
public interface LocalFileSetDirectory extends AutoCloseable {
  FileSet fileSetConfig();

  /** Returns the permissions of the file set's top directory, or empty if it is missing. */
  Optional<DirectoryAccess> readTopDirectoryAccess() throws IOException;

  /** Changes the top directory so that it is not more open than {@code original}. */
  void restrictTopDirectory(DirectoryAccess original) throws IOException;

  /**
   * Returns whether a scan is due, either because files changed and then stayed unchanged for the
   * set's {@code settle} time, or because of the periodic schedule. Never blocks, and is cheap to
   * call.
   */
  boolean isScanDue();

  /**
   * Returns the milliseconds until the next directory scan may be due. A file change, which the
   * {@link #setFileChangeListener} listener signals, can make a scan due sooner. Never blocks.
   */
  long millisUntilScanDue();

  /**
   * Sets a listener that another thread calls soon after a file changes. It is called at most a few
   * times per second.
   */
  void setFileChangeListener(Runnable listener);

  /**
   * Returns whether the kernel reports file changes. If not, the inotify watch limit was reached,
   * and scans run more often.
   */
  boolean receivesFileChangeEvents();

  /**
   * Returns how often file change events were lost because the kernel's or the JVM's event queue
   * overflowed.
   */
  long fileEventQueueOverflowCount();

  /**
   * Returns whether the files in the last scan have stayed unchanged for the configured {@code
   * settle} time, and may therefore be published. Changes to the paths in {@link
   * #pathsWithheldFromPublishing} do not count.
   *
   * <p>The result can be false even if {@link #isScanDue} returned true, because periodic scans are
   * also due while files are changing.
   */
  boolean haveFilesStoppedChanging();

  /**
   * Returns the paths whose local changes the last scan excluded from replication, such as files
   * that are still being written. Never blocks; any thread may call this method.
   */
  List<UnpublishablePath> pathsWithheldFromPublishing();

  /**
   * Returns the locally changed paths that the last call of {@link
   * #prepareFilesForPublishing(Manifest, boolean)} left out of the new version, such as files that
   * were still being written.
   */
  List<UnpublishablePath> pathsOmittedFromLastPublish();

  /** Reads the live directory for an ad hoc query, without affecting when the next scan is due. */
  Manifest readManifestOfLiveDirectory() throws IOException, FileSetRefusedException;

  Manifest scan(ScanDepth depth) throws IOException, FileSetRefusedException;

  /**
   * Stores the files of the file set's directory as blobs, and validates them with the check
   * command.
   *
   * @param previousVersion the previous version; the directory is rejected if more than half of
   *     that version's files are missing
   * @param allowMassDeletion whether to accept the directory however many files are missing
   * @return the file list of the version to publish
   */
  Manifest prepareFilesForPublishing(Manifest previousVersion, boolean allowMassDeletion)
      throws IOException, FileSetRefusedException;

  /**
   * Prepares the live directory for publishing, like {@link #prepareFilesForPublishing(Manifest,
   * boolean)} with {@code allowMassDeletion} set to false. Reuses the last scan if no file change
   * has been reported since that scan.
   */
  Manifest prepareScannedFilesForPublishing(Manifest previousVersion)
      throws IOException, FileSetRefusedException;

  /**
   * Works like {@link #prepareFilesForPublishing(Manifest, boolean)}, but reads the files from
   * {@code sourceDirectory} instead of the file set's own directory.
   *
   * @param sourceDirectory an absolute path
   */
  Manifest prepareFilesForPublishing(
      Path sourceDirectory, Manifest previousVersion, boolean allowMassDeletion)
      throws IOException, FileSetRefusedException;

  /**
   * Returns the file list of the installed version. Also restores that version's file contents to
   * the blob store, by copying those that are still present in the file set's directory.
   */
  Manifest copyInstalledVersionToBlobStore() throws IOException, FileSetRefusedException;

  /**
   * Lets a running HAProxy validate a version that holds its configuration, unless the set has a
   * check command. Call this before {@link #stageAndCheckVersion}, and only while the cluster can
   * still reject the version: a rollback, or a member that catches up, must not be blocked.
   */
  void checkProposedVersionWithService(Manifest next) throws IOException, FileSetRefusedException;

  /**
   * Writes a version to a staging directory, and validates it with the file set's check command.
   * The command sees the staged files as if they were in the file set's real directory.
   *
   * @param progress repeatedly receives the number of entries written so far
   */
  void stageAndCheckVersion(long version, Manifest next, IntConsumer progress)
      throws IOException, FileSetRefusedException;

  /**
   * Installs a staged version in the directory that the service uses. Local edits that would be
   * overwritten are first saved as conflict copies, see {@link #listOverwrittenLocalEdits}.
   *
   * <p>All local edits are overwritten on the first installation, or if the directory has lost most
   * of its files. Otherwise {@code cause} decides whether the edits that do not conflict with the
   * version are kept.
   *
   * @param cause the reason for the installation; see {@link
   *     OverwrittenLocalEdit.OverwriteCause#keepsNonConflictingLocalEdits}
   * @param backUpReplacedVersion whether to also save the replaced version's files as conflict
   *     copies. This is needed if this member published the replaced version and its rollout never
   *     completed.
   * @return whether a conflict copy was saved
   */
  boolean installVersion(
      long version,
      Manifest next,
      OverwrittenLocalEdit.OverwriteCause cause,
      boolean backUpReplacedVersion)
      throws IOException;

  /**
   * Saves the files that a rolled-back version had changed as conflict copies, so that those edits
   * are not lost. The copies are created from the blob store and listed in {@link
   * #listOverwrittenLocalEdits}. A change is skipped if the directory still contains it, or if it
   * already has a conflict copy.
   *
   * @param manifestBeforeChanges the version on which {@code rolledBack} was based
   */
  void saveRolledBackChangesAsConflictCopies(
      long version, Manifest rolledBack, Manifest manifestBeforeChanges) throws IOException;

  /**
   * Tries to complete an interrupted installation of a version. If the attempt fails, {@link
   * #installedVersion} keeps returning 0 (no version).
   *
   * @return the number of the last version that was completely installed, or 0 for none. After a
   *     failed attempt, this is the version from before the interruption.
   */
  long resumeInterruptedInstall() throws IOException;

  void recordLocalEditsInHistory() throws IOException, FileSetRefusedException;

  /**
   * Returns the local edits that installing a version has overwritten or reverted, oldest first.
   * Omits edits that have since been published, or that an operator has dismissed.
   */
  List<OverwrittenLocalEdit> listOverwrittenLocalEdits() throws IOException;

  /**
   * Deletes the conflict copies (backups of overwritten local edits) that {@code version} makes
   * redundant. A copy is redundant if that version has the same content at the same path. The
   * version must have been rolled out successfully.
   *
   * <p>A copy is kept if the user made the edit while a version newer than {@code version} was
   * installed. Such an edit may be a deliberate return to the older content.
   *
   * @return false if a copy is still open for writing; the caller must then retry
   */
  boolean deleteRedundantConflictCopies(long version, Manifest rolledOutManifest)
      throws IOException;

  /**
   * Clears the list that {@link #listOverwrittenLocalEdits} returns. The conflict copies stay on
   * disk, and may be pruned from now on.
   */
  void dismissConflictCopies() throws IOException;

  /**
   * Marks the given version as installed, because this member published it from its own directory.
   * Edits made since the publication are kept.
   */
  void markPublishedVersionAsInstalled(long version, Manifest publishedManifest) throws IOException;

  void discardStagedVersion(long version) throws IOException;

  /**
   * Runs the configured reload command, so that the service picks up the files in the file set's
   * directory.
   *
   * @throws ReloadBlockedByLocalEditsException if the directory contains local edits and the check
   *     command rejects it
   */
  void runReloadCommand() throws IOException, FileSetRefusedException;

  /**
   * Returns the number of the installed version. It is 0 if there is none, or if an installation
   * was interrupted.
   */
  long installedVersion();

  /**
   * Makes the directory count as having no version if another cluster installed its files. Call
   * this before any other method.
   *
   * @param identity supplies the cluster's identity once it is known
   * @param formedFromBackup tells whether the cluster was formed from a backup
   */
  void bindToCluster(Supplier<Optional<String>> identity, BooleanSupplier formedFromBackup);

  /**
   * Returns the directories that hold conflict copies (backups of overwritten local edits), newest
   * first. There is one directory for each version that overwrote edits.
   *
   * <p>Old directories are deleted when there are more directories than retained versions. However,
   * a directory is kept while {@link #listOverwrittenLocalEdits} lists one of its copies.
   */
  List<Path> conflictDirectories();

  /**
   * Stops watching the directory. An unfinished installation is completed the next time the
   * directory is opened.
   */
  @Override
  void close();
}
