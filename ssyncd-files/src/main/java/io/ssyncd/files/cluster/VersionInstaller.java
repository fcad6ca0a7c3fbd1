package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import java.io.IOException;
import java.io.InterruptedIOException;
import org.jspecify.annotations.Nullable;

/**
 * Installs a file set version on this member: {@link FileSetVersionStager} fetches and checks the
 * files, and {@link FileSetVersionActivator} moves them into the live directory. This class also
 * keeps a copy of the replaced version for a rollback. Runs on the file set's thread, unless a
 * method says otherwise.
 */
final class VersionInstaller {
  /**
   * This member refuses a version after this many consecutive failures to move its files into the
   * live directory. A single failure may only mean that a user is editing the files.
   */
  private static final int MAX_SWITCH_FAILURES = 3;

  private final String name;
  private final LocalFileSetDirectory tree;
  private final SharedFileSetDependencies context;
  private final LocallyProposedVersions proposals;
  private final LoadedFileSetVersionTracker reloadState;
  private final BlobStoreRepairTask rollbackCopy;
  private final FileSetVersionStager preparation;
  private final FileSetVersionActivator versionSwitch;

  private int switchFailures;

  /**
   * Creates an installer with no version staged.
   *
   * @param publishState sends this member's file set state to the other members; called before an
   *     operation that may take long
   */
  VersionInstaller(
      LocalFileSetDirectory tree,
      FileSetStateFile stateFile,
      SharedFileSetDependencies context,
      LocallyProposedVersions proposals,
      LocallyPublishedVersionTracker ownVersions,
      LoadedFileSetVersionTracker reloadState,
      Runnable publishState) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.context = context;
    this.proposals = proposals;
    this.reloadState = reloadState;
    this.rollbackCopy =
        new BlobStoreRepairTask(tree, context.contents(), context.timings().refusedRetryDelay());
    this.preparation =
        new FileSetVersionStager(tree, context, proposals, publishState, reloadState::setProgress);
    this.versionSwitch =
        new FileSetVersionActivator(tree, stateFile, context, proposals, ownVersions);
  }

  /** Returns the progress of the newest version that this member had to stage and check. */
  MemberRolloutProgress preparationProgress() {
    return preparation.progress();
  }

  /** Fetches, stages and checks a version without changing the live files. */
  void prepareVersionForInstall(FileSetVersion version)
      throws IOException, FileSetRefusedException {
    preparation.prepareVersionForInstall(
        version,
        next ->
            rollbackCopy.verifyAndRepair(
                installedManifestHash(), hash -> !next.contentHashes().contains(hash)));
  }

  /** Discards the staged version unless it has the given number. 0 discards any version. */
  void discardStagedVersionsExcept(long version) throws IOException {
    preparation.discardStagedVersionsExcept(version);
  }

  /**
   * Installs a version that this member has staged and checked. Repeated failures are reported to
   * the leader as a failed reload, so that the leader rolls the version back on all members.
   */
  void installOrReportFailure(FileSetVersion next) throws IOException {
    try {
      boolean replaces =
          proposals.wasProposedFromImportedFiles(context.table().historyOf(name), next);
      switchTo(next, replaces ? OverwriteCause.REPLACED : OverwriteCause.CONFLICT);
      switchFailures = 0;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      // Stage the version again at the next attempt, because the failed switch may have damaged the
      // staged files.
      preparation.invalidateStagedVersion();
      if (++switchFailures >= MAX_SWITCH_FAILURES) {
        String why =
            "the new files cannot be moved into place: "
                + SharedFileSetDependencies.errorMessage(e);
        reloadState.setProgress(MemberRolloutProgress.ofRefusedStep(next.number(), why));
        switchFailures = 0;
      }
      throw e;
    }
  }

  /**
   * Installs a version that is already staged and checked.
   *
   * @param cause the reason for the installation; it is recorded with each backup of an overwritten
   *     local edit
   */
  void switchTo(FileSetVersion next, OverwriteCause cause) throws IOException {
    versionSwitch.switchTo(next, cause);
    preparation.invalidateStagedVersion();
    reloadState.resetReloadProgress();
  }

  /**
   * Rebuilds the stored copy of the installed version, which a rollback needs, if that version's
   * manifest is missing from the blob store. Testing for the manifest is cheap.
   */
  void repairBlobStoreIfManifestMissing() {
    rollbackCopy.repairIfManifestMissing(installedManifestHash());
  }

  /**
   * Verifies the blob store's copy of the installed version, which a rollback needs. Damaged parts
   * are rebuilt from the live directory.
   */
  void verifyAndRepairBlobs() {
    rollbackCopy.verifyAndRepair(installedManifestHash(), hash -> true);
  }

  /**
   * Waits until no version is being installed, and then interrupts the given thread. Any thread may
   * call this method.
   */
  void interruptOnceInstallFinishes(Thread thread) {
    versionSwitch.interruptOnceInstallFinishes(thread);
  }

  /**
   * Returns the manifest hash of a version that is or was installed on this member, or null if it
   * is unknown.
   */
  @Nullable Hash manifestHashOf(long version) {
    return versionSwitch.manifestHashOf(version);
  }

  private @Nullable Hash installedManifestHash() {
    long live = tree.installedVersion();
    return live == 0 ? null : manifestHashOf(live);
  }
}
