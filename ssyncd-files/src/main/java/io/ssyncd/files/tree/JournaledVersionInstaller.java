package io.ssyncd.files.tree;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.LocalEditHistory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.RevertedLocalChanges;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.ThreeWayMerge;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Installs a file set version in the live directory. A journal file records the installation before
 * it starts, so that it can be completed after a crash.
 */
final class JournaledVersionInstaller {
  private static final Logger log = LoggerFactory.getLogger(JournaledVersionInstaller.class);

  private static final FileAttribute<?> OWNER_ONLY_PERMISSIONS =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  private final FileSet set;
  private final Path metadataDirectory;
  private final FileSetScanner scanner;
  private final DiskBlobStore blobs;
  private final FileSetVersionMarkerStore markers;
  private final ConflictCopies conflictCopies;
  private final BeforeDiskWriteHook writeObserver;
  private final Path planFile;
  private final LocalEditHistory history = new LocalEditHistory();

  JournaledVersionInstaller(
      FileSet set,
      Path metadataDirectory,
      FileSetScanner scanner,
      DiskBlobStore blobs,
      FileSetVersionMarkerStore markers,
      ConflictCopies conflictCopies,
      BeforeDiskWriteHook writeObserver) {
    this.set = set;
    this.metadataDirectory = metadataDirectory;
    this.scanner = scanner;
    this.blobs = blobs;
    this.markers = markers;
    this.conflictCopies = conflictCopies;
    this.writeObserver = writeObserver;
    this.planFile = metadataDirectory.resolve("plan");
  }

  /**
   * Creates the private {@code .ssyncd} directory if it is missing. Never creates the file set's
   * directory, because its disk may not be mounted.
   */
  void ensureMetadataDirectory() throws IOException {
    if (!Files.isDirectory(metadataDirectory, LinkOption.NOFOLLOW_LINKS)) {
      Path unused = Files.createDirectory(metadataDirectory, OWNER_ONLY_PERMISSIONS);
    }
    PosixAcls.restrictDirectoryToDaemonUser(set.path(), FileSetContentValidator.METADATA_DIRECTORY);
    // Make git ignore this directory. If the file set is a git checkout, "git add" and "git clean"
    // would otherwise commit or delete the conflict copies.
    Path ignore = metadataDirectory.resolve(".gitignore");
    if (!Files.exists(ignore, LinkOption.NOFOLLOW_LINKS)) {
      OwnFiles.write(ignore, "*\n");
    }
  }

  VersionStagingDirectory stagingDirectoryFor(long version) {
    return new VersionStagingDirectory(metadataDirectory, version, blobs, writeObserver);
  }

  /**
   * Adds the local edits that a scan found to the {@link LocalEditHistory}, unless a version is
   * being installed.
   */
  void addLocalEditsToHistory(FileSetScanResult scanResult) throws IOException {
    if (!markers.isVersionInstallInProgress()) {
      history.recordLocalEditsAndDeletions(
          markers.installedVersionMarker().manifest().byPath(), scanResult.entries);
    }
  }

  /**
   * Installs a version in the live directory, whatever that directory currently contains.
   *
   * @param recentScan a recent scan of the directory, or null to scan now. The scan may be slightly
   *     outdated: each file is checked again before it is replaced or deleted, and other files keep
   *     the edits made since the scan
   * @return whether any local edit was saved as a conflict copy
   */
  boolean installVersion(
      LocalEditBackupPlan requestedPlan,
      Manifest newManifest,
      @Nullable FileSetScanResult recentScan)
      throws IOException {
    InstalledVersionMarker installed = markers.installedVersionMarker();
    InstalledVersionMarker unfinished = markers.readPendingInstallMarker().orElse(null);
    InstalledVersionMarker target =
        new InstalledVersionMarker(
            requestedPlan.version(), installed.leftoverDirectories(), newManifest);
    FileSetScanResult live = recentScan == null ? scanLiveDirectory(target) : recentScan;
    addLocalEditsToHistory(live);
    OverwriteCause cause = requestedPlan.cause();
    if (cause.keepsNonConflictingLocalEdits()) {
      if (installed.version() == 0) {
        cause = OverwriteCause.FIRST_VERSION;
      } else if (unfinished != null) {
        // An interrupted installation has left some of its files in the directory, where they look
        // like local edits. Do not merge local edits this time, because those files would be merged
        // into the new version too.
        cause = OverwriteCause.INTERRUPTED;
      } else if (isLiveDirectoryMissingMostFiles(installed, live)) {
        cause = OverwriteCause.EMPTIED;
      }
    }
    LocalEditBackupPlan plan =
        new LocalEditBackupPlan(target.version(), cause, requestedPlan.backUpUneditedFiles());
    ensureMetadataDirectory();
    writeObserver.beforeWrite("write plan");
    plan.write(planFile);
    markers.recordVersionInstallStarted(target);
    return applyVersionToLiveDirectory(
        target, plan, unfinished == null ? Manifest.EMPTY : unfinished.manifest(), live);
  }

  /**
   * Returns whether more than half of the installed version's files are missing. Such a loss is
   * treated as an accident, so the files are restored instead of staying deleted. A withheld file
   * is not missing.
   */
  private boolean isLiveDirectoryMissingMostFiles(
      InstalledVersionMarker installed, FileSetScanResult live) {
    Manifest before = scanner.filterManifestByIncludePatterns(installed.manifest());
    Map<String, TreeEntry> present = new HashMap<>(live.entries);
    putEntriesAtOrBelow(live.undescribedPaths(), before, present);
    try {
      FileToBlobStoreCopier.throwIfMostFilesWereDeleted(before, Manifest.of(present.values()));
      return false;
    } catch (FileSetRefusedException e) {
      return true;
    }
  }

  private static void putEntriesAtOrBelow(
      Set<String> paths, Manifest source, Map<String, TreeEntry> target) {
    source.entries().stream()
        .filter(entry -> PublishableTree.isAtOrBelow(paths, entry.path()))
        .forEach(entry -> target.put(entry.path(), entry));
  }

  /**
   * Merges the local edits into an incoming version. The merge takes an unsupported path for a
   * local deletion. If the version displaces such a path, its whole subtree is therefore restored.
   * The unchanged files in that subtree would otherwise be published as deleted.
   */
  private Manifest mergeLocalEdits(Manifest base, FileSetScanResult live, Manifest incoming) {
    Map<String, TreeEntry> merged =
        ThreeWayMerge.mergeTrees(base.byPath(), live.entries, incoming.byPath(), history).byPath();
    Set<String> displaced = new HashSet<>(live.unsupported);
    displaced.retainAll(merged.keySet());
    putEntriesAtOrBelow(displaced, incoming, merged);
    return Manifest.of(merged.values());
  }

  private FileSetScanResult scanLiveDirectory(InstalledVersionMarker versionMarker)
      throws IOException {
    try {
      return scanner.scan(ScanDepth.CHANGED_FILES, versionMarker);
    } catch (FileSetRefusedException e) {
      // The scanner throws FileSetRefusedException only if the file set's directory is missing.
      // That is a
      // disk problem and not a rejection of the files, so convert it to an IOException.
      throw new IOException(e.getMessage(), e);
    }
  }

  /**
   * Completes the installation of a version if it was interrupted. First rewrites the file that
   * records the installed version, if that file was deleted or replaced.
   */
  void finishInterruptedVersionInstall() throws IOException {
    if (markers.wasMarkerFileDeletedOrReplaced()) {
      ensureMetadataDirectory();
      markers.rewriteInstalledVersionFile();
      conflictCopies.syncCopiesAndIndexToDisk();
    }
    InstalledVersionMarker target = markers.readPendingInstallMarker().orElse(null);
    if (target != null) {
      log.info(
          "File set {}: completing the interrupted installation of version {}.",
          set.name(),
          target.version());
      LocalEditBackupPlan plan = LocalEditBackupPlan.read(planFile, target.version());
      boolean unused =
          applyVersionToLiveDirectory(target, plan, Manifest.EMPTY, scanLiveDirectory(target));
    }
  }

  private boolean applyVersionToLiveDirectory(
      InstalledVersionMarker next,
      LocalEditBackupPlan plan,
      Manifest interruptedInstallTarget,
      FileSetScanResult liveDirectoryScan)
      throws IOException {
    InstalledVersionMarker installed = markers.installedVersionMarker();
    Manifest selected;
    try {
      selected =
          liveDirectoryScan.selectInstallableEntries(
              installed.manifest(), scanner.filterManifestByIncludePatterns(next.manifest()));
    } catch (FileSetRefusedException e) {
      // The path became inaccessible after the version was staged.
      throw new IOException(e.getMessage(), e);
    }
    Map<String, TreeEntry> incoming = selected.byPath();
    Manifest merged =
        plan.cause().keepsNonConflictingLocalEdits()
            ? mergeLocalEdits(installed.manifest(), liveDirectoryScan, selected)
            : selected;
    FileSetDirectoryUpdater.InstallationManifests trees =
        new FileSetDirectoryUpdater.InstallationManifests(
            installed, interruptedInstallTarget, selected, merged);
    VersionStagingDirectory staged = stagingDirectoryFor(next.version());

    recordEditsAboutToBeReverted(plan, trees, liveDirectoryScan);
    FileSetDirectoryUpdater update;
    try (SecureDirectoryTree tree = new SecureDirectoryTree(set.path(), writeObserver);
        SecureDirectoryTree metadataTree =
            new SecureDirectoryTree(metadataDirectory, writeObserver)) {
      update =
          new FileSetDirectoryUpdater(
              set.path(),
              liveDirectoryScan,
              plan,
              trees,
              staged,
              conflictCopies,
              writeObserver,
              tree,
              metadataTree);
      update.run();
    }
    NativeFiles.syncFileSystem(metadataDirectory);
    markers.recordVersionInstallFinished(
        new InstalledVersionMarker(
            next.version(), update.directoriesThatCouldNotBeDeleted(), next.manifest()));
    history.recordLocalEditsAndDeletions(incoming, merged.byPath());
    Files.deleteIfExists(planFile);
    staged.deleteStagingDirectories();
    conflictCopies.pruneDismissedCopies(set.keep());
    return update.hasSavedConflictCopies();
  }

  /**
   * Records the local deletions, owner changes and mode changes that a switch will undo, before the
   * switch changes any file.
   */
  private void recordEditsAboutToBeReverted(
      LocalEditBackupPlan plan,
      FileSetDirectoryUpdater.InstallationManifests trees,
      FileSetScanResult live)
      throws IOException {
    long installedVersion = trees.base().version();
    // Local edits are normally detected by comparison with the installed version. If this member
    // published the file set's first version, no version is installed yet. In that case compare
    // with the incoming version, because it was made from this directory.
    boolean authored = installedVersion == 0 && plan.backUpUneditedFiles();
    Map<String, TreeEntry> base = (authored ? trees.incoming() : trees.base().manifest()).byPath();
    Map<String, TreeEntry> merged = trees.merged().byPath();
    Map<String, TreeEntry> unfinished = trees.interruptedInstallTarget().byPath();
    Map<String, String> local =
        RevertedLocalChanges.findRevertedDeletionsAndMetadataEdits(base, live.entries, merged);
    local.keySet().removeIf(path -> PublishableTree.isAtOrBelow(live.unsupported, path));
    if (!unfinished.isEmpty()) {
      local
          .entrySet()
          .removeIf(
              each ->
                  each.getValue()
                      .equals(
                          RevertedLocalChanges.describeOwnerAndMode(
                              unfinished.get(each.getKey()))));
    }
    if (plan.cause() == OverwriteCause.LAST_KNOWN || plan.cause() == OverwriteCause.REPLACED) {
      // An operator explicitly asked to install this version, so do not report a conflict when it
      // brings back a locally deleted file.
      local.values().removeIf(RevertedLocalChanges.DELETED::equals);
    }
    OverwriteCause cause =
        plan.cause().keepsNonConflictingLocalEdits() ? OverwriteCause.CONFLICT : plan.cause();
    conflictCopies.recordRevertedChangesWithoutContent(
        local, cause, installedVersion, plan.version());
    if (plan.version() > installedVersion) {
      Map<String, String> remote =
          RevertedLocalChanges.findRevertedDeletionsAndMetadataEdits(
              base, trees.incoming().byPath(), merged);
      // The merge dropped these incoming deletions, owner changes and mode changes in favour of
      // local edits, so they are reported as conflicts. Leave out files that a local user deleted
      // and then created again, because the new file supersedes the incoming deletion.
      remote.keySet().removeIf(history::wasDeleted);
      conflictCopies.recordRevertedChangesWithoutContent(
          remote, OverwriteCause.EDITED_HERE, installedVersion, plan.version());
    }
    conflictCopies.syncCopiesAndIndexToDisk();
  }

  /**
   * Creates a conflict copy of each file that a rolled-back version had changed, so that the
   * rollback does not lose the version's changes. The contents come from the blob store. Skips a
   * change that the live directory still has, or that already has a conflict copy.
   */
  void saveRolledBackChangesAsConflictCopies(
      long version, Manifest rolledBackManifest, Manifest manifestBeforeChanges)
      throws IOException {
    InstalledVersionMarker installed = markers.installedVersionMarker();
    Map<String, TreeEntry> live = scanLiveDirectory(installed).entries;
    Map<String, TreeEntry> base =
        scanner.filterManifestByIncludePatterns(manifestBeforeChanges).byPath();
    Map<String, TreeEntry> edited =
        scanner.filterManifestByIncludePatterns(rolledBackManifest).byPath();
    ensureMetadataDirectory();
    conflictCopies.recordRevertedChangesWithoutContent(
        RevertedLocalChanges.findRevertedDeletionsAndMetadataEdits(base, edited, live),
        OverwriteCause.ROLLED_BACK,
        version,
        installed.version());
    Set<String> preserved = conflictCopies.pathsSavedAsConflictCopies(edited);
    VersionStagingDirectory staged = stagingDirectoryFor(version);
    Path tempEntry = metadataDirectory.resolve(VersionStagingDirectory.SINGLE_ENTRY_NAME);
    try {
      for (TreeEntry entry : edited.values()) {
        String path = entry.path();
        if (entry.type() != TreeEntry.Type.DIRECTORY
            && !ThreeWayMerge.hasSameContent(entry, base.get(path))
            && !ThreeWayMerge.hasSameContent(entry, live.get(path))
            && !preserved.contains(path)) {
          if (entry.type() == TreeEntry.Type.FILE
              && !blobs.has(Objects.requireNonNull(entry.hash()))) {
            log.warn(
                "File set {}: cannot save {} from version {} as a conflict copy, because its stored"
                    + " content is missing.",
                set.name(),
                path,
                version);
            continue;
          }
          staged.stageTemporaryEntry(entry);
          conflictCopies.hardLinkAsConflictCopy(
              tempEntry, path, OverwriteCause.ROLLED_BACK, version, installed.version());
          Files.delete(tempEntry);
        }
      }
    } finally {
      conflictCopies.syncCopiesAndIndexToDisk();
    }
  }

  /**
   * Records a version as installed. No files need to be copied, because this member published the
   * version from its live directory. Also truncates the files' modification times to milliseconds,
   * so that they equal the times on the other members.
   */
  void markPublishedVersionAsInstalled(
      long version, Manifest publishedManifest, @Nullable FileSetScanResult recentScan)
      throws IOException {
    InstalledVersionMarker next =
        new InstalledVersionMarker(
            version, markers.installedVersionMarker().leftoverDirectories(), publishedManifest);
    try (SecureDirectoryTree tree = new SecureDirectoryTree(set.path(), writeObserver)) {
      FileSetScanResult live = recentScan == null ? scanLiveDirectory(next) : recentScan;
      for (TreeEntry entry : publishedManifest.entries()) {
        FileStat stat = live.stats.get(entry.path());
        if (stat != null && entry.equals(live.entries.get(entry.path()))) {
          tree.setModifiedTimeIfUnchangedSinceScan(entry, stat);
        }
      }
    }
    ensureMetadataDirectory();
    markers.recordVersionInstallFinished(next);
    stagingDirectoryFor(version).deleteStagingDirectories();
  }
}
