package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import io.ssyncd.log.concurrent.Backoff;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings this member to the cluster's version of a file set: fetches, stages and checks the files,
 * moves them into the live directory, and reloads the service. It retries after a failure, and
 * keeps a copy of the installed version for a rollback. Runs on the file set's thread, unless a
 * method says otherwise.
 *
 * <p>A reload also loads the member's unpublished edits, so they are checked first. While a file is
 * open for writing, or the check fails on files that still change, the reload waits for up to 30 s.
 * After that, or if the check fails on settled files, the edits are moved aside. They are also
 * moved aside if the service fails to reload the previous version after a rollback.
 */
final class FileSetVersionInstaller {
  private static final Logger log = LoggerFactory.getLogger(FileSetVersionInstaller.class);

  /**
   * After this many consecutive write failures, this member rejects the version, so that the other
   * members stop waiting.
   */
  private static final int MAX_WRITE_FAILURES = 3;

  /**
   * This member refuses a version after this many consecutive failures to move its files into the
   * live directory. A single failure may only mean that a user is editing the files.
   */
  private static final int MAX_SWITCH_FAILURES = 3;

  private final String name;
  private final LocalFileSetDirectory tree;
  private final FileSetStateFile stateFile;
  private final SharedFileSetDependencies context;
  private final FileSetContentStore contents;
  private final LocallyProposedVersions proposals;
  private final LocallyPublishedVersionTracker ownVersions;
  private final TopDirectoryGuard topDirectory;
  private final Backoff refusalBackoff;

  private String lagReason = "";
  private long failedVersion;
  private long retryAtNanos;
  private final Runnable reportState;

  /**
   * Held while a version is being installed. {@link #interruptOnceInstallFinishes} waits for this
   * lock, so that it never aborts an installation halfway.
   */
  private final Object switchLock = new Object();

  private MemberRolloutProgress preparationProgress = MemberRolloutProgress.NONE;
  private int writeFailures;
  private long reportedNanos;

  /** The last version that this member staged and checked successfully. */
  private long acceptedVersion;

  private int switchFailures;

  /** The version whose reload is blocked by local edits, or 0 if there is none. */
  private long blockedVersion;

  private long blockedSinceNanos;

  /** Reported to the leader, which rolls the version back if this reports a failure. */
  private MemberRolloutProgress reloadProgress;

  /**
   * During a rollout, the leader lets the members reload their services one at a time. This is the
   * number of the version for which this member last received that permission.
   */
  private volatile long permittedVersion;

  private long repairRetryAtNanos = System.nanoTime();

  /**
   * The number of the installed version if this member imported it, otherwise 0. A version is
   * imported if it was published from another directory ({@code files write --from}) or by
   * restoring an older version.
   */
  private long importedVersion;

  /**
   * @param reportState publishes this member's state to the other members; called before slow
   *     operations
   */
  FileSetVersionInstaller(
      LocalFileSetDirectory tree,
      FileSetStateFile stateFile,
      SharedFileSetDependencies context,
      LocallyProposedVersions proposals,
      LocallyPublishedVersionTracker ownVersions,
      TopDirectoryGuard topDirectory,
      Runnable reportState) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.stateFile = stateFile;
    this.context = context;
    this.contents = context.contents();
    this.refusalBackoff = context.timings().newRefusalBackoff();
    this.proposals = proposals;
    this.ownVersions = ownVersions;
    this.topDirectory = topDirectory;
    this.reportState = reportState;
    this.reloadProgress = MemberRolloutProgress.ofCompletedStep(stateFile.lastReloadedVersion());
  }

  /** Returns the progress of the newest version that this member had to stage and check. */
  MemberRolloutProgress preparationProgress() {
    return preparationProgress;
  }

  MemberRolloutProgress reloadProgress() {
    return reloadProgress;
  }

  /**
   * Returns why this member cannot install the cluster's current version of the file set, or an
   * empty string if nothing prevents it.
   */
  String installBlockedReason() {
    return lagReason;
  }

  /**
   * Allows this member to reload its service for a version that is being rolled out. Members reload
   * one at a time. Any thread may call this method.
   *
   * @return false if the permission had already been granted
   */
  boolean allowServiceReload(long version) {
    boolean changed = permittedVersion != version;
    permittedVersion = version;
    return changed;
  }

  /**
   * Returns the version that this member should work on next. A new version that the members are
   * still staging and checking comes first. Otherwise it is the cluster's current version, or null
   * if there is none.
   */
  private @Nullable FileSetVersion targetVersion() {
    FileSetVersionHistory now = context.table().historyOf(name);
    FileSetVersion open = now.versionBeingRolledOut();
    return open != null && open.state() == RolloutState.STAGED && !now.isRestored(open)
        ? open
        : now.current();
  }

  /**
   * Performs the next pending installation step, if any. After a failure, does nothing until the
   * retry delay has passed.
   */
  void runNextInstallStep() {
    repairBlobStoreIfManifestMissing();
    FileSetVersion wanted = targetVersion();
    long number = wanted == null ? 0 : wanted.number();
    if (number != 0 && failedVersion == number && System.nanoTime() - retryAtNanos < 0) {
      return;
    }
    if (failedVersion != number) {
      refusalBackoff.reset();
    }
    try {
      if (wanted != null && hasPendingWorkForVersion(wanted)) {
        context.awaitReadBarrier();
        if (!wanted.equals(targetVersion())) {
          return;
        }
        advanceTowardTargetVersion(wanted);
      }
      discardStagedVersionsExcept(number);
      ownVersions.resolvePendingProposals();
      FileSetVersion own =
          context.table().historyOf(name).find(stateFile.unconfirmedVersionWithLocalEdits());
      if (own != null && own.state() == RolloutState.PROVEN) {
        stateFile.setUnconfirmedVersionWithLocalEdits(0);
      }
      MemberRolloutProgress reloaded = reloadProgress;
      if (reloaded.version() != number && reloaded.version() != tree.installedVersion()) {
        // Discard the result of the last service reload. It refers to a version that is neither
        // installed nor about to be installed, such as one that was rolled back.
        resetReloadProgress();
      }
      failedVersion = 0;
      lagReason = wanted == null ? explainWhyRollbackIsImpossible() : "";
    } catch (FileSetRefusedException e) {
      context.counters().countRefusal(e.reason());
      boolean commandFailed =
          e.reason() == RefusalReason.CHECK || e.reason() == RefusalReason.RELOAD;
      recordInstallFailureAndDelayRetry(
          number,
          commandFailed ? context.timings().refusedRetryDelay() : refusalBackoff.nextDelay(),
          e);
    } catch (IOException e) {
      recordInstallFailureAndDelayRetry(number, context.timings().retryDelay(), e);
    }
  }

  /**
   * Returns an error message if the installed version failed to reload and there is no earlier
   * version to roll back to. Otherwise returns an empty string.
   */
  private String explainWhyRollbackIsImpossible() {
    FileSetVersion live = context.table().historyOf(name).find(tree.installedVersion());
    return live == null || live.state() != RolloutState.BACK
        ? ""
        : "version "
            + live.number()
            + " failed to reload, but there is no earlier version to roll back to. The new files"
            + " stay in place. The previous files are in "
            + tree.fileSetConfig().path().resolve(".ssyncd/aside");
  }

  private void recordInstallFailureAndDelayRetry(
      long version, Duration retryDelay, Exception failure) {
    failedVersion = version;
    retryAtNanos = System.nanoTime() + retryDelay.toNanos();
    String text =
        "version "
            + version
            + " cannot be applied: "
            + SharedFileSetDependencies.errorMessage(failure);
    if (!text.equals(lagReason)) {
      log.warn("File set {}: {}", name, text);
    }
    lagReason = text;
  }

  private boolean hasPendingWorkForVersion(FileSetVersion targetVersion) {
    return targetVersion.state() == RolloutState.STAGED
        ? !preparationProgress.isReady(targetVersion.number())
        : targetVersion.number() != tree.installedVersion() || isReloadDue(targetVersion);
  }

  private void advanceTowardTargetVersion(FileSetVersion targetVersion)
      throws IOException, FileSetRefusedException {
    if (targetVersion.number() != tree.installedVersion()) {
      prepareVersionForInstall(targetVersion);
      if (targetVersion.state() == RolloutState.STAGED) {
        return;
      }
      installOrReportFailure(targetVersion);
    }
    if (isReloadDue(targetVersion)) {
      reloadServiceAndRecordOutcome(targetVersion);
    }
  }

  /**
   * Installs the newest successfully rolled-out version whose contents are completely stored on
   * this host. Needs no quorum.
   *
   * @throws IOException if there is no such version, or if the installation fails
   */
  FileSetVersion restoreLastGoodVersionFromLocalStore()
      throws IOException, FileSetRefusedException {
    verifyAndRepairBlobs();
    List<FileSetVersion> all = new ArrayList<>(context.table().historyOf(name).all());
    Collections.reverse(all);
    for (FileSetVersion each : all) {
      if (each.state() == RolloutState.PROVEN
          && contents.hasManifestAndAllItsBlobs(each.manifest())) {
        discardStagedVersionsExcept(0);
        prepareVersionForInstall(each);
        proposals.markLocalEditProposalsWithdrawn();
        switchTo(each, OverwriteCause.LAST_KNOWN);
        reloadServiceAndRecordOutcome(each);
        return each;
      }
    }
    throw new IOException(
        "this member has no complete version of file set " + name + " to restore");
  }

  // ---- Fetching, staging and checking ----

  /**
   * Downloads a version, writes it to a staging directory and runs the check command, unless this
   * was already done.
   */
  private void prepareVersionForInstall(FileSetVersion version)
      throws IOException, FileSetRefusedException {
    long number = version.number();
    if (preparationProgress.isReady(number)) {
      return;
    }
    discardStagedVersionsExcept(number);
    reportProgress(number, 0);
    try {
      if (version.state() == RolloutState.STAGED
          && proposals.wasCreatedByWithdrawnProposal(context.table().historyOf(name), version)) {
        throw new FileSetRefusedException(
            FileSetRefusedException.RefusalReason.CONFLICT,
            "ssyncdctl files restore --last-known cancelled this version before it was"
                + " installed");
      }
      stage(
          version,
          contents.runWithGarbageCollectionSuspended(() -> fetchManifestAndBlobs(version)));
      acceptedVersion = number;
      preparationProgress = MemberRolloutProgress.ofCompletedStep(number);
    } catch (FileSetRefusedException e) {
      preparationProgress =
          MemberRolloutProgress.ofRefusedStep(number, SharedFileSetDependencies.errorMessage(e));
      throw e;
    } catch (IOException e) {
      // After an I/O error, report the version as still in progress rather than refused. The caller
      // retries, because a member that has the file contents may become reachable before the
      // rollout times out.
      preparationProgress =
          MemberRolloutProgress.ofRunningStep(
              number,
              preparationProgress.completedWorkUnits(),
              SharedFileSetDependencies.errorMessage(e));
      throw e;
    }
  }

  private Manifest fetchManifestAndBlobs(FileSetVersion version)
      throws IOException, FileSetRefusedException {
    FileSetContentStore.LoadedManifest named = context.blobFetcher().fetchManifest(name, version);
    // A rollback needs the installed files that this version replaces.
    verifyAndRepairBlobs(content -> !named.contentHashes().contains(content));
    int total = named.manifest().entries().size() + 1;
    context
        .blobFetcher()
        .fetchBlobs(
            name,
            version,
            named.contentHashes(),
            left -> reportProgress(version.number(), total - left));
    return named.manifest();
  }

  private void reportProgress(long version, int completedWorkUnits) {
    // Keep the error text of an earlier failed attempt to prepare this version, so that the leader
    // can report it if the preparation times out.
    preparationProgress =
        MemberRolloutProgress.ofRunningStep(
            version,
            completedWorkUnits,
            preparationProgress.version() == version ? preparationProgress.reason() : "");
    // Report progress at most once per polling interval of the leader, because each report reads
    // the disk.
    if (completedWorkUnits == 0
        || System.nanoTime() - reportedNanos > context.timings().rolloutPollInterval().toNanos()) {
      reportedNanos = System.nanoTime();
      reportState.run();
    }
  }

  private void stage(FileSetVersion next, Manifest manifest)
      throws IOException, FileSetRefusedException {
    long version = next.number();
    try {
      if (next.state() == RolloutState.STAGED) {
        tree.checkProposedVersionWithService(manifest);
      }
      int fetched = manifest.entries().size() + 1;
      tree.stageAndCheckVersion(
          version, manifest, written -> reportProgress(version, fetched + written));
      writeFailures = 0;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      if (++writeFailures >= MAX_WRITE_FAILURES) {
        writeFailures = 0;
        String why =
            "the new files cannot be written: " + SharedFileSetDependencies.errorMessage(e);
        if (acceptedVersion == version) {
          reloadProgress = MemberRolloutProgress.ofRefusedStep(version, why);
        }
        throw new FileSetRefusedException(FileSetRefusedException.RefusalReason.BOUND, why);
      }
      throw e;
    }
  }

  private void discardStagedVersionsExcept(long versionToKeep) throws IOException {
    long last = preparationProgress.version();
    if (last != 0 && last != versionToKeep) {
      if (last != tree.installedVersion()) {
        tree.discardStagedVersion(last);
      }
      preparationProgress = MemberRolloutProgress.NONE;
    }
  }

  // ---- Switching the live directory ----

  /**
   * Installs a version that this member has staged and checked. Repeated failures are reported to
   * the leader as a failed reload, so that the leader rolls the version back on all members.
   */
  private void installOrReportFailure(FileSetVersion next) throws IOException {
    try {
      topDirectory.restrictBeforeInstalling(next);
      boolean replaces =
          proposals.wasProposedFrom(
              context.table().historyOf(name), next, ProposedFilesOrigin.IMPORTED);
      switchTo(next, replaces ? OverwriteCause.REPLACED : OverwriteCause.CONFLICT);
      switchFailures = 0;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      // Stage the version again at the next attempt, because the failed switch may have damaged the
      // staged files.
      preparationProgress = MemberRolloutProgress.NONE;
      if (++switchFailures >= MAX_SWITCH_FAILURES) {
        String why =
            "the new files cannot be moved into place: "
                + SharedFileSetDependencies.errorMessage(e);
        reloadProgress = MemberRolloutProgress.ofRefusedStep(next.number(), why);
        switchFailures = 0;
      }
      throw e;
    }
  }

  /**
   * Switches the live directory to a version that is already staged and checked, and decides
   * whether the previous version's files must be saved as conflict copies. A concurrent call of
   * {@link #interruptOnceInstallFinishes} blocks until the switch has finished.
   *
   * @param cause the reason for the installation; it is recorded with each backup of an overwritten
   *     local edit
   */
  private void switchTo(FileSetVersion next, OverwriteCause cause) throws IOException {
    synchronized (switchLock) {
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("the daemon is stopping");
      }
      switchVersionUnderLock(next, cause);
    }
    preparationProgress = MemberRolloutProgress.NONE;
    resetReloadProgress();
  }

  /**
   * Verifies the blob store's copy of the installed version, which a rollback needs. Damaged parts
   * are rebuilt from the live directory.
   */
  void verifyAndRepairBlobs() {
    verifyAndRepairBlobs(hash -> true);
  }

  private @Nullable Hash installedManifestHash() {
    long live = tree.installedVersion();
    return live == 0 ? null : manifestHashOf(live);
  }

  /**
   * Returns the manifest hash of a version that is or was installed on this member, or null if it
   * is unknown.
   */
  @Nullable Hash manifestHashOf(long version) {
    FileSetVersion known = context.table().historyOf(name).find(version);
    return known == null ? stateFile.manifestHashOf(version) : known.manifest();
  }

  // ---- Reloading the service ----

  /** Reloads the service and records the outcome. The version must already be live. */
  private void reloadServiceAndRecordOutcome(FileSetVersion current)
      throws IOException, FileSetRefusedException {
    long number = current.number();
    boolean retry = reloadProgress.isRefused(number);
    reloadProgress = MemberRolloutProgress.ofRunningStep(number, 0, "");
    reportState.run();
    // Save 0 (unknown) as the service's loaded version before reloading. If the reload fails or is
    // interrupted, the state file then does not name a version that the service may no longer have.
    stateFile.saveLastReloadedVersion(0);
    try {
      reloadService(current, retry);
    } catch (FileSetRefusedException e) {
      reloadProgress =
          MemberRolloutProgress.ofRefusedStep(number, SharedFileSetDependencies.errorMessage(e));
      throw e;
    }
    stateFile.saveLastReloadedVersion(number);
    reloadProgress = MemberRolloutProgress.ofCompletedStep(number);
  }

  /**
   * Reloads the service that reads the file set. If local edits prevent the reload, moves them to
   * conflict copies and reloads again. The edits are moved in two cases:
   *
   * <ul>
   *   <li>The edited files fail the check command.
   *   <li>The reload command fails on the first attempt, although the version has worked before.
   * </ul>
   *
   * @param earlierAttemptFailed whether this call is a retry. On a retry, a failed reload command
   *     leaves the edits in place, because an operator may have made them to fix the earlier
   *     failure
   */
  private void reloadService(FileSetVersion current, boolean earlierAttemptFailed)
      throws IOException, FileSetRefusedException {
    try {
      tree.runReloadCommand();
    } catch (ReloadBlockedByLocalEditsException e) {
      if (blockedVersion != current.number()) {
        blockedVersion = current.number();
        blockedSinceNanos = System.nanoTime();
      }
      // Locally edited files block the reload and must become conflict copies. Wait first, because
      // a program may still be writing them. Wait at most a quarter of the reload timeout, because
      // the leader rolls the version back when the full timeout expires.
      long timeoutNanos = context.timings().reloadTimeout().toNanos() / 4;
      if ((e.isFileStillBeingWritten() || !tree.haveFilesStoppedChanging())
          && System.nanoTime() - blockedSinceNanos < timeoutNanos) {
        throw e;
      }
      retryReloadWithoutLocalEdits(current, OverwriteCause.CHECK_FAILED, e);
    } catch (FileSetRefusedException e) {
      if (earlierAttemptFailed
          || current.state() != RolloutState.PROVEN
          || Thread.currentThread().isInterrupted()
          || contents
              .loadManifest(current.manifest())
              .digestIgnoringTimes()
              .equals(liveDirectoryDigestOrNull())) {
        throw e;
      }
      retryReloadWithoutLocalEdits(current, OverwriteCause.RELOAD_FAILED, e);
    }
    blockedVersion = 0;
  }

  private @Nullable Hash liveDirectoryDigestOrNull() throws IOException {
    try {
      return ManifestCodec.digestIgnoringTimes(tree.readManifestOfLiveDirectory());
    } catch (FileSetRefusedException e) {
      // The directory has no digest, because it contains a file that is not allowed in a version.
      return null;
    }
  }

  private void retryReloadWithoutLocalEdits(
      FileSetVersion current, OverwriteCause cause, Exception failure)
      throws IOException, FileSetRefusedException {
    log.warn(
        "File set {}: the service failed to reload version {} together with the local edits, so the"
            + " edits are moved to conflict copies: {}",
        name,
        current.number(),
        SharedFileSetDependencies.errorMessage(failure));
    prepareVersionForInstall(current);
    switchTo(current, cause);
    tree.runReloadCommand();
  }

  /**
   * Resets the reload progress that this member reports to the leader. The progress then names the
   * last version that the service reloaded successfully, as recorded on disk.
   */
  private void resetReloadProgress() {
    reloadProgress = MemberRolloutProgress.ofCompletedStep(stateFile.lastReloadedVersion());
  }

  /**
   * Returns whether the service must load the version now. During a rollout, a member waits for the
   * leader's permission, so that members reload one at a time. A version whose rollout has already
   * succeeded is reloaded at once.
   */
  private boolean isReloadDue(FileSetVersion current) {
    return stateFile.lastReloadedVersion() != current.number()
        && (current.state() == RolloutState.PROVEN || permittedVersion == current.number());
  }

  // ---- Repairing the copy that a rollback needs ----

  /**
   * Rebuilds the blob store's copy of the installed version if that version's manifest is missing.
   * Publishing needs the manifest. The call is cheap if the manifest exists.
   */
  private void repairBlobStoreIfManifestMissing() {
    Hash installedManifestHash = installedManifestHash();
    if (installedManifestHash != null
        && System.nanoTime() - repairRetryAtNanos >= 0
        && !contents.blobs().has(installedManifestHash)) {
      verifyAndRepairBlobs(hash -> false);
    }
  }

  /**
   * Checks that the blob store has the manifest and all file contents of the installed version, and
   * rebuilds missing ones.
   *
   * @param needsVerification selects the stored contents that are also checked for corruption, such
   *     as those of files that the next version will replace
   */
  private void verifyAndRepairBlobs(Predicate<Hash> needsVerification) {
    Hash installedManifestHash = installedManifestHash();
    if (installedManifestHash == null) {
      return;
    }

    try {
      contents.blobs().markUnverified(List.of(installedManifestHash));
      if (contents.blobs().has(installedManifestHash)) {
        contents
            .blobs()
            .markUnverified(
                contents.loadManifest(installedManifestHash).contentHashes().stream()
                    .filter(needsVerification)
                    .toList());
      }
      if (!contents.hasManifestAndAllItsBlobs(installedManifestHash)) {
        log.debug(
            "File set {}: rebuilding the rollback copy of the installed version from the files in"
                + " the directory.",
            name);
        Hash unused =
            contents.storeAndPinManifest(name, "held", tree::copyInstalledVersionToBlobStore);
      }
    } catch (IOException | FileSetRefusedException e) {
      repairRetryAtNanos = System.nanoTime() + context.timings().refusedRetryDelay().toNanos();
      log.warn(
          "File set {}: cannot store a copy of the installed version, so a rollback may fail: {}",
          name,
          SharedFileSetDependencies.errorMessage(e));
    }
  }

  /**
   * Waits until no version is being installed, and then interrupts the given thread. Any thread may
   * call this method.
   */
  void interruptOnceInstallFinishes(Thread thread) {
    synchronized (switchLock) {
      thread.interrupt();
    }
  }

  private void switchVersionUnderLock(FileSetVersion next, OverwriteCause cause)
      throws IOException {
    if (tree.installedVersion() == 0) {
      // No version is installed, so the service may have started with an empty directory. Resetting
      // the last reloaded version to 0 forces a service reload.
      stateFile.saveLastReloadedVersion(0);
    }
    long base = tree.resumeInterruptedInstall();
    FileSetVersionHistory versions = context.table().historyOf(name);
    FileSetVersion own = ownVersions.findApprovedLocalVersionBasedOn(versions, base);
    // Normally, only edited files are backed up as conflict copies. Back up unedited files too if
    // it is unclear which version the directory is based on. That happens in two cases:
    // - This member published a version, but has none installed (the disk may be new).
    // - This member proposed a version that the cluster may have pruned from its history.
    boolean inDoubt =
        base == 0 ? own != null : ownVersions.isLocalProposalPossiblyPruned(versions, base);
    if (base == 0) {
      own = null;
    }
    if (own != null && own.number() < next.number()) {
      // This member published a version from its live directory, but has not yet marked that
      // version as installed. Do so now, so that later local edits are compared with the version on
      // which they are based.
      Manifest proposed = context.blobFetcher().fetchManifest(name, own.manifest(), "").manifest();
      stateFile.saveManifestHashBeforeInstall(base, own.number(), own.manifest());
      tree.markPublishedVersionAsInstalled(own.number(), proposed);
      base = own.number();
    }
    boolean madeFromLiveDirectory =
        proposals.wasProposedFrom(versions, next, ProposedFilesOrigin.LIVE_DIRECTORY)
            || (own != null && own.number() == next.number());
    Manifest manifest = contents.loadManifest(next.manifest()).manifest();
    boolean preserveBase =
        hasLocalEditsNotYetRolledOut(versions, base)
            || wouldRollbackLoseLocalEdit(versions.find(base), manifest);
    boolean duplicate =
        next.state() != RolloutState.PROVEN
            && !madeFromLiveDirectory
            && mayNextVersionContainLocalEdit(
                base, manifest, DuplicateLocalEdits::localFilesContainAnyIncomingChange);
    if (duplicate && !preserveBase) {
      // A user has already made one of the new version's changes locally, so a rollback would undo
      // that user's edit too. Flag the version, so that a rollback saves the edit as a conflict
      // copy. Store the flag before changing any file, in case the installation crashes.
      stateFile.setUnconfirmedVersionWithLocalEdits(next.number());
    }
    stateFile.saveManifestHashBeforeInstall(base, next.number(), next.manifest());
    boolean savedConflictCopies = false;
    if (cause.keepsNonConflictingLocalEdits() && madeFromLiveDirectory) {
      tree.markPublishedVersionAsInstalled(next.number(), manifest);
    } else {
      OverwriteCause actual =
          preserveBase && cause.keepsNonConflictingLocalEdits()
              ? OverwriteCause.ROLLED_BACK
              : cause;
      savedConflictCopies =
          tree.installVersion(next.number(), manifest, actual, preserveBase || inDoubt);
      Hash prunedManifestHash =
          preserveBase && versions.find(base) == null ? stateFile.manifestHashOf(base) : null;
      if (prunedManifestHash != null && contents.blobs().has(prunedManifestHash)) {
        tree.saveRolledBackChangesAsConflictCopies(
            base, contents.loadManifest(prunedManifestHash).manifest(), manifest);
      }
    }
    if (next.number() != base) {
      importedVersion =
          proposals.wasProposedFrom(versions, next, ProposedFilesOrigin.IMPORTED)
              ? next.number()
              : 0;
    }
    stateFile.setUnconfirmedVersionWithLocalEdits(
        duplicate || isUnconfirmedVersionWithLocalEdits(next) ? next.number() : 0);
    proposals.clear();
    contents.pinManifest(name, "held", next.manifest());
    contents.unpinManifest(name, "read");
    log.info(
        "File set {}: version {}, published by {}, is live.", name, next.number(), next.author());
    if (savedConflictCopies) {
      log.warn(
          "File set {}: version {} overwrote local edits. They are saved as conflict copies in"
              + " .ssyncd/aside.",
          name,
          next.number());
      context.counters().add("aside", 1);
    }
  }

  /**
   * Returns whether the directory contains local edits that are part of a published version whose
   * rollout has not succeeded. The edited files must then be saved as conflict copies before
   * another version is installed.
   */
  private boolean hasLocalEditsNotYetRolledOut(
      FileSetVersionHistory versions, long installedVersion) {
    FileSetVersion installed = versions.find(installedVersion);
    if (installed == null
        ? installedVersion != 0 && stateFile.unconfirmedVersionWithLocalEdits() == installedVersion
        : isUnconfirmedVersionWithLocalEdits(installed)) {
      return true;
    }
    // Also check the newer versions that were rolled back. If the installation of one was
    // interrupted, some of its files may still be in the directory. Those files need conflict
    // copies if the version contained this member's edits.
    return tree.installedVersion() != installedVersion
        && versions.all().stream()
            .anyMatch(
                each ->
                    each.number() > installedVersion
                        && each.state() == RolloutState.BACK
                        && isUnconfirmedVersionWithLocalEdits(each));
  }

  private boolean isUnconfirmedVersionWithLocalEdits(FileSetVersion version) {
    return version.state() != RolloutState.PROVEN
        && (stateFile.unconfirmedVersionWithLocalEdits() == version.number()
            || (version.author().equals(context.self()) && version.number() != importedVersion));
  }

  private boolean wouldRollbackLoseLocalEdit(
      @Nullable FileSetVersion installed, Manifest incomingManifest) throws IOException {
    return installed != null
        && installed.state() == RolloutState.BACK
        && mayNextVersionContainLocalEdit(
            installed.number(),
            incomingManifest,
            DuplicateLocalEdits::wouldReplaceLocallyTouchedFile);
  }

  /**
   * Returns whether a local edit equals one of the changes from {@code baseVersion} to {@code
   * next}. Also returns true if the comparison fails, because a false positive only causes an
   * unnecessary conflict copy.
   *
   * @param detector compares the live directory with the two versions
   */
  private boolean mayNextVersionContainLocalEdit(
      long baseVersion, Manifest next, DuplicateLocalEdits.DuplicateEditDetector detector)
      throws IOException {
    Hash baseManifestHash = baseVersion == 0 ? null : manifestHashOf(baseVersion);
    if (baseManifestHash == null) {
      return baseVersion != 0;
    }
    try {
      return detector.hasDuplicateEdit(
          context.blobFetcher().fetchManifest(name, baseManifestHash, "").manifest(),
          tree.readManifestOfLiveDirectory(),
          next);
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException | FileSetRefusedException e) {
      log.debug("File set {}: cannot compare the directory with version {}.", name, baseVersion, e);
      return true;
    }
  }
}
