package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the reload command, so that the service loads the installed version of a file set. If local
 * edits make the reload fail, they may be moved to backup files (conflict copies). Runs on the file
 * set's thread.
 */
final class ServiceReloader {
  private static final Logger log = LoggerFactory.getLogger(ServiceReloader.class);

  private final String name;
  private final LocalFileSetDirectory tree;
  private final FileSetStateFile stateFile;
  private final SharedFileSetDependencies context;
  private final FileSetContentStore contents;
  private final VersionInstaller installer;
  private final LoadedFileSetVersionTracker reloadState;
  private final Runnable publishState;

  /** The version whose reload is blocked by local edits, or 0 if there is none. */
  private long blockedVersion;

  private long blockedSinceNanos;

  /**
   * Creates a reloader.
   *
   * @param publishState sends this member's file set state to the other members; called before each
   *     reload, because a reload may take long
   */
  ServiceReloader(
      LocalFileSetDirectory tree,
      FileSetStateFile stateFile,
      SharedFileSetDependencies context,
      VersionInstaller installer,
      LoadedFileSetVersionTracker reloadState,
      Runnable publishState) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.stateFile = stateFile;
    this.context = context;
    this.contents = context.contents();
    this.installer = installer;
    this.reloadState = reloadState;
    this.publishState = publishState;
  }

  /** Reloads the service and records the outcome. The version must already be live. */
  void reloadServiceAndRecordOutcome(FileSetVersion current)
      throws IOException, FileSetRefusedException {
    long number = current.number();
    boolean retry =
        reloadState.progress().hasVersionAndState(number, MemberRolloutProgress.StepState.REFUSED);
    reloadState.setProgress(MemberRolloutProgress.ofRunningStep(number, 0, ""));
    publishState.run();
    // Save 0 (unknown) as the service's loaded version before reloading. If the reload fails or is
    // interrupted, the state file then does not name a version that the service may no longer have.
    stateFile.saveLastReloadedVersion(0);
    try {
      reloadService(current, retry);
    } catch (FileSetRefusedException e) {
      reloadState.setProgress(
          MemberRolloutProgress.ofRefusedStep(number, SharedFileSetDependencies.errorMessage(e)));
      throw e;
    }
    stateFile.saveLastReloadedVersion(number);
    reloadState.setProgress(MemberRolloutProgress.ofCompletedStep(number));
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
    installer.prepareVersionForInstall(current);
    installer.switchTo(current, cause);
    tree.runReloadCommand();
  }
}
