package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.log.concurrent.Backoff;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides this member's next step towards the cluster's version of a file set, and retries after a
 * failure. {@link VersionInstaller} puts the files in place, and {@link ServiceReloader} reloads
 * the service. Runs on the file set's thread, unless a method says otherwise.
 */
final class FileSetVersionInstaller {
  private static final Logger log = LoggerFactory.getLogger(FileSetVersionInstaller.class);

  private final String name;
  private final LocalFileSetDirectory tree;
  private final FileSetStateFile stateFile;
  private final SharedFileSetDependencies context;
  private final FileSetContentStore contents;
  private final LocallyProposedVersions proposals;
  private final LocallyPublishedVersionTracker ownVersions;
  private final LoadedFileSetVersionTracker reloadState;
  private final VersionInstaller installer;
  private final ServiceReloader reloader;
  private final Backoff refusalBackoff;

  private String lagReason = "";
  private long failedVersion;
  private long retryAtNanos;

  /**
   * Creates the installer.
   *
   * @param reportState publishes this member's state to the other members; called before slow
   *     operations
   */
  FileSetVersionInstaller(
      LocalFileSetDirectory tree,
      FileSetStateFile stateFile,
      SharedFileSetDependencies context,
      LocallyProposedVersions proposals,
      LocallyPublishedVersionTracker ownVersions,
      Runnable reportState) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.stateFile = stateFile;
    this.context = context;
    this.contents = context.contents();
    this.refusalBackoff = context.timings().newRefusalBackoff();
    this.proposals = proposals;
    this.ownVersions = ownVersions;
    this.reloadState = new LoadedFileSetVersionTracker(stateFile);
    this.installer =
        new VersionInstaller(
            tree, stateFile, context, proposals, ownVersions, reloadState, reportState);
    this.reloader =
        new ServiceReloader(tree, stateFile, context, installer, reloadState, reportState);
  }

  /** Returns the progress of the newest version that this member had to stage and check. */
  MemberRolloutProgress preparationProgress() {
    return installer.preparationProgress();
  }

  /** Returns the progress of the latest reload of the service that uses the file set. */
  MemberRolloutProgress reloadProgress() {
    return reloadState.progress();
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
    return reloadState.grantReloadPermission(version);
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
    installer.repairBlobStoreIfManifestMissing();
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
      installer.discardStagedVersionsExcept(number);
      ownVersions.resolvePendingProposals();
      FileSetVersion own =
          context.table().historyOf(name).find(stateFile.unconfirmedVersionWithLocalEdits());
      if (own != null && own.state() == RolloutState.PROVEN) {
        stateFile.setUnconfirmedVersionWithLocalEdits(0);
      }
      MemberRolloutProgress reloaded = reloadState.progress();
      if (reloaded.version() != number && reloaded.version() != tree.installedVersion()) {
        // Discard the result of the last service reload. It refers to a version that is neither
        // installed nor about to be installed, such as one that was rolled back.
        reloadState.resetReloadProgress();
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
   * Verifies the blob store's copy of the installed version, which a rollback needs. Damaged parts
   * are rebuilt from the live directory.
   */
  void verifyAndRepairBlobs() {
    installer.verifyAndRepairBlobs();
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
        ? !preparationProgress()
            .hasVersionAndState(targetVersion.number(), MemberRolloutProgress.StepState.READY)
        : targetVersion.number() != tree.installedVersion()
            || reloadState.isReloadDue(targetVersion);
  }

  private void advanceTowardTargetVersion(FileSetVersion targetVersion)
      throws IOException, FileSetRefusedException {
    if (targetVersion.number() != tree.installedVersion()) {
      installer.prepareVersionForInstall(targetVersion);
      if (targetVersion.state() == RolloutState.STAGED) {
        return;
      }
      installer.installOrReportFailure(targetVersion);
    }
    if (reloadState.isReloadDue(targetVersion)) {
      reloader.reloadServiceAndRecordOutcome(targetVersion);
    }
  }

  /**
   * Interrupts the given thread, but waits for a running version switch to finish first. Any thread
   * may call this method.
   */
  void interruptOnceInstallFinishes(Thread thread) {
    installer.interruptOnceInstallFinishes(thread);
  }

  /**
   * Returns the manifest hash of a version that is or was installed on this member, or null if it
   * is unknown.
   */
  @Nullable Hash manifestHashOf(long version) {
    return installer.manifestHashOf(version);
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
        installer.discardStagedVersionsExcept(0);
        installer.prepareVersionForInstall(each);
        proposals.markLocalEditProposalsWithdrawn();
        installer.switchTo(each, OverwriteCause.LAST_KNOWN);
        reloader.reloadServiceAndRecordOutcome(each);
        return each;
      }
    }
    throw new IOException(
        "this member has no complete version of file set " + name + " to restore");
  }
}
