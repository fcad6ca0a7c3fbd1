package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one file set on this host, on a dedicated thread that is the only one to modify the
 * directory. The thread installs the cluster's versions, publishes local edits, scans the files,
 * and maintains the state that is reported to other members.
 */
final class FileSetWorker implements AutoCloseable {
  private static final int MAX_QUEUED_TASKS = 64;
  private static final long SHUTDOWN_TIMEOUT_MS = 10_000;

  /**
   * Limits the share of time spent on updating the {@link io.ssyncd.files.LocalEditHistory}. If an
   * update takes 100 ms, the next one starts at least 500 ms after that update began.
   */
  private static final Pacer OBSERVE_PACER = new Pacer(5, Duration.ZERO);

  private static final Logger log = LoggerFactory.getLogger(FileSetWorker.class);

  private final String name;
  private final LocalFileSetDirectory tree;
  private final SharedFileSetDependencies context;
  private final FileSetVersionInstaller installer;
  private final FileSetPublisher publishing;
  private final LocalEditPublisher edits;
  private final ConflictCopyTracker copies;
  private final FileSetStateFile stateFile;
  private final FileFilterConsistencyCheck selectionGuard;
  private final TopDirectoryGuard topDirectory;
  private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();
  private final AtomicBoolean wakePending = new AtomicBoolean();
  private final Thread thread;

  private FileSetSettingsDigest settingsDigest;
  private @Nullable Hash digest;
  private @Nullable Hash lastFullScanManifest;
  private long readMs;
  private boolean matchesLiveVersion;
  private boolean compared;
  private long scannedVersion = -1;
  private long observeNanos = System.nanoTime();
  private volatile boolean changed;
  private volatile String lastScanError = "";
  private volatile boolean directoryMissing;
  private volatile boolean overLimit;
  private volatile FileSetMemberState state;
  private volatile boolean stopRequested;
  private volatile boolean terminated;
  private volatile @Nullable Runnable replacement;
  private volatile List<Path> conflictDirectories = List.of();

  /** Creates the worker. It neither runs nor accesses the disk before {@link #start}. */
  FileSetWorker(
      LocalFileSetDirectory tree,
      FileSetStateFile stateFile,
      SharedFileSetDependencies context,
      FileFilterConsistencyCheck selectionGuard,
      TopDirectoryGuard topDirectory) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.context = context;
    this.topDirectory = topDirectory;
    LocallyProposedVersions proposals = new LocallyProposedVersions(context.self());
    LocallyPublishedVersionTracker ownVersions =
        new LocallyPublishedVersionTracker(tree, stateFile, context);
    this.installer =
        new FileSetVersionInstaller(
            tree,
            stateFile,
            context,
            proposals,
            ownVersions,
            topDirectory,
            this::updateStateReportedToPeers);
    this.publishing =
        new FileSetPublisher(
            tree,
            context,
            proposals,
            ownVersions,
            selectionGuard::findReasonNotToPublish,
            this::execute);
    this.edits = new LocalEditPublisher(tree, context, publishing);
    this.copies = new ConflictCopyTracker(tree, context);
    this.settingsDigest = FileSetSettingsDigest.of(tree.fileSetConfig());
    this.state = initialState();
    this.thread = Threads.newDaemon("files-" + name, this::run);
    this.stateFile = stateFile;
    this.selectionGuard = selectionGuard;
  }

  void start() {
    tree.setFileChangeListener(
        () -> {
          changed = true;
          wakeWorkerThread();
        });
    thread.start();
  }

  String name() {
    return name;
  }

  /** Only the file set's thread may call its blocking methods. */
  LocalFileSetDirectory localDirectory() {
    return tree;
  }

  /**
   * Installs the newest successfully rolled-out version that is completely stored on this host.
   * Then updates the state that is reported to other members. Must be called on the file set's
   * thread.
   */
  FileSetVersion restoreLastGoodVersionFromLocalStore()
      throws IOException, FileSetRefusedException {
    FileSetVersion written = installer.restoreLastGoodVersionFromLocalStore();
    scan(ScanDepth.CHANGED_FILES);
    compareDirectoryWithInstalledVersion();
    if (matchesLiveVersion && digest != null) {
      edits.handleLocalEdits(matchesLiveVersion, digest);
    }
    copies.deleteRedundantCopies();
    updateStateReportedToPeers();
    return written;
  }

  /**
   * Dismisses this member's conflict copies, and returns their number. May be called from any
   * thread.
   */
  CompletableFuture<Integer> dismissConflictCopies() {
    CompletableFuture<Integer> done = new CompletableFuture<>();
    Callable<Integer> dismiss =
        () -> {
          int count = copies.dismissAllCopies();
          updateStateReportedToPeers();
          return count;
        };
    if (!trySubmit(() -> SharedFileSetDependencies.completeWith(done, dismiss))) {
      done.completeExceptionally(
          new IOException("too many requests are pending for this file set. Try again later"));
    }
    return done;
  }

  /** Only the file set's thread may use it. */
  FileSetPublisher publisher() {
    return publishing;
  }

  /** Returns why the last scan of the directory failed, or an empty string if it succeeded. */
  String scanError() {
    return lastScanError;
  }

  /** Returns whether the last scan failed because the files exceed a limit. */
  boolean isOverLimit() {
    return overLimit;
  }

  /** Returns whether the last scan failed because the file set's directory is missing. */
  boolean isDirectoryMissing() {
    return directoryMissing;
  }

  /** Returns the directories with conflict copies of this host's unpublished edits. */
  List<Path> conflictDirectories() {
    return conflictDirectories;
  }

  TopDirectoryGuard topDirectoryGuard() {
    return topDirectory;
  }

  LocalEditPublisher localEditPublisher() {
    return edits;
  }

  /** Never blocks. */
  FileSetMemberState stateReportedToPeers() {
    return state;
  }

  /** Queues a task for the file set's thread. Never blocks. */
  void execute(Runnable task) {
    tasks.add(task);
  }

  /**
   * Wakes the file set's thread for another iteration of its loop. Calls are coalesced, because a
   * burst of file events or replayed log entries would otherwise fill the queue that {@link
   * #trySubmit} limits.
   */
  void wakeWorkerThread() {
    if (!wakePending.getAndSet(true)) {
      execute(() -> wakePending.set(false));
    }
  }

  /**
   * Queues an operator's task. Returns false if the queue is full or the file set's thread has
   * exited.
   */
  boolean trySubmit(Runnable task) {
    return !terminated && tasks.size() < MAX_QUEUED_TASKS && tasks.add(task);
  }

  /**
   * Requests a reload of the service for an installed version that is still being rolled out. Never
   * blocks.
   */
  void requestReload(long version) {
    if (installer.allowServiceReload(version)) {
      wakeWorkerThread();
    }
  }

  /**
   * Stops this worker once it has no pending work, closes the directory, and then runs {@code
   * onStopped}.
   */
  void stopWhenIdle(Runnable onStopped) {
    replacement = onStopped;
  }

  /**
   * Loads the list of conflict copies at startup. Also protects the installed version's contents
   * from garbage collection. Garbage collection would otherwise delete them if the cluster has
   * pruned that version from its history.
   */
  private void restoreStateAtStartup() {
    Hash installedManifestHash = stateFile.manifestHashOf(tree.installedVersion());
    if (installedManifestHash != null) {
      context.contents().pinManifest(name, "held", installedManifestHash);
    }
    copies.reloadConflictCopyListFromDisk();
    state = initialState();
  }

  private void run() {
    try {
      runLoop();
    } finally {
      terminated = true;
      tree.close();
    }
    Runnable next = replacement;
    if (next != null && !stopRequested) {
      next.run();
    }
  }

  private boolean shouldRestartWorkerNow() {
    return replacement != null && publishing.isIdle() && tasks.isEmpty();
  }

  private void runLoop() {
    long pauseMs = 0;
    execute(this::restoreStateAtStartup);
    while (!stopRequested && !shouldRestartWorkerNow()) {
      try {
        Runnable task = tasks.poll(pauseMs, TimeUnit.MILLISECONDS);
        // A task may publish files, and the other members must know the permissions by then.
        topDirectory.refresh();
        state = state.withTopDirectory(topDirectory.access());
        if (task != null) {
          task.run();
        }
        topDirectory.followOriginals();
        updateLocalEditHistoryIfDue();
        installer.runNextInstallStep();
        copies.deleteRedundantCopies();
        conflictDirectories = tree.conflictDirectories();
        if (scannedVersion != tree.installedVersion() || tree.isScanDue()) {
          scan(ScanDepth.CHANGED_FILES);
        }
        if (!compared) {
          compareDirectoryWithInstalledVersion();
        }
        if (digest != null
            && compared
            && scannedVersion == tree.installedVersion()
            && tree.haveFilesStoppedChanging()) {
          edits.handleLocalEdits(matchesLiveVersion, digest);
        }
        publishing.advancePendingPublishRequests();
        updateStateReportedToPeers();
        selectionGuard.saveMembersWithSameFileFilters();
        Duration maxPause =
            compared ? context.timings().pollInterval() : context.timings().retryDelay();
        pauseMs = Math.min(tree.millisUntilScanDue(), maxPause.toMillis());
        if (changed) {
          pauseMs =
              Math.min(
                  pauseMs, TimeUnit.NANOSECONDS.toMillis(observeNanos - System.nanoTime()) + 1);
        }
      } catch (InterruptedException e) {
        stopRequested = true;
      } catch (UncheckedIOException e) {
        lastScanError = "the files cannot be read: " + SharedFileSetDependencies.errorMessage(e);
        log.warn("File set {}: {}", name, lastScanError);
        state = initialState();
        pauseMs = context.timings().refusedRetryDelay().toMillis();
      } catch (RuntimeException e) {
        log.error("File set {}: unexpected error. The operation will be retried.", name, e);
        pauseMs = context.timings().refusedRetryDelay().toMillis();
      }
    }
  }

  /**
   * Records the current contents of locally edited files, to avoid false conflicts. For example, a
   * user saves content A and then B, and a version with A arrives. The history shows that B is a
   * later edit of A, so B is kept and no conflict is reported.
   */
  private void updateLocalEditHistoryIfDue() {
    long began = System.nanoTime();
    if (!changed || began - observeNanos < 0) {
      return;
    }
    changed = false;
    try {
      tree.recordLocalEditsInHistory();
    } catch (IOException | FileSetRefusedException e) {
      log.debug(
          "File set {}: cannot read the files while they are changing. If the error persists, the"
              + " next scan reports it.",
          name,
          e);
    }
    observeNanos = began + OBSERVE_PACER.pauseNanos(System.nanoTime() - began);
  }

  /**
   * Scans the file set's directory. A scan that reads every file also stores the resulting file
   * list, so that other members can fetch it.
   */
  void scan(ScanDepth depth) {
    long now = System.currentTimeMillis();
    long began = System.nanoTime();
    // Set scannedVersion before scanning, so that a failed scan is retried on the regular schedule
    // rather than immediately.
    scannedVersion = tree.installedVersion();
    digest = null;
    matchesLiveVersion = false;
    compared = false;
    settingsDigest = settingsDigest.withDirectoryIdentity(tree.fileSetConfig().path());
    try {
      Manifest seen = tree.scan(depth);
      context.counters().add("scans", 1);
      context.counters().add("scan_ms", (System.nanoTime() - began) / 1_000_000);
      if (depth == ScanDepth.ALL_FILES) {
        installer.verifyAndRepairBlobs();
        lastFullScanManifest = context.contents().storeAndPinManifest(name, "read", () -> seen);
        readMs = now;
      }
      digest = ManifestCodec.digestIgnoringTimes(seen);
      edits.onScanned(seen, scannedVersion);
      lastScanError = "";
      directoryMissing = false;
      overLimit = false;
    } catch (IOException | FileSetRefusedException e) {
      directoryMissing =
          e instanceof FileSetRefusedException refusal
              && refusal.reason() == FileSetRefusedException.RefusalReason.SHRUNK;
      overLimit =
          e instanceof FileSetRefusedException excess
              && excess.reason() == FileSetRefusedException.RefusalReason.BOUND;
      lastScanError =
          (e instanceof IOException || directoryMissing
                  ? "the files cannot be read: "
                  : "edits cannot be published: ")
              + SharedFileSetDependencies.errorMessage(e);
      // Advance the time of the last full scan even though this scan failed. Otherwise the member
      // that requested the scan would keep waiting, because it reads the result only after that
      // time has advanced.
      if (depth == ScanDepth.ALL_FILES) {
        lastFullScanManifest = null;
        readMs = now;
      }
      log.warn("File set {}: {}", name, lastScanError);
    }
  }

  /**
   * Updates the flag that says whether the directory matches its installed version. The comparison
   * needs that version's manifest. After a restart, the manifest may be unavailable at first, and
   * the comparison is then postponed.
   */
  private void compareDirectoryWithInstalledVersion() {
    Hash manifestHash = scannedVersion == 0 ? null : installer.manifestHashOf(scannedVersion);
    compared = scannedVersion == 0;
    if (digest != null && manifestHash != null) {
      try {
        matchesLiveVersion =
            context
                .blobFetcher()
                .fetchManifest(name, manifestHash, "")
                .digestIgnoringTimes()
                .equals(digest);
        compared = true;
      } catch (IOException e) {
        log.debug(
            "File set {}: cannot fetch the file list of version {} from any member.",
            name,
            scannedVersion,
            e);
      }
    }
  }

  /** Returns the state to report while the directory's contents are unknown. */
  private FileSetMemberState initialState() {
    return new FileSetMemberState(
        0,
        /* matchesVersion= */ false,
        null,
        null,
        0,
        MemberRolloutProgress.NONE,
        installer.reloadProgress(),
        settingsDigest,
        FileSetLogEntry.truncate(lastScanError),
        copies.conflictCopyReport(),
        "",
        topDirectory.access());
  }

  private void updateStateReportedToPeers() {
    state = buildStateReportedToPeers();
  }

  private FileSetMemberState buildStateReportedToPeers() {
    String text =
        installer.installBlockedReason().isEmpty()
            ? lastScanError
            : installer.installBlockedReason();
    List<UnpublishablePath> withheld = tree.pathsWithheldFromPublishing();
    if (text.isEmpty() && edits.describeUnpublishedEdits().isEmpty() && !withheld.isEmpty()) {
      text = FileSetMemberState.WITHHELD_PREFIX + UnpublishablePath.describe(withheld);
    }
    return new FileSetMemberState(
        tree.installedVersion(),
        matchesLiveVersion && withheld.isEmpty(),
        digest,
        lastFullScanManifest,
        readMs,
        installer.preparationProgress(),
        installer.reloadProgress(),
        settingsDigest,
        FileSetLogEntry.truncate(text.isEmpty() ? edits.describeUnpublishedEdits() : text),
        copies.conflictCopyReport(),
        FileSetLogEntry.truncate(UnpublishablePath.describe(withheld)),
        topDirectory.access());
  }

  /**
   * Signals the file set's thread to exit. The installation of a version that is in progress is
   * completed first.
   */
  void requestStop() {
    stopRequested = true;
    installer.interruptOnceInstallFinishes(thread);
  }

  /** Signals the file set's thread to exit, and waits up to 10 seconds for it. */
  @Override
  public void close() {
    requestStop();
    try {
      thread.join(SHUTDOWN_TIMEOUT_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
