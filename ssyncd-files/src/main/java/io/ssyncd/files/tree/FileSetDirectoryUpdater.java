package io.ssyncd.files.tree;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.RevertedLocalChanges;
import io.ssyncd.files.ThreeWayMerge;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Updates the live directory from any state to a given version. Each file is replaced by a rename,
 * so readers see either the old or the new file. The update only compares the actual with the
 * wanted state, so it can be repeated after a crash. Use each instance once, on one thread.
 */
final class FileSetDirectoryUpdater {
  private final Path root;
  private final FileSetScanResult live;
  private final Map<String, TreeEntry> wanted;
  private final Map<String, TreeEntry> incoming;
  private final Map<String, TreeEntry> base;
  private final Map<String, TreeEntry> unfinished;
  private final LocalEditBackupPlan plan;
  private final long baseVersion;
  private final long version;
  private final VersionStagingDirectory staged;
  private final ConflictCopies conflictCopies;
  private final SecureDirectoryTree tree;
  private final SecureDirectoryTree metadataTree;
  private final Set<String> abandoned = new TreeSet<>();
  private final Set<String> movedWithDirectory = new HashSet<>();

  /**
   * The directories to which the new version grants additional permissions. Their modes are changed
   * last, so that files of the old version are never exposed to more users.
   */
  private final List<TreeEntry> directoriesGainingPermissions = new ArrayList<>();

  private boolean savedConflictCopy;

  /**
   * The temporary name of a file that has just been replaced. It is checked there for late writes
   * before it is deleted. {@link #originalPathLink} records its path for crash recovery.
   */
  private final Path outgoing;

  private final Path originalPathLink;
  private final BeforeDiskWriteHook writeObserver;

  /**
   * The file lists that are compared to install a version.
   *
   * @param base the previously installed version
   * @param interruptedInstallTarget the version whose installation was interrupted earlier, or an
   *     empty manifest if there is none
   * @param incoming the version to install
   * @param merged the incoming version plus the local edits that are kept
   */
  record InstallationManifests(
      InstalledVersionMarker base,
      Manifest interruptedInstallTarget,
      Manifest incoming,
      Manifest merged) {}

  /**
   * Creates the update without changing the disk.
   *
   * @param root the path of the live directory
   * @param live the result of scanning the live directory
   * @param tree an open handle for modifying the live directory
   * @param metadataTree an open handle for the {@code .ssyncd} directory, which contains the staged
   *     version
   */
  FileSetDirectoryUpdater(
      Path root,
      FileSetScanResult live,
      LocalEditBackupPlan plan,
      InstallationManifests trees,
      VersionStagingDirectory staged,
      ConflictCopies conflictCopies,
      BeforeDiskWriteHook writeObserver,
      SecureDirectoryTree tree,
      SecureDirectoryTree metadataTree) {
    this.root = root;
    this.live = live;
    this.plan = plan;
    this.wanted = trees.merged().byPath();
    this.incoming = trees.incoming().byPath();
    this.base = trees.base().manifest().byPath();
    this.unfinished = trees.interruptedInstallTarget().byPath();
    this.baseVersion = trees.base().version();
    this.version = plan.version();
    this.staged = staged;
    this.conflictCopies = conflictCopies;
    this.writeObserver = writeObserver;
    this.outgoing =
        root.resolve(FileSetContentValidator.METADATA_DIRECTORY)
            .resolve(SecureDirectoryTree.OUTGOING);
    this.originalPathLink = outgoing.resolveSibling(SecureDirectoryTree.OUTGOING + ".path");
    this.tree = tree;
    this.metadataTree = metadataTree;
  }

  /**
   * Performs the update. New files are installed before old ones are deleted, because the old
   * configuration may still refer to the old files.
   */
  void run() throws IOException {
    // The reverse order puts a directory's contents before the directory itself.
    NavigableSet<String> existingPaths = new TreeSet<>(Collections.reverseOrder());
    existingPaths.addAll(live.entries.keySet());
    existingPaths.addAll(live.unsupported);
    existingPaths.addAll(live.abandoned);
    cleanUpAfterCrash(List.of(base, incoming, unfinished, wanted));
    saveLocalEditsAsConflictCopies(existingPaths);
    for (String path : List.copyOf(existingPaths)) {
      if (hasFileTypeConflict(path)) {
        remove(path, NonEmptyDirectoryAction.PRESERVE);
        existingPaths.remove(path);
      }
    }
    for (TreeEntry entry : wanted.values()) {
      if (movedWithDirectory.contains(entry.path())) {
        continue;
      }
      if (entry.type() == Type.DIRECTORY) {
        installDirectory(entry);
      } else {
        installFile(entry);
      }
    }
    for (String path : existingPaths) {
      if (mustBeRemovedFromLiveDirectory(path)) {
        remove(path, NonEmptyDirectoryAction.ABANDON);
      }
    }
    for (TreeEntry directory : directoriesGainingPermissions) {
      tree.setOwnerAndMode(directory.path(), directory);
    }
  }

  /**
   * Returns whether a path must be removed from the live directory because the target version lacks
   * it. If the update keeps local edits, it also keeps paths that no version can contain, such as
   * symbolic links that point outside the file set.
   */
  private boolean mustBeRemovedFromLiveDirectory(String path) {
    return !wanted.containsKey(path)
        && !(plan.cause().keepsNonConflictingLocalEdits() && live.unsupported.contains(path));
  }

  /** Saves the edits that the scan found as conflict copies, with one disk sync for all of them. */
  private void saveLocalEditsAsConflictCopies(Set<String> existingPaths) throws IOException {
    for (String path : existingPaths) {
      TreeEntry found = live.entries.get(path);
      boolean displaced =
          found == null
              ? live.unsupported.contains(path)
                  && (wanted.containsKey(path) || mustBeRemovedFromLiveDirectory(path))
              : !ThreeWayMerge.hasSameContent(found, wanted.get(path))
                  && !canOverwriteWithoutConflictCopy(found);
      FileStat current = displaced ? statOrNull(path) : null;
      if (current != null && current.fileType() != FileStat.DIRECTORY) {
        conflictCopies.hardLinkAsConflictCopy(
            root.resolve(path), path, determineOverwriteCause(found), baseVersion, version);
        savedConflictCopy = true;
      }
    }
    conflictCopies.syncCopiesAndIndexToDisk();
  }

  /** Returns the directories that could not be deleted because they contain ignored files. */
  Set<String> directoriesThatCouldNotBeDeleted() {
    return abandoned;
  }

  boolean hasSavedConflictCopies() {
    return savedConflictCopy;
  }

  /**
   * Returns whether the disk has a directory at a path where the target version has a file, or the
   * reverse. If the target version does not contain {@code path}, its nearest ancestor in that
   * version is checked instead.
   */
  private boolean hasFileTypeConflict(String path) throws IOException {
    for (String at = path; !at.isEmpty(); at = FileSetContentValidator.parentPath(at)) {
      TreeEntry next = wanted.get(at);
      if (next != null) {
        FileStat current = live.stats.containsKey(at) ? live.stats.get(at) : statOrNull(at);
        return current != null
            && (current.fileType() == FileStat.DIRECTORY) != (next.type() == Type.DIRECTORY);
      }
    }
    return false;
  }

  /** What to do with a directory that cannot be deleted because it still has contents. */
  private enum NonEmptyDirectoryAction {
    /**
     * Saves the directory as a conflict copy by moving it away, because the new version puts
     * something else at the same path.
     */
    PRESERVE,

    /** Leaves the directory in place, and records that it is no longer part of the file set. */
    ABANDON
  }

  private void remove(String path, NonEmptyDirectoryAction ifNotEmpty) throws IOException {
    FileStat current = statOrNull(path);
    if (current == null) {
      return;
    }
    if (current.fileType() != FileStat.DIRECTORY) {
      saveConflictCopyIfEdited(path, current);
      recordPathAboutToBeReplaced(path);
      tree.moveFileToMetadataDirectory(path, metadataTree);
      cleanUpReplacedFile(path, current, live.stats.get(path));
    } else if (live.unsupported.contains(path)) {
      moveToConflictCopy(path);
    } else {
      try {
        tree.deleteDirectory(path);
      } catch (DirectoryNotEmptyException e) {
        if (ifNotEmpty == NonEmptyDirectoryAction.PRESERVE) {
          moveToConflictCopy(path);
        } else {
          abandoned.add(path);
        }
      }
    }
  }

  private void moveToConflictCopy(String path) throws IOException {
    tree.closeSubdirectories();
    conflictCopies.moveToConflictCopy(
        root.resolve(path), path, determineOverwriteCause(null), baseVersion, version);
    savedConflictCopy = true;
  }

  private void installDirectory(TreeEntry entry) throws IOException {
    if (statOrNull(entry.path()) == null) {
      // The directory is missing. If the last scan found it complete and up to date, a user must
      // have deleted it since the scan. Keep such a deletion as a local edit. Otherwise create the
      // directory.
      if (!wasSubtreeUpToDateWhenScanned(entry)) {
        installNewDirectory(entry);
      }
    } else if (!entry.equalsIgnoringTime(live.entries.get(entry.path()))) {
      if ((entry.mode() & ~FileStat.of(root.resolve(entry.path())).permissions()) == 0) {
        tree.setOwnerAndMode(entry.path(), entry);
      } else {
        boolean unused = tree.restrictDirectoryPermissions(entry.path(), entry);
        directoriesGainingPermissions.add(entry);
      }
    }
  }

  /**
   * Returns whether the scan found this directory up to date. The directory itself, and every entry
   * below it in the target version, must have matched that version.
   */
  private boolean wasSubtreeUpToDateWhenScanned(TreeEntry directory) {
    String prefix = directory.path() + "/";
    return directory.equalsIgnoringTime(live.entries.get(directory.path()))
        && wanted.values().stream()
            .filter(each -> each.path().startsWith(prefix))
            .allMatch(each -> each.equalsIgnoringTime(live.entries.get(each.path())));
  }

  /** Installs a new directory together with its staged contents by a single rename. */
  private void installNewDirectory(TreeEntry entry) throws IOException {
    List<TreeEntry> all = staged.listSubtree(entry, wanted);
    if (all.isEmpty()) {
      staged.stageTemporaryEntry(entry);
      tree.moveDirectoryFrom(metadataTree, VersionStagingDirectory.SINGLE_ENTRY_NAME, entry.path());
      return;
    }
    for (TreeEntry each : all) {
      movedWithDirectory.add(each.path());
      if (each.type() == Type.DIRECTORY) {
        metadataTree.setOwnerAndMode(version + "/" + each.path(), each);
      }
    }
    tree.moveDirectoryFrom(metadataTree, version + "/" + entry.path(), entry.path());
  }

  private void installFile(TreeEntry entry) throws IOException {
    String path = entry.path();
    FileStat seen = live.stats.get(path);
    TreeEntry found = live.entries.get(path);
    TreeEntry sent = incoming.get(path);
    if (seen != null && entry.equalsIgnoringTime(found)) {
      if (entry.equalsIgnoringTime(sent)) {
        // The last scan found this file up to date, so set only its modification time. Rewriting it
        // could destroy a newer edit made after the scan.
        tree.setModifiedTimeIfUnchangedSinceScan(entry, seen);
      }
      return;
    }
    // No version holds setuid or setgid bits, so only the existing file can keep them. New contents
    // or a new owner clear them, as write(2) and chown(2) do.
    if (seen != null
        && found != null
        && seen.isSetuidOrSetgid()
        && ThreeWayMerge.hasSameContent(entry, found)
        && entry.owner().equals(found.owner())
        && entry.group().equals(found.group())
        && seen.equals(statOrNull(path))
        && tree.trySetModeInPlace(entry)) {
      return;
    }
    if (!ThreeWayMerge.hasSameContent(entry, sent)) {
      // The merge of the incoming version with the local edits kept this file's local content. Do
      // not rewrite the file; set only its owner and mode.
      tree.setFileOwnerAndMode(entry);
      return;
    }
    FileStat current = statOrNull(path);
    String source = version + "/" + path;
    // Write the replacement file now in two cases:
    // - It was not staged, because the live file was up to date at staging time.
    // - It was staged with the incoming owner and mode, but a local chown or chmod must be kept.
    if (!staged.isStaged(path) || !entry.equalsIgnoringTime(sent)) {
      staged.stageTemporaryEntry(entry);
      source = VersionStagingDirectory.SINGLE_ENTRY_NAME;
      // Read the attributes again, because the live file may have changed while the new one was
      // written.
      current = statOrNull(path);
    }
    if (current != null) {
      saveConflictCopyIfEdited(path, current);
    } else if (found != null && found.type() == entry.type()) {
      // A user deleted the file after the scan. Installing the version restores the file,
      // so report that the user's deletion was undone.
      conflictCopies.recordRevertedChangesWithoutContent(
          Map.of(path, RevertedLocalChanges.DELETED),
          determineOverwriteCause(null),
          baseVersion,
          version);
      conflictCopies.syncCopiesAndIndexToDisk();
    }
    recordPathAboutToBeReplaced(path);
    tree.replaceWithStagedFile(metadataTree, source, path);
    cleanUpReplacedFile(path, current, seen);
  }

  /**
   * Backs up a live file as a conflict copy if it may hold a local edit. That is the case if its
   * content matches neither the old nor the new version, if it has changed since the scan, or if it
   * is open for writing.
   */
  private void saveConflictCopyIfEdited(String path, FileStat current) throws IOException {
    TreeEntry found = live.entries.get(path);
    boolean edited = found == null || !canOverwriteWithoutConflictCopy(found);
    if (edited
        || !current.equals(live.stats.get(path))
        || (current.fileType() == FileStat.FILE
            && NativeFiles.isBeingWritten(root.resolve(path)))) {
      conflictCopies.hardLinkAsConflictCopy(
          root.resolve(path),
          path,
          edited ? determineOverwriteCause(found) : OverwriteCause.BEING_WRITTEN,
          baseVersion,
          version);
      conflictCopies.syncCopiesAndIndexToDisk();
      savedConflictCopy = true;
    }
  }

  private boolean canOverwriteWithoutConflictCopy(TreeEntry found) {
    String path = found.path();
    return ThreeWayMerge.hasSameContent(found, incoming.get(path))
        || (!plan.backUpUneditedFiles()
            && (ThreeWayMerge.hasSameContent(found, base.get(path))
                || ThreeWayMerge.hasSameContent(found, unfinished.get(path))));
  }

  /**
   * Returns why a file is being backed up as a conflict copy. Normally this is the reason for the
   * whole installation, such as {@code ROLLED_BACK}. A rollback reports {@code CONFLICT} instead
   * for a file that differs from the failed version, because that file holds a later local edit.
   */
  private OverwriteCause determineOverwriteCause(@Nullable TreeEntry found) {
    return plan.cause() == OverwriteCause.ROLLED_BACK
            && (found == null || !ThreeWayMerge.hasSameContent(found, base.get(found.path())))
        ? OverwriteCause.CONFLICT
        : plan.cause();
  }

  /** Returns the current attributes of a path, or null if it does not exist. */
  private @Nullable FileStat statOrNull(String path) throws IOException {
    return FileStat.ofOrNull(root.resolve(path));
  }

  // ---- Writes that happen just before a file is replaced ----

  /**
   * Records the path that is about to be replaced or deleted, for crash recovery. The caller must
   * call {@link #cleanUpReplacedFile} afterwards.
   */
  private void recordPathAboutToBeReplaced(String path) throws IOException {
    Path unused = Files.createSymbolicLink(originalPathLink, Path.of(path));
  }

  /**
   * Deletes the old file that an installation has just replaced or removed. If a user wrote to the
   * file after {@code statJustBeforeReplacement} was read, first saves the file as a conflict copy.
   *
   * @param statJustBeforeReplacement the file's attributes just before it was replaced, used to
   *     detect a late write; null if the file did not exist
   * @param statFromScan the file's attributes in the scan before the installation, used to detect a
   *     late change of owner or mode; null if the file did not exist
   */
  private void cleanUpReplacedFile(
      String path, @Nullable FileStat statJustBeforeReplacement, @Nullable FileStat statFromScan)
      throws IOException {
    writeObserver.beforeWrite("discard " + path);
    if (Files.exists(outgoing, LinkOption.NOFOLLOW_LINKS)) {
      // Test whether the file is open for writing before reading its attributes. In this order no
      // write is missed: a writer that has already closed the file has also changed its
      // modification time.
      boolean open = isReplacedFileOpenForWriting();
      FileStat current = FileStat.of(outgoing);
      if (statFromScan != null
          && current.fileType() == statFromScan.fileType()
          && (current.mode() != statFromScan.mode()
              || current.uid() != statFromScan.uid()
              || current.gid() != statFromScan.gid())) {
        recordOwnerOrModeConflict(path);
      }
      deleteOrPreserveReplacedFile(
          path,
          open
              || statJustBeforeReplacement == null
              || current.inode() != statJustBeforeReplacement.inode()
              || current.size() != statJustBeforeReplacement.size()
              || current.modifiedNanos() != statJustBeforeReplacement.modifiedNanos());
    }
    Files.deleteIfExists(originalPathLink);
  }

  /**
   * Deletes a replaced file that a crash during an installation has left under its temporary name.
   * First saves the file as a conflict copy, unless a version in {@code entriesOfKnownVersions} has
   * the same content.
   */
  private void cleanUpAfterCrash(List<Map<String, TreeEntry>> entriesOfKnownVersions)
      throws IOException {
    if (Files.exists(outgoing, LinkOption.NOFOLLOW_LINKS)) {
      String path =
          Files.isSymbolicLink(originalPathLink)
              ? Files.readSymbolicLink(originalPathLink).toString()
              : SecureDirectoryTree.OUTGOING;
      boolean open = isReplacedFileOpenForWriting();
      boolean sameContent = false;
      boolean sameAccess = false;
      for (Map<String, TreeEntry> entries : entriesOfKnownVersions) {
        TreeEntry entry = entries.get(path);
        if (entry != null && ConflictCopies.hasSameContentAsEntry(outgoing, entry)) {
          sameContent = true;
          sameAccess |=
              RevertedLocalChanges.describeOwnerAndMode(entry)
                  .equals(ConflictCopies.describeOwnerAndMode(outgoing));
        }
      }
      if (sameContent && !sameAccess) {
        recordOwnerOrModeConflict(path);
      }
      deleteOrPreserveReplacedFile(path, open || !sameContent);
    }
    Files.deleteIfExists(originalPathLink);
  }

  private boolean isReplacedFileOpenForWriting() throws IOException {
    return FileStat.of(outgoing).fileType() == FileStat.FILE
        && NativeFiles.isBeingWritten(outgoing);
  }

  private void recordOwnerOrModeConflict(String path) throws IOException {
    conflictCopies.recordRevertedChangesWithoutContent(
        Map.of(path, ConflictCopies.describeOwnerAndMode(outgoing)),
        OverwriteCause.BEING_WRITTEN,
        baseVersion,
        version);
    conflictCopies.syncCopiesAndIndexToDisk();
  }

  private void deleteOrPreserveReplacedFile(String path, boolean wasModified) throws IOException {
    if (FileStat.of(outgoing).fileType() == FileStat.DIRECTORY) {
      conflictCopies.moveToConflictCopy(
          outgoing, path, OverwriteCause.BEING_WRITTEN, baseVersion, version);
      savedConflictCopy = true;
      return;
    }
    if (wasModified) {
      conflictCopies.hardLinkAsConflictCopy(
          outgoing, path, OverwriteCause.BEING_WRITTEN, baseVersion, version);
      conflictCopies.syncCopiesAndIndexToDisk();
      savedConflictCopy = true;
    }
    Files.delete(outgoing);
  }
}
