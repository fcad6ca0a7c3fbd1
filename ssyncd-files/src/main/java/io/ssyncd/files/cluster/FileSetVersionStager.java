package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Fetches, stages and checks one version of a file set at a time on this member. Runs on the file
 * set's thread.
 */
final class FileSetVersionStager {
  /**
   * After this many consecutive write failures, this member rejects the version, so that the other
   * members stop waiting.
   */
  private static final int MAX_WRITE_FAILURES = 3;

  private final String name;
  private final LocalFileSetDirectory tree;
  private final SharedFileSetDependencies context;
  private final LocallyProposedVersions proposals;
  private final Runnable reportState;
  private final Consumer<MemberRolloutProgress> onAcceptedVersionFailed;

  private MemberRolloutProgress progress = MemberRolloutProgress.NONE;
  private int writeFailures;
  private long reportedNanos;

  /** The last version that this member staged and checked successfully. */
  private long acceptedVersion;

  /**
   * Creates a stager with no version staged.
   *
   * @param reportState sends this member's file set state to the other members
   * @param onAcceptedVersionFailed called if staging fails for a version that this member had
   *     already staged and checked successfully
   */
  FileSetVersionStager(
      LocalFileSetDirectory tree,
      SharedFileSetDependencies context,
      LocallyProposedVersions proposals,
      Runnable reportState,
      Consumer<MemberRolloutProgress> onAcceptedVersionFailed) {
    this.name = tree.fileSetConfig().name();
    this.tree = tree;
    this.context = context;
    this.proposals = proposals;
    this.reportState = reportState;
    this.onAcceptedVersionFailed = onAcceptedVersionFailed;
  }

  /** Returns the progress of the newest version that this member had to prepare. */
  MemberRolloutProgress progress() {
    return progress;
  }

  /**
   * Forgets the staged version, so that the next {@link #prepareVersionForInstall} stages its files
   * again. Call this after every installation attempt, because the attempt moves or may damage the
   * staged files.
   */
  void invalidateStagedVersion() {
    progress = MemberRolloutProgress.NONE;
  }

  /**
   * Downloads a version, writes it to a staging directory and runs the check command, unless this
   * was already done.
   *
   * @param saveRollbackContents receives the new version's manifest, and stores the installed files
   *     that the new version would replace, so that a rollback is possible
   */
  void prepareVersionForInstall(
      FileSetVersion version, Consumer<FileSetContentStore.LoadedManifest> saveRollbackContents)
      throws IOException, FileSetRefusedException {
    long number = version.number();
    if (progress.hasVersionAndState(number, MemberRolloutProgress.StepState.READY)) {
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
          number,
          context
              .contents()
              .runWithGarbageCollectionSuspended(
                  () -> fetchManifestAndBlobs(version, saveRollbackContents)));
      acceptedVersion = number;
      progress = MemberRolloutProgress.ofCompletedStep(number);
    } catch (FileSetRefusedException e) {
      progress =
          MemberRolloutProgress.ofRefusedStep(number, SharedFileSetDependencies.errorMessage(e));
      throw e;
    } catch (IOException e) {
      // After an I/O error, report the version as still in progress rather than refused. The caller
      // retries, because a member that has the file contents may become reachable before the
      // rollout times out.
      progress =
          MemberRolloutProgress.ofRunningStep(
              number, progress.completedWorkUnits(), SharedFileSetDependencies.errorMessage(e));
      throw e;
    }
  }

  private Manifest fetchManifestAndBlobs(
      FileSetVersion version, Consumer<FileSetContentStore.LoadedManifest> saveRollbackContents)
      throws IOException, FileSetRefusedException {
    Hash hash = version.manifest();
    FileSetContentStore.LoadedManifest named =
        context.blobFetcher().fetchManifest(name, hash, version.author());
    throwIfOlderReleaseDeletesVimProbeName(version, named.manifest());
    saveRollbackContents.accept(named);
    int total = named.manifest().entries().size() + 1;
    context
        .blobFetcher()
        .fetchBlobs(
            name,
            hash,
            named.contentHashes(),
            version.author(),
            left -> reportProgress(version.number(), total - left));
    return named.manifest();
  }

  /**
   * Refuses the deletion that a member publishes if it was downgraded or added with release 1.1.0
   * or older, because that member's scans overlook every path named {@code 4913}.
   */
  private void throwIfOlderReleaseDeletesVimProbeName(FileSetVersion version, Manifest next)
      throws IOException, FileSetRefusedException {
    Bytes notice = context.link().notices().get(version.author());
    FileSetVersion current = context.table().historyOf(name).current();
    if (version.state() != RolloutState.STAGED
        || current == null
        || notice == null
        || !FileSetPeerStates.isFromReleaseThatIgnoresVimProbeName(notice)) {
      return;
    }
    Set<String> kept = next.byPath().keySet();
    for (TreeEntry entry :
        context
            .blobFetcher()
            .fetchManifest(name, current.manifest(), current.author())
            .manifest()
            .entries()) {
      if (FileSetContentValidator.hasVimProbeName(entry.path()) && !kept.contains(entry.path())) {
        throw new FileSetRefusedException(
            FileSetRefusedException.RefusalReason.UNSAFE,
            "the version would delete "
                + entry.path()
                + ", because the release on "
                + version.author()
                + " ignores that name. Upgrade "
                + version.author());
      }
    }
  }

  private void reportProgress(long version, int completedWorkUnits) {
    // Keep the error text of an earlier failed attempt to prepare this version, so that the leader
    // can report it if the preparation times out.
    progress =
        MemberRolloutProgress.ofRunningStep(
            version, completedWorkUnits, progress.version() == version ? progress.reason() : "");
    // Report progress at most once per polling interval of the leader, because each report reads
    // the disk.
    if (completedWorkUnits == 0
        || System.nanoTime() - reportedNanos > context.timings().rolloutPollInterval().toNanos()) {
      reportedNanos = System.nanoTime();
      reportState.run();
    }
  }

  private void stage(long version, Manifest manifest) throws IOException, FileSetRefusedException {
    try {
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
          onAcceptedVersionFailed.accept(MemberRolloutProgress.ofRefusedStep(version, why));
        }
        throw new FileSetRefusedException(FileSetRefusedException.RefusalReason.BOUND, why);
      }
      throw e;
    }
  }

  /** Deletes the staged version unless its number is {@code versionToKeep}. */
  void discardStagedVersionsExcept(long versionToKeep) throws IOException {
    long last = progress.version();
    if (last != 0 && last != versionToKeep) {
      if (last != tree.installedVersion()) {
        tree.discardStagedVersion(last);
      }
      progress = MemberRolloutProgress.NONE;
    }
  }
}
