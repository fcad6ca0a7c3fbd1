package io.ssyncd.files.tree;

import static io.ssyncd.files.tree.VersionStagingDirectory.CANDIDATE_VERSION;

import io.ssyncd.files.DirectoryAccess;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.TreeEntry.Type;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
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
 *   <li>{@code top}: the last known permissions of the {@link TopDirectory}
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
   * The maximum number of runs of the check command before a reload. The check is repeated if files
   * change while it runs.
   */
  static final int MAX_CHECKS = 3;

  private static final Logger log = LoggerFactory.getLogger(DiskFileSetTree.class);

  private final FileSet set;
  private final DiskBlobStore blobs;
  private final Path metadataDirectory;
  private final FileSetExcludeRules excludes;
  private final FileSetScanner scanner;
  private final TopDirectory top;
  private final FileSetWatcher watch;
  private final FileSetCommandRunner commandRunner;
  private final HaproxyCheck haproxyCheck;
  private final ConflictCopies conflictCopies;
  private final FileSetVersionMarkerStore markers;
  private final JournaledVersionInstaller installer;

  /**
   * The manifest of the live directory that last passed the check command; null if there is none.
   */
  private @Nullable Manifest lastCheckedManifest;

  private volatile List<UnpublishablePath> omitted = List.of();

  /** The result of the last scan; null once this process has changed the directory. */
  private @Nullable FileSetScanResult lastScan;

  private final FileToBlobStoreCopier collector;
  private @Nullable PublishableTree scanned;
  private volatile List<UnpublishablePath> withheld = List.of();

  /** Creates the tree for a file set whose directory need not exist yet. */
  public DiskFileSetTree(FileSet set, DiskBlobStore blobs) {
    this(set, blobs, BeforeDiskWriteHook.NONE, System::nanoTime);
  }

  DiskFileSetTree(
      FileSet set, DiskBlobStore blobs, BeforeDiskWriteHook writeObserver, LongSupplier nanoClock) {
    this.set = set;
    this.blobs = blobs;
    this.metadataDirectory = set.path().resolve(FileSetContentValidator.METADATA_DIRECTORY);
    this.excludes = new FileSetExcludeRules(set.exclude(), set.only());
    this.scanner = new FileSetScanner(set.path(), set.path(), excludes, blobs.throttle);
    this.top = new TopDirectory(set.path());
    this.watch = new FileSetWatcher(set.path(), excludes, set.settle(), nanoClock);

    this.collector = new FileToBlobStoreCopier(blobs);
    this.commandRunner = new FileSetCommandRunner(set);
    this.haproxyCheck = new HaproxyCheck(set, blobs, writeObserver);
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
  public Optional<DirectoryAccess> readTopDirectoryAccess() throws IOException {
    return Files.isDirectory(set.path()) ? Optional.of(top.read()) : Optional.empty();
  }

  @Override
  public void restrictTopDirectory(DirectoryAccess original) throws IOException {
    top.restrictTo(original);
  }

  @Override
  public void bindToCluster(Supplier<Optional<String>> identity, BooleanSupplier formedFromBackup) {
    markers.bindToCluster(identity, formedFromBackup);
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
   * FileSetWatcher#lastChangeNanos}.
   */
  long lastChangeNanos(String path) {
    watch.processEvents();
    return watch.lastChangeNanos(path);
  }

  @Override
  public Manifest readManifestOfLiveDirectory() throws IOException, FileSetRefusedException {
    return scanAndBuildPublishableTree().manifest();
  }

  private PublishableTree scanAndBuildPublishableTree()
      throws IOException, FileSetRefusedException {
    return buildTreeWithoutDebouncing(
        scanDirectory(ScanDepth.CHANGED_FILES), markers.installedVersionMarker());
  }

  @Override
  public List<UnpublishablePath> pathsWithheldFromPublishing() {
    return withheld;
  }

  @Override
  public List<UnpublishablePath> pathsOmittedFromLastPublish() {
    return omitted;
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
    return scanForAutomaticPublishing(depth).manifest();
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
    PublishableTree last = lastScannedTreeIfUpToDate(installedVersion());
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
    PublishableTree stored = copyFilesToBlobStore(scannedTree);
    runCheckCommand(stored.manifest(), Set.of());
    lastCheckedManifest = stored.manifest();
    return stored;
  }

  @Override
  public Manifest prepareFilesForPublishing(Path from, Manifest before, boolean force)
      throws IOException, FileSetRefusedException {
    FileSetScanner sourceScanner = new FileSetScanner(from, set.path(), excludes, blobs.throttle);
    Manifest next = sourceScanner.scan(ScanDepth.ALL_FILES, InstalledVersionMarker.NONE).manifest();
    if (!force) {
      FileToBlobStoreCopier.throwIfMostFilesWereDeleted(
          excludes.filterManifestByIncludePatterns(before), next);
    }
    List<String> changed = collector.storeScannedFiles(from, next);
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
    } else {
      checkWithHaproxy(haproxyCheck.findReaders(), next);
    }
  }

  @Override
  public void checkProposedVersionWithService(Manifest next)
      throws IOException, FileSetRefusedException {
    if (!next.equals(lastCheckedManifest)) {
      checkWithHaproxy(haproxyCheck.findInstancesConfiguredInSet(), next);
    }
  }

  private void checkWithHaproxy(List<HaproxyInstance> instances, Manifest next)
      throws IOException, FileSetRefusedException {
    if (instances.isEmpty()) {
      return;
    }
    Manifest selected = selectValidatedEntries(next);
    InstalledVersionMarker installed = markers.installedVersionMarker();
    FileSetScanResult live = scanner.scan(ScanDepth.CHANGED_FILES, installed);
    prepareForStaging(selected);
    haproxyCheck.throwIfFilesBreak(
        instances,
        selected,
        installed.version() == 0
            ? null
            : excludes.filterManifestByIncludePatterns(installed.manifest()),
        live);
  }

  private Manifest selectValidatedEntries(Manifest next) throws FileSetRefusedException {
    FileSetContentValidator.validateEntries(next.entries());
    Manifest selected = excludes.filterManifestByIncludePatterns(next);
    FileSetContentValidator.checkSymlinksStayInsideFileSet(
        selected.entries(), set.path().toString());
    FileSetScanner.checkLocaleCanEncodePaths(selected);
    return selected;
  }

  private void prepareForStaging(Manifest selected) throws IOException, FileSetRefusedException {
    blobs.checkSpaceForStaging(set.path(), selected);
    installer.ensureMetadataDirectory();
    new FileOwnerResolver().requireCanonicalOwnerNames(selected, metadataDirectory);
  }

  @Override
  public Manifest copyInstalledVersionToBlobStore() throws IOException, FileSetRefusedException {
    FileSetScanResult now = scanDirectory(ScanDepth.CHANGED_FILES);
    Manifest version = markers.installedVersionMarker().manifest();
    collector.copyMissingFilesToBlobStore(set.path(), version, now);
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
    Manifest selected = selectValidatedEntries(next);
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
    prepareForStaging(selected);
    VersionStagingDirectory staged = installer.stagingDirectoryFor(version);
    try {
      staged.stageAndValidateVersion(selected, live, localPaths, commandRunner, done);
      blobs.sync();
      NativeFiles.syncFileSystem(metadataDirectory);
    } catch (IOException | FileSetRefusedException e) {
      staged.deleteStagingDirectories();
      throw e;
    }
  }

  @Override
  public void discardStagedVersion(long version) throws IOException {
    installer.stagingDirectoryFor(version).deleteStagingDirectories();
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
    boolean hasCheck = commandRunner.hasCheckCommand() || !haproxyCheck.findReaders().isEmpty();
    try {
      FileSetScanResult passed = null;
      for (int checks = 0; ; checks++) {
        FileSetScanResult now = scanDirectory(ScanDepth.CHANGED_FILES);
        PublishableTree snapshot =
            buildTreeWithoutDebouncing(now, markers.installedVersionMarker());
        if (!hasCheck
            || (now.undescribedPaths().isEmpty()
                && !differsFromInstalledVersion(Manifest.of(now.entries.values())))
            || (passed != null && !hasEditsBetweenScans(passed, now))) {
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
            copyAllScannedFilesToBlobStore(snapshot, now, markers.installedVersionMarker()),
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
          || e.reason() == FileSetRefusedException.RefusalReason.CHECK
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

  // ---- Deciding whether to wait for a changing file or to publish without it ----

  /** Scans the live directory for automatic publication, and updates the inotify watches. */
  private PublishableTree scanForAutomaticPublishing(ScanDepth depth)
      throws IOException, FileSetRefusedException {
    watch.onScanStart();
    scanned = null;
    List<UnpublishablePath> awaited = List.of();
    try {
      FileSetScanResult found = scanDirectory(depth);
      InstalledVersionMarker live = markers.installedVersionMarker();
      watch.extendDelayIfDeploymentContinues(found, live.manifest());
      watch.watchDirectories(directoriesToWatch(found));
      watch.processEventsDuringScan();
      Set<String> unstablePaths =
          new HashSet<>(watch.findPathsStillChanging(found, live.manifest()));
      PublishableTree snapshot = new PublishableTree(found, live, unstablePaths);
      awaited = findOpenFilesToWaitFor(found, watch::maySkipFileThatKeepsChanging);
      List<UnpublishablePath> report = new ArrayList<>(snapshot.pathsLeftUnpublished());
      report.removeAll(new HashSet<>(awaited));
      report.stream()
          .filter(each -> each.cause() == UnpublishableReason.OPEN)
          .forEach(each -> unstablePaths.add(each.path()));
      watch.setContinuouslyChangingPaths(unstablePaths);
      withheld = List.copyOf(report);
      scanned = snapshot;
      return snapshot;
    } finally {
      if (scanned == null) {
        withheld = List.of();
        watch.setContinuouslyChangingPaths(Set.of());
      }
      if (awaited.isEmpty()) {
        watch.onScanEnd(scanned != null);
      } else {
        watch.scheduleRescanOfOpenFiles();
      }
    }
  }

  private static List<String> directoriesToWatch(FileSetScanResult found) {
    List<String> all = new ArrayList<>(List.of(""));
    all.addAll(found.abandoned);
    for (TreeEntry entry : found.entries.values()) {
      if (entry.type() == Type.DIRECTORY) {
        all.add(entry.path());
      }
    }
    return all;
  }

  /**
   * Returns the files that are open for writing and that publishing must still wait for.
   *
   * @param hasWaitedLongEnough tests whether publishing has already waited long enough for a path
   */
  private static List<UnpublishablePath> findOpenFilesToWaitFor(
      FileSetScanResult found, Predicate<String> hasWaitedLongEnough) {
    return found.withheld.entrySet().stream()
        .filter(
            each ->
                each.getValue() == UnpublishableReason.OPEN
                    && !hasWaitedLongEnough.test(each.getKey()))
        .map(each -> new UnpublishablePath(each.getKey(), UnpublishableReason.OPEN))
        .toList();
  }

  /**
   * Returns the file tree that the last directory scan prepared for publishing. Returns null if
   * that tree is outdated, because files have changed or another version has been installed since.
   */
  private @Nullable PublishableTree lastScannedTreeIfUpToDate(long installedVersion) {
    PublishableTree last = scanned;
    return last != null
            && last.baseVersion() == installedVersion
            && watch.isLastScanStillPublishable()
        ? last
        : null;
  }

  /**
   * Builds the file list to publish from a directory scan, without waiting for files to stop
   * changing.
   *
   * @throws FileSetRefusedException if a file is open for writing, unless publishing has already
   *     waited the maximum time for that file
   */
  private PublishableTree buildTreeWithoutDebouncing(
      FileSetScanResult found, InstalledVersionMarker base) throws FileSetRefusedException {
    watch.processEvents();
    PublishableTree snapshot =
        new PublishableTree(
            found, base, watch.findDeletionsTooRecentToPublish(found, base.manifest()));
    List<UnpublishablePath> awaited =
        findOpenFilesToWaitFor(found, watch::hasWaitForStableFileTimedOut);
    if (!awaited.isEmpty()) {
      throw UnpublishablePath.toException("", awaited);
    }
    return snapshot;
  }

  /**
   * Copies the scanned files into the blob store, and returns the tree to publish. A file that is
   * known to change continuously, and has changed again since the scan, is left unpublished.
   *
   * @throws FileSetRefusedException if any other file has changed since the scan
   */
  private PublishableTree copyFilesToBlobStore(PublishableTree scannedTree)
      throws IOException, FileSetRefusedException {
    List<String> changed = collector.storeScannedFiles(set.path(), scannedTree.readableEntries());
    for (String path : changed) {
      if (!watch.hasWaitForStableFileTimedOut(path)
          && !scannedTree.isWithheldFromPublishing(path)) {
        throw FileToBlobStoreCopier.changedWhileReadingException(path);
      }
    }
    return changed.isEmpty() ? scannedTree : scannedTree.withPathsLeftUnpublished(changed);
  }

  /**
   * Copies all scanned files into the blob store, including those that cannot be published.
   *
   * @return a manifest of the files that the service would read at a reload. If an unpublishable
   *     file has changed since the scan, the manifest contains the installed version's file
   *     instead, or omits the path if that version has no such file
   */
  private Manifest copyAllScannedFilesToBlobStore(
      PublishableTree scannedTree,
      FileSetScanResult scanResult,
      InstalledVersionMarker installedVersion)
      throws IOException, FileSetRefusedException {
    PublishableTree unused = copyFilesToBlobStore(scannedTree);
    Map<String, TreeEntry> entries = new HashMap<>(scanResult.entries);
    Map<String, TreeEntry> before = installedVersion.manifest().byPath();
    for (String path : collector.storeScannedFiles(set.path(), Manifest.of(entries.values()))) {
      TreeEntry published = before.get(path);
      if (published != null && published.type() == Type.FILE) {
        entries.put(path, published);
      } else {
        entries.remove(path);
      }
    }
    return Manifest.of(entries.values());
  }

  /**
   * Returns whether any file changed between two scans. A continuously changing file is ignored
   * once the time limit for waiting for it has expired.
   */
  private boolean hasEditsBetweenScans(FileSetScanResult earlier, FileSetScanResult later) {
    Set<String> edited = new HashSet<>(earlier.entries.keySet());
    later.entries.forEach(
        (path, entry) -> {
          if (entry.equalsIgnoringTime(earlier.entries.get(path))) {
            edited.remove(path);
          } else {
            edited.add(path);
          }
        });
    return !edited.stream().allMatch(watch::hasWaitForStableFileTimedOut);
  }
}
