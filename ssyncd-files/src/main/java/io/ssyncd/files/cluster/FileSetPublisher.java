package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.log.Committed;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.concurrent.FailureCause;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes files of this member as a new version of a file set. Runs on the file set's thread.
 *
 * <p>{@code files write} does not wait for files to settle, and publishes nothing while a file is
 * open for writing. If that file is already withheld, the command publishes the rest and reports an
 * error. With {@code --from}, it publishes all files or none.
 */
final class FileSetPublisher {
  private static final Logger log = LoggerFactory.getLogger(FileSetPublisher.class);

  private final LocalFileSetDirectory tree;
  private final String name;
  private final SharedFileSetDependencies context;
  private final LocallyProposedVersions proposals;
  private final LocallyPublishedVersionTracker ownVersions;
  private final Executor setExecutor;
  private final Supplier<String> publishBlocker;
  private final Map<CompletableFuture<FileSetVersion>, VersionAwaitingRollout> awaited =
      new HashMap<>();
  private final List<DeferredPublishRequest> deferred = new ArrayList<>();
  private int proposalsInFlight;

  /**
   * A version that this member has published and that is still being rolled out. The publish
   * request completes when the rollout ends.
   *
   * @param sinceNanos when the version was proposed
   */
  private record VersionAwaitingRollout(long number, long sinceNanos) {}

  /**
   * A request to publish files that is postponed until the current rollout of another version has
   * finished.
   */
  private record DeferredPublishRequest(
      long awaitedVersion, Runnable retry, CompletableFuture<FileSetVersion> done) {}

  /**
   * Stores a directory's contents so that other members can fetch them, and returns the directory's
   * manifest.
   */
  @FunctionalInterface
  private interface ManifestCollector {
    Manifest storeFilesAndBuildManifest(Manifest previousVersion)
        throws IOException, FileSetRefusedException;
  }

  /**
   * @param publishBlocker supplies the reason why publishing is blocked, or an empty string if it
   *     is allowed
   * @param setExecutor runs callbacks on the file set's thread
   */
  FileSetPublisher(
      LocalFileSetDirectory tree,
      SharedFileSetDependencies context,
      LocallyProposedVersions proposals,
      LocallyPublishedVersionTracker ownVersions,
      Supplier<String> publishBlocker,
      Executor setExecutor) {
    this.tree = tree;
    this.name = tree.fileSetConfig().name();
    this.context = context;
    this.proposals = proposals;
    this.ownVersions = ownVersions;
    this.setExecutor = setExecutor;
    this.publishBlocker = publishBlocker;
  }

  /**
   * Publishes the live directory, or the directory {@code sourceDirectory}, as a new version, and
   * completes {@code done} with the outcome. See {@link io.ssyncd.files.FileSets#publish}.
   */
  void publish(
      Optional<Path> sourceDirectory,
      String note,
      boolean dryRun,
      boolean allowMassDeletion,
      CompletableFuture<FileSetVersion> done) {
    ManifestCollector collector =
        before ->
            sourceDirectory.isPresent()
                ? tree.prepareFilesForPublishing(sourceDirectory.get(), before, allowMassDeletion)
                : tree.prepareFilesForPublishing(before, allowMassDeletion);
    ProposedFilesOrigin source =
        sourceDirectory.isEmpty()
            ? ProposedFilesOrigin.LIVE_DIRECTORY
            : ProposedFilesOrigin.IMPORTED;
    publish(collector, new PublishOptions(source, note, dryRun), done);
  }

  void publishEditsFromLastScan(CompletableFuture<FileSetVersion> done) {
    publish(
        tree::prepareScannedFilesForPublishing,
        new PublishOptions(ProposedFilesOrigin.LIVE_DIRECTORY, "", /* dryRun= */ false),
        done);
  }

  private void publish(
      ManifestCollector collector, PublishOptions options, CompletableFuture<FileSetVersion> done) {
    Runnable retry = () -> publish(collector, options, done);
    try {
      FileSetVersionHistory history = checkPublishPreconditions(retry, done);
      if (history == null) {
        return;
      }
      FileSetVersion current = history.current();
      FileSetContentStore contents = context.contents();
      FileSetContentStore.LoadedManifest currentManifest =
          current == null ? null : context.blobFetcher().fetchManifest(name, current);
      Manifest before =
          currentManifest == null ? lastRestoredFiles(history) : currentManifest.manifest();
      Hash manifest =
          contents.storeAndPinManifest(
              name, "published", () -> collector.storeFilesAndBuildManifest(before));
      if (current != null
          && currentManifest != null
          && !options.dryRun()
          && currentManifest
              .digestIgnoringTimes()
              .equals(contents.loadManifest(manifest).digestIgnoringTimes())
          && (options.source() == ProposedFilesOrigin.LIVE_DIRECTORY
              || currentManifest
                  .digestIgnoringTimes()
                  .equals(ManifestCodec.digestIgnoringTimes(tree.readManifestOfLiveDirectory())))) {
        done.complete(current);
      } else {
        proposeNewVersion(history, manifest, options, retry, done);
      }
    } catch (FileSetRefusedException e) {
      failWithRefusal(e, done);
    } catch (IOException | RuntimeException e) {
      done.completeExceptionally(e);
    }
  }

  /**
   * Publishes an earlier version again, and completes {@code done} with the outcome. Version 0
   * selects the version before the current one.
   */
  void republishEarlierVersion(long versionNumber, CompletableFuture<FileSetVersion> done) {
    Runnable retry = () -> republishEarlierVersion(versionNumber, done);
    try {
      FileSetVersionHistory history = checkPublishPreconditions(retry, done);
      if (history == null) {
        return;
      }
      FileSetVersion restoredVersion =
          versionNumber == 0 ? previousSuccessfulVersion(history) : history.find(versionNumber);
      if (restoredVersion == null) {
        throw new IllegalArgumentException(
            versionNumber == 0
                ? "there is no earlier version to restore"
                : "version "
                    + versionNumber
                    + " is not in the history. Run ssyncdctl files history to list the versions");
      }
      // Fetch the restored version's files before proposing it, because the other members will
      // first request those files from this member.
      FileSetBlobFetcher fetcher = context.blobFetcher();
      context
          .contents()
          .runWithGarbageCollectionSuspended(
              () -> {
                Set<Hash> files = fetcher.fetchManifest(name, restoredVersion).contentHashes();
                fetcher.fetchBlobs(name, restoredVersion, files, left -> {});
                return files;
              });
      String note = "restored from version " + restoredVersion.number();
      PublishOptions options =
          new PublishOptions(ProposedFilesOrigin.IMPORTED, note, /* dryRun= */ false);
      proposeNewVersion(history, restoredVersion.manifest(), options, retry, done);
    } catch (FileSetRefusedException e) {
      failWithRefusal(e, done);
    } catch (IOException | RuntimeException e) {
      done.completeExceptionally(e);
    }
  }

  /**
   * Returns the files of the backup's last version, so that the check for mass deletions keeps a
   * reinstalled host from publishing its empty directory. Returns no files if no member has the
   * list.
   */
  private Manifest lastRestoredFiles(FileSetVersionHistory history) throws InterruptedIOException {
    FileSetVersion restored = history.lastRestoredVersion();
    try {
      return restored == null
          ? Manifest.EMPTY
          : context.blobFetcher().fetchManifest(name, restored.manifest(), "").manifest();
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      log.info("File set {}: no member has the files of the backup: {}", name, e.getMessage());
      return Manifest.EMPTY;
    }
  }

  private void failWithRefusal(
      FileSetRefusedException refusal, CompletableFuture<FileSetVersion> done) {
    context.counters().countRefusal(refusal.reason());
    done.completeExceptionally(refusal);
  }

  private static @Nullable FileSetVersion previousSuccessfulVersion(FileSetVersionHistory history) {
    FileSetVersion before = null;
    for (FileSetVersion each : history.all()) {
      if (each.state() == RolloutState.PROVEN && each.number() < history.currentVersionNumber()) {
        before = each;
      }
    }
    return before;
  }

  /**
   * Checks that this member may publish now. It must have the current version installed, so that a
   * new or emptied host cannot wipe the other members' files.
   *
   * <p>If a version is being rolled out, {@link #handlePublishDuringRollout} handles the request.
   *
   * @param retry repeats a deferred request after the rollout
   * @return the file set's version history, or null if the request was deferred
   */
  private @Nullable FileSetVersionHistory checkPublishPreconditions(
      Runnable retry, CompletableFuture<FileSetVersion> done) throws FileSetRefusedException {
    FileSetVersionHistory history = context.table().historyOf(name);
    FileSetVersion open = history.versionBeingRolledOut();
    if (open != null) {
      handlePublishDuringRollout(open, retry, done);
      return null;
    }
    String why = publishBlocker.get();
    if (!why.isEmpty()) {
      throw new FileSetRefusedException(RefusalReason.CONFLICT, why);
    }
    if (history.currentVersionNumber() != 0 && !hasAppliedCurrentVersion(history)) {
      throw new FileSetRefusedException(
          RefusalReason.CONFLICT,
          "this member has not applied the current version ("
              + history.currentVersionNumber()
              + ") yet, so it cannot publish");
    }
    return history;
  }

  /**
   * Returns whether this member has the cluster's current version installed.
   *
   * <p>Also returns true if this member is stuck on a version that was rolled back. For example,
   * the cluster went back from version 8 to 7, but this member's upgraded service rejects 7. The
   * member keeps 8, and must be allowed to publish a fix.
   */
  private boolean hasAppliedCurrentVersion(FileSetVersionHistory history) {
    FileSetVersion live = history.find(tree.installedVersion());
    return history.currentVersionNumber() == tree.installedVersion()
        || live != null
            && live.state() == RolloutState.BACK
            && live.base() == history.currentVersionNumber();
  }

  /**
   * Handles a publish request that arrives while {@code versionInProgress} is being rolled out. The
   * request is deferred until the rollout ends if this member has published or installed {@code
   * versionInProgress}. Otherwise the request is rejected.
   */
  private void handlePublishDuringRollout(
      FileSetVersion versionInProgress, Runnable retry, CompletableFuture<FileSetVersion> done)
      throws FileSetRefusedException {
    if (!versionInProgress.author().equals(context.self())
        && versionInProgress.number() != tree.installedVersion()) {
      throw new FileSetRefusedException(
          RefusalReason.CONFLICT,
          versionInProgress.author()
              + " published version "
              + versionInProgress.number()
              + " first. Try again after that version is installed");
    }
    deferred.add(new DeferredPublishRequest(versionInProgress.number(), retry, done));
  }

  private void proposeNewVersion(
      FileSetVersionHistory history,
      Hash manifest,
      PublishOptions options,
      Runnable retry,
      CompletableFuture<FileSetVersion> done)
      throws IOException {
    ownVersions.recordProposal(history.newestVersionNumber(), manifest, options.source());
    proposals.recordProposal(history.newestVersionNumber(), manifest, options.source());
    long sinceNanos = System.nanoTime();
    proposalsInFlight++;
    FileSetLogEntry.StageVersion step =
        new FileSetLogEntry.StageVersion(
            name,
            history.newestVersionNumber(),
            manifest,
            context.self(),
            options.note(),
            tree.fileSetConfig().keep(),
            options.dryRun());
    var unused =
        context
            .link()
            .propose(step.encode())
            .whenComplete(
                (committed, error) ->
                    setExecutor.execute(
                        () ->
                            onProposalCompleted(step, committed, error, sinceNanos, retry, done)));
  }

  private void onProposalCompleted(
      FileSetLogEntry.StageVersion proposedEntry,
      @Nullable Committed committed,
      @Nullable Throwable error,
      long proposedAtNanos,
      Runnable retry,
      CompletableFuture<FileSetVersion> done) {
    proposalsInFlight--;
    FileSetVersion next =
        context.table().historyOf(name).firstVersionAfter(proposedEntry.precedingVersion());
    if (committed == null) {
      done.completeExceptionally(FailureCause.unwrap(error));
    } else if (next == null) {
      done.completeExceptionally(
          new FileSetRefusedException(
              RefusalReason.BOUND,
              "the cluster has reached its limit of "
                  + FileSetVersionTable.MAX_SETS
                  + " file sets"));
    } else if (committed.outcome() == Outcome.CONFLICT) {
      try {
        handlePublishDuringRollout(next, retry, done);
      } catch (FileSetRefusedException e) {
        failWithRefusal(e, done);
      }
    } else {
      awaited.put(done, new VersionAwaitingRollout(next.number(), proposedAtNanos));
    }
  }

  /**
   * Completes the publish requests whose rollouts have ended, and resumes the deferred requests.
   */
  void advancePendingPublishRequests() {
    FileSetVersionHistory history = context.table().historyOf(name);
    Map.copyOf(awaited)
        .forEach(
            (done, pending) ->
                completePublishRequestIfRolloutEnded(
                    history.find(pending.number()), pending, done));
    if (history.versionBeingRolledOut() == null
        && history.currentVersionNumber() == tree.installedVersion()) {
      List<DeferredPublishRequest> ready = List.copyOf(deferred);
      deferred.clear();
      ready.forEach(next -> resumeDeferredRequest(next, history.find(next.awaitedVersion())));
    }
    if (isIdle()) {
      // Allow garbage collection of the files stored for the last publish request. Those files are
      // now either part of a version or no longer needed.
      context.contents().unpinManifest(name, "published");
    }
  }

  /**
   * Resumes a publish request that was waiting for the rollout of {@code precedingVersion} to end.
   * Rejects the request if that version was rolled back, because the rollback may have removed the
   * edits to be published.
   */
  private void resumeDeferredRequest(
      DeferredPublishRequest request, @Nullable FileSetVersion precedingVersion) {
    if (precedingVersion != null && precedingVersion.state() == RolloutState.BACK) {
      failWithRefusal(
          new FileSetRefusedException(
              RefusalReason.CONFLICT,
              "version "
                  + precedingVersion.number()
                  + " was rolled back, and local edits made on top of that version were saved as"
                  + " conflict copies. Cause of the rollback: "
                  + precedingVersion.why()),
          request.done());
    } else {
      request.retry().run();
    }
  }

  private void completePublishRequestIfRolloutEnded(
      @Nullable FileSetVersion version,
      VersionAwaitingRollout pending,
      CompletableFuture<FileSetVersion> done) {
    if (version == null) {
      awaited.remove(done);
      done.completeExceptionally(
          new LogUnavailableException(
              "the outcome of version "
                  + pending.number()
                  + " is unknown, because the version is no longer in the history"));
    } else if (version.state() != RolloutState.STAGED && version.state() != RolloutState.LIVE) {
      awaited.remove(done);
      if (version.state() == RolloutState.PROVEN) {
        context.counters().add("published", 1);
        context
            .counters()
            .add("publish_ms", (System.nanoTime() - pending.sinceNanos()) / 1_000_000);
      }
      done.complete(version);
    }
  }

  /** Returns whether no publish request is pending. */
  boolean isIdle() {
    return proposalsInFlight == 0 && awaited.isEmpty() && deferred.isEmpty();
  }

  /**
   * The options of one proposal.
   *
   * @param dryRun whether the members only check the version and never install it
   */
  private record PublishOptions(ProposedFilesOrigin source, String note, boolean dryRun) {}
}
