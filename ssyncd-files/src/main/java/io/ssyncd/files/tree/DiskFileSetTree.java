package io.ssyncd.files.tree;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.UnpublishablePath;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file set on the local disk. ssyncd keeps its own files in {@code .ssyncd} inside the file set's
 * directory, because renames work only within one mount:
 *
 * <ul>
 *   <li>{@code live}: the installed version and its manifest
 *   <li>{@code cluster}: the identity of the cluster that installed it
 *   <li>{@code journal}: the version being installed and its manifest; an interrupted switch is
 *       completed on the next access
 *   <li>{@code plan}: how that switch treats local edits
 *   <li>{@code VERSION/}: a staged version
 *   <li>{@code outgoing}: the file that a switch has just replaced; {@code outgoing.path} gives its
 *       path
 *   <li>{@code aside/}: the conflict copies
 *   <li>{@code displaced}: the list of conflict copies that are still reported
 * </ul>
 */
public final class DiskFileSetTree implements LocalFileSetDirectory {
  /**
   * The version number used to stage files for the check command before they are published. Such
   * files have no real version number yet.
   */
  private static final long CANDIDATE_VERSION = 0;

  /**
   * The maximum number of runs of the check command before a reload. The check is repeated if files
   * change while it runs.
   */
  static final int MAX_CHECKS = 3;

  private static final Logger log = LoggerFactory.getLogger(DiskFileSetTree.class);

  private final FileSet set;
  private final DiskBlobStore blobs;
  private final BeforeDiskWriteHook writeObserver;
  private final Path metadataDirectory;
  private final FileSetExcludeRules excludes;
  private final FileSetScanner scanner;
  private final FileSetWatcher watch;
  private final PublishableTreeBuilder treeBuilder;
  private final FileSetCommandRunner commandRunner;
  private final ConflictCopies conflictCopies;
  private final FileSetVersionMarkerStore markers;
  private final JournaledVersionInstaller installer;

  /**
   * The manifest of the live directory that last passed the check command; null if there is none.
   */
  private @Nullable Manifest lastCheckedManifest;

  private volatile List<UnpublishablePath> omitted = List.of();
  private boolean vimProbeNamePublishable;

  /** The result of the last scan; null once this process has changed the directory. */
  private @Nullable FileSetScanResult lastScan;

  /** Creates the tree for a file set whose directory need not exist yet. */
  public DiskFileSetTree(FileSet set, DiskBlobStore blobs) {
    this(set, blobs, BeforeDiskWriteHook.NONE, System::nanoTime);
  }

  DiskFileSetTree(
      FileSet set, DiskBlobStore blobs, BeforeDiskWriteHook writeObserver, LongSupplier nanoClock) {
    this.set = set;
    this.blobs = blobs;
    this.writeObserver = writeObserver;
    this.metadataDirectory = set.path().resolve(FileSetContentValidator.METADATA_DIRECTORY);
    this.excludes = new FileSetExcludeRules(set.exclude(), set.only());
    this.scanner = new FileSetScanner(set.path(), set.path(), excludes, blobs.throttle);
    this.watch = new FileSetWatcher(set.path(), excludes, set.settle(), nanoClock);
    this.treeBuilder =
        new PublishableTreeBuilder(set.path(), watch, new FileToBlobStoreCopier(blobs));
    this.commandRunner = new FileSetCommandRunner(set);
    this.conflictCopies = new ConflictCopies(set.path(), writeObserver);
    this.markers = new FileSetVersionMarkerStore(set.path(), metadataDirectory, writeObserver);
    this.installer =
        new JournaledVersionInstaller(
            set, metadataDirectory, scanner, blobs, markers, conflictCopies, writeObserver);
  }

  @Override
  public FileSet fileSetConfig() {
    return set;
  }

  @Override
  public void bindToCluster(Supplier<Optional<String>> identity, BooleanSupplier formedFromBackup) {
    markers.bindToCluster(new ClusterStamp(metadataDirectory, identity, formedFromBackup));
  }

  @Override
  public boolean isScanDue() {
    return watch.isScanDue();
  }

  @Override
  public boolean haveFilesStoppedChanging() {
    return watch.isPublishDelayOver();
  }

  @Override
  public long millisUntilScanDue() {
    return watch.millisUntilScanDue();
  }

  @Override
  public void setFileChangeListener(Runnable listener) {
    watch.startFileChangeListenerThread(listener);
  }

  @Override
  public boolean receivesFileChangeEvents() {
    return watch.areAllDirectoriesWatched();
  }

  @Override
  public long fileEventQueueOverflowCount() {
    return watch.overflowCount();
  }

  /**
   * Returns when a path last changed, so that tests can wait for inotify events. See {@link
   * LocalEditDebouncer#lastChangeNanos}.
   */
  long lastChangeNanos(String path) {
    watch.processEvents();
    return watch.debouncer().lastChangeNanos(path);
  }

  @Override
  public Manifest readManifestOfLiveDirectory() throws IOException, FileSetRefusedException {
    return scanAndBuildPublishableTree().manifest();
  }

  private PublishableTree scanAndBuildPublishableTree()
      throws IOException, FileSetRefusedException {
    return treeBuilder.buildTreeWithoutDebouncing(
        scanDirectory(ScanDepth.CHANGED_FILES), markers.installedVersionMarker());
  }

  @Override
  public List<UnpublishablePath> pathsWithheldFromPublishing() {
    return treeBuilder.pathsLeftUnpublished();
  }

  @Override
  public List<UnpublishablePath> pathsOmittedFromLastPublish() {
    return omitted;
  }

  @Override
  public void setVimProbeNamePublishable(boolean publishable) {
    vimProbeNamePublishable = publishable;
    scanner.setVimProbeNamePublishable(publishable);
  }

  private FileSetScanResult scanDirectory(ScanDepth depth)
      throws IOException, FileSetRefusedException {
    installer.finishInterruptedVersionInstall();
    lastScan = null;
    FileSetScanResult now = scanner.scan(depth, markers.installedVersionMarker());
    lastScan = now;
    installer.addLocalEditsToHistory(now);
    return now;
  }

  @Override
  public void recordLocalEditsInHistory() throws IOException, FileSetRefusedException {
    if (watch.mayHaveUnscannedChanges() && installedVersion() != 0) {
      installer.addLocalEditsToHistory(
          scanner.scan(ScanDepth.CHANGED_FILES, markers.installedVersionMarker()));
    }
  }

  @Override
  public Manifest scan(ScanDepth depth) throws IOException, FileSetRefusedException {
    return treeBuilder
        .scanForAutomaticPublishing(() -> scanDirectory(depth), markers::installedVersionMarker)
        .manifest();
  }

  @Override
  public Manifest prepareFilesForPublishing(Manifest before, boolean force)
      throws IOException, FileSetRefusedException {
    PublishableTree collected =
        prepareScannedTreeForPublishing(scanAndBuildPublishableTree(), before, force);
    omitted = collected.pathsLeftUnpublished();
    return collected.manifest();
  }

  @Override
  public Manifest prepareScannedFilesForPublishing(Manifest before)
      throws IOException, FileSetRefusedException {
    PublishableTree last = treeBuilder.lastScannedTreeIfUpToDate(installedVersion());
    return prepareScannedTreeForPublishing(
            last == null ? scanAndBuildPublishableTree() : last,
            before,
            /* allowMassDeletion= */ false)
        .manifest();
  }

  /**
   * Returns the result of the last directory scan, or null if a file may have changed since that
   * scan.
   */
  private @Nullable FileSetScanResult lastScanIfUpToDate() {
    return watch.mayHaveUnscannedChanges() ? null : lastScan;
  }

  private PublishableTree prepareScannedTreeForPublishing(
      PublishableTree scannedTree, Manifest previousVersion, boolean allowMassDeletion)
      throws IOException, FileSetRefusedException {
    conflictCopies.throwIfConflictCopyLimitReached();
    if (!allowMassDeletion) {
      FileToBlobStoreCopier.throwIfMostFilesWereDeleted(
          excludes.filterManifestByIncludePatterns(previousVersion), scannedTree.manifest());
    }
    PublishableTree stored = treeBuilder.copyFilesToBlobStore(scannedTree);
    runCheckCommand(stored.manifest(), Set.of());
    lastCheckedManifest = stored.manifest();
    return stored;
  }

  @Override
  public Manifest prepareFilesForPublishing(Path from, Manifest before, boolean force)
      throws IOException, FileSetRefusedException {
    FileSetScanner sourceScanner = new FileSetScanner(from, set.path(), excludes, blobs.throttle);
    sourceScanner.setVimProbeNamePublishable(vimProbeNamePublishable);
    Manifest next = sourceScanner.scan(ScanDepth.ALL_FILES, InstalledVersionMarker.NONE).manifest();
    if (!force) {
      FileToBlobStoreCopier.throwIfMostFilesWereDeleted(
          excludes.filterManifestByIncludePatterns(before), next);
    }
    List<String> changed = new FileToBlobStoreCopier(blobs).storeScannedFiles(from, next);
    if (!changed.isEmpty()) {
      throw FileToBlobStoreCopier.changedWhileReadingException(changed.get(0));
    }
    runCheckCommand(next, Set.of());
    return next;
  }

  /**
   * Runs the check command on a staged copy instead of the live directory. The command may write
   * files. In the live directory, those files would count as local edits and trigger another check.
   *
   * @param localPaths further paths of the live directory that the command must see
   */
  private void runCheckCommand(Manifest next, Set<String> localPaths)
      throws IOException, FileSetRefusedException {
    lastCheckedManifest = null;
    if (commandRunner.hasCheckCommand()) {
      stageAndCheck(CANDIDATE_VERSION, next, localPaths, written -> {});
      discardStagedVersion(CANDIDATE_VERSION);
    }
  }

  @Override
  public Manifest copyInstalledVersionToBlobStore() throws IOException, FileSetRefusedException {
    FileSetScanResult now = scanDirectory(ScanDepth.CHANGED_FILES);
    Manifest version = markers.installedVersionMarker().manifest();
    new FileToBlobStoreCopier(blobs).copyMissingFilesToBlobStore(set.path(), version, now);
    return version;
  }

  @Override
  public void stageAndCheckVersion(long version, Manifest next, IntConsumer done)
      throws IOException, FileSetRefusedException {
    boolean ready = next.equals(lastCheckedManifest);
    lastCheckedManifest = null;
    if (ready) {
      // Skip staging, because this member has just published these files from its live directory
      // and they have already passed the check command.
      return;
    }
    stageAndCheck(version, next, Set.of(), done);
  }

  private void stageAndCheck(long version, Manifest next, Set<String> localPaths, IntConsumer done)
      throws IOException, FileSetRefusedException {
    FileSetContentValidator.validateEntries(next.entries());
    Manifest selected = excludes.filterManifestByIncludePatterns(next);
    FileSetContentValidator.checkSymlinksStayInsideFileSet(
        selected.entries(), set.path().toString());
    FileSetScanner.checkLocaleCanEncodePaths(selected);
    FileSetScanResult live = lastScanIfUpToDate();
    if (live == null) {
      live = scanner.scan(ScanDepth.CHANGED_FILES, markers.installedVersionMarker());
    }
    live.throwIfLimitsAreExceeded();
    if (version != CANDIDATE_VERSION) {
      Manifest unused =
          live.selectInstallableEntries(markers.installedVersionMarker().manifest(), selected);
    }
    installer.addLocalEditsToHistory(live);
    if (version > installedVersion()
        && differsFromInstalledVersion(Manifest.of(live.entries.values()))) {
      conflictCopies.throwIfConflictCopyLimitReached();
    }
    blobs.checkSpaceForStaging(set.path(), selected);
    installer.ensureMetadataDirectory();
    new FileOwnerResolver().requireCanonicalOwnerNames(selected, metadataDirectory);
    VersionStagingDirectory staged = stagingDirectoryFor(version);
    try {
      staged.stageAndValidateVersion(selected, live, localPaths, commandRunner, done);
      blobs.sync();
      NativeFiles.syncFileSystem(metadataDirectory);
    } catch (IOException | FileSetRefusedException e) {
      staged.deleteStagingDirectories();
      throw e;
    }
  }

  private VersionStagingDirectory stagingDirectoryFor(long version) {
    return new VersionStagingDirectory(metadataDirectory, version, blobs, writeObserver);
  }

  @Override
  public void discardStagedVersion(long version) throws IOException {
    stagingDirectoryFor(version).deleteStagingDirectories();
  }

  @Override
  public boolean installVersion(
      long version, Manifest next, OverwrittenLocalEdit.OverwriteCause cause, boolean preserveBase)
      throws IOException {
    // Scan the directory again if this installation discards local edits. The last scan may lack
    // edits that inotify missed, and those would be lost without a conflict copy.
    FileSetScanResult last =
        version <= installedVersion()
                || !cause.keepsNonConflictingLocalEdits()
                || markers.isVersionInstallInProgress()
            ? null
            : lastScanIfUpToDate();
    lastScan = null;
    return installer.installVersion(
        new LocalEditBackupPlan(version, cause, preserveBase), next, last);
  }

  @Override
  public void saveRolledBackChangesAsConflictCopies(
      long version, Manifest rolledBack, Manifest before) throws IOException {
    installer.saveRolledBackChangesAsConflictCopies(version, rolledBack, before);
  }

  @Override
  public long resumeInterruptedInstall() throws IOException {
    if (markers.isVersionInstallInProgress()) {
      lastScan = null;
      try {
        installer.finishInterruptedVersionInstall();
      } catch (IOException e) {
        log.warn(
            "File set {}: cannot complete the interrupted installation of a version: {}",
            set.name(),
            e.toString());
      }
    }
    return markers.installedVersionMarker().version();
  }

  @Override
  public void markPublishedVersionAsInstalled(long version, Manifest publishedManifest)
      throws IOException {
    FileSetScanResult last = lastScanIfUpToDate();
    lastScan = null;
    installer.markPublishedVersionAsInstalled(version, publishedManifest, last);
  }

  @Override
  public void runReloadCommand() throws IOException, FileSetRefusedException {
    if (commandRunner.hasCheckCommand() || !set.reload().isEmpty()) {
      validateFilesBeforeReload();
    }
    commandRunner.runReloadCommand();
  }

  /**
   * Runs the check command on the files that the service will read at a reload: the installed
   * version plus the local edits and the withheld files. Throws if a file is only partly written,
   * even if no check command is configured.
   */
  private void validateFilesBeforeReload() throws IOException, FileSetRefusedException {
    try {
      FileSetScanResult passed = null;
      for (int checks = 0; ; checks++) {
        FileSetScanResult now = scanDirectory(ScanDepth.CHANGED_FILES);
        PublishableTree snapshot =
            treeBuilder.buildTreeWithoutDebouncing(now, markers.installedVersionMarker());
        if (!commandRunner.hasCheckCommand()
            || (now.undescribedPaths().isEmpty()
                && !differsFromInstalledVersion(Manifest.of(now.entries.values())))
            || (passed != null && !treeBuilder.hasEditsBetweenScans(passed, now))) {
          return;
        }
        if (checks == MAX_CHECKS) {
          log.warn(
              "File set {}: the files changed each time the check command ran, so the service is"
                  + " reloaded with files that may be unchecked.",
              set.name());
          return;
        }
        runCheckCommand(
            treeBuilder.copyAllScannedFilesToBlobStore(
                snapshot, now, markers.installedVersionMarker()),
            now.undescribedPaths());
        passed = now;
      }
    } catch (FileSetRefusedException e) {
      if (e.reason() == FileSetRefusedException.RefusalReason.SHRUNK) {
        // The file set's directory is missing, which the scanner reports as SHRUNK. Rethrow the
        // exception as it is, because local edits did not cause the failure.
        throw e;
      }
      if (commandRunner.hasCheckCommand()
          || e.reason() == FileSetRefusedException.RefusalReason.BUSY) {
        throw new ReloadBlockedByLocalEditsException(e);
      }
      log.debug(
          "File set {}: the local edits cannot be published, but the service is reloaded anyway.",
          set.name(),
          e);
    }
  }

  private boolean differsFromInstalledVersion(Manifest directoryManifest) throws IOException {
    return !ManifestCodec.digestIgnoringTimes(directoryManifest)
        .equals(
            ManifestCodec.digestIgnoringTimes(
                excludes.filterManifestByIncludePatterns(
                    markers.installedVersionMarker().manifest())));
  }

  @Override
  public long installedVersion() {
    try {
      return markers.isVersionInstallInProgress() ? 0 : markers.installedVersionMarker().version();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public List<Path> conflictDirectories() {
    try {
      return conflictCopies.listVersionDirectories();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public List<OverwrittenLocalEdit> listOverwrittenLocalEdits() throws IOException {
    return conflictCopies.listUndismissedConflicts();
  }

  @Override
  public boolean deleteRedundantConflictCopies(long version, Manifest proven) throws IOException {
    // Delete nothing while the installation of a version is unfinished, because a conflict copy may
    // then still be a hard link to the live file.
    return !markers.isVersionInstallInProgress()
        && conflictCopies.clearConflictsResolvedByVersion(version, proven);
  }

  @Override
  public void dismissConflictCopies() throws IOException {
    installer.ensureMetadataDirectory();
    conflictCopies.dismissAllCopies();
  }

  @Override
  public void close() {
    watch.close();
  }
}
