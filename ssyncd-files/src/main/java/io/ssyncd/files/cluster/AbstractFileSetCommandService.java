package io.ssyncd.files.cluster;

import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Implements the operator commands for this member's file sets, such as status, publish and
 * restore.
 */
abstract class AbstractFileSetCommandService implements FileSets {
  /** Returns this member's file sets, or null before replication has started. */
  abstract @Nullable LocalFileSets localFileSetsOrNull();

  /**
   * Returns this member's file sets.
   *
   * @throws IllegalStateException if replication has not started
   */
  final LocalFileSets localFileSetsOrThrow() {
    LocalFileSets now = localFileSetsOrNull();
    if (now == null) {
      throw new IllegalStateException("file set replication has not started yet");
    }
    return now;
  }

  private SharedFileSetDependencies context() {
    return localFileSetsOrThrow().sharedDependencies();
  }

  private FileSetWorker requireWorkerForFileSet(String set) {
    FileSetWorker found = localFileSetsOrThrow().findWorker(set);
    if (found == null) {
      throw new IllegalArgumentException("this member has no file set named " + set);
    }
    return found;
  }

  @Override
  public List<FileSetStatus> status() {
    LocalFileSets now = localFileSetsOrNull();
    return now == null
        ? List.of()
        : now.workersByName().values().stream().map(this::status).toList();
  }

  private FileSetStatus status(FileSetWorker worker) {
    FileSet set = worker.localDirectory().fileSetConfig();
    FileSetVersionHistory versions = context().table().historyOf(set.name());
    List<FileSetStatus.MemberCopyStatus> members =
        FileSetPeerStates.membersAssignedToFileSet(context().link(), set).stream()
            .map(
                member ->
                    memberStatus(
                        member,
                        localFileSetsOrThrow().peerStates().stateOf(member, set.name()),
                        versions))
            .toList();
    return new FileSetStatus(set, versions.current(), versions.versionBeingRolledOut(), members);
  }

  private static FileSetStatus.MemberCopyStatus memberStatus(
      ClusterLink.Member member,
      @Nullable FileSetMemberState reported,
      FileSetVersionHistory versions) {
    long currentVersion = versions.currentVersionNumber();
    if (reported == null) {
      return FileSetStatus.MemberCopyStatus.forMemberWithoutReport(
          member.name(), member.reachable());
    }
    boolean holds = reported.matchesVersion() && reported.liveVersion() == currentVersion;
    boolean equal =
        holds
            && reported
                .reloadProgress()
                .hasVersionAndState(currentVersion, MemberRolloutProgress.StepState.READY);
    String text = reported.problem();
    if (!equal && text.isEmpty()) {
      text =
          holds
              ? "the service has not reloaded the file set's current version yet"
              : reported.liveVersion() == currentVersion && currentVersion != 0
                  ? "the files have unpublished edits"
                  : currentVersion == 0
                      ? "no version has been published "
                          + (versions.lastRestoredVersion() == null ? "yet" : "since the restore")
                      : "the file set's current version has not been applied yet";
    }
    return new FileSetStatus.MemberCopyStatus(
        member.name(),
        member.reachable(),
        reported.liveVersion(),
        reported.digest(),
        equal,
        reported.lastScanMs(),
        text);
  }

  @Override
  public CompletableFuture<FileSetStatus> rescanOnReachableMembers(String set) {
    FileSetWorker worker = requireWorkerForFileSet(set);
    return new FileSetRescanRequester(localFileSetsOrThrow(), worker)
        .rescanFilesOnMembers(
            FileSetPeerStates.membersAssignedToFileSet(
                context().link(), worker.localDirectory().fileSetConfig()))
        .thenApply(done -> status(worker));
  }

  @Override
  public List<FileSetVersion> history(String set) {
    List<FileSetVersion> all =
        new ArrayList<>(context().table().historyOf(requireWorkerForFileSet(set).name()).all());
    Collections.reverse(all);
    return Collections.unmodifiableList(all);
  }

  @Override
  public CompletableFuture<FileSetVersion> publish(
      String set, Optional<Path> from, String note, boolean dryRun, boolean force) {
    if (note.length() > FileSetLogEntry.MAX_TEXT_LENGTH) {
      throw new IllegalArgumentException(
          "the note has "
              + note.length()
              + " characters, but the limit is "
              + FileSetLogEntry.MAX_TEXT_LENGTH);
    }
    FileSetWorker worker = requireWorkerForFileSet(set);
    String why =
        dryRun ? FileSetLogEntry.truncate(note.isEmpty() ? "dry run" : "dry run: " + note) : note;
    CompletableFuture<FileSetVersion> done =
        submitPublishRequestToWorker(
            worker, result -> worker.publisher().publish(from, why, dryRun, force, result));
    return from.isPresent()
        ? done
        : done.thenCompose(
            version ->
                failIfFilesWereOmitted(
                    version, worker.localDirectory().pathsOmittedFromLastPublish(), dryRun));
  }

  /**
   * Fails a publish request if some files were left out of the version, because scripts take
   * success to mean that every file was replicated.
   */
  private static CompletableFuture<FileSetVersion> failIfFilesWereOmitted(
      FileSetVersion version, List<UnpublishablePath> omitted, boolean dryRun) {
    boolean accepted =
        dryRun
            ? Objects.toString(version.why(), "").isEmpty()
            : version.state() == FileSetVersion.RolloutState.PROVEN;
    if (omitted.isEmpty() || !accepted) {
      return CompletableFuture.completedFuture(version);
    }
    String outcome =
        dryRun ? "a new version would be installed" : "version " + version.number() + " is live";
    return CompletableFuture.failedFuture(
        UnpublishablePath.toException(outcome + ", but without some files: ", omitted));
  }

  @Override
  public CompletableFuture<FileSetVersion> republishEarlierVersion(String set, long version) {
    FileSetWorker worker = requireWorkerForFileSet(set);
    return submitPublishRequestToWorker(
        worker, done -> worker.publisher().republishEarlierVersion(version, done));
  }

  @Override
  public CompletableFuture<FileSetVersion> installLastLocallyStoredVersion(String set) {
    FileSetWorker worker = requireWorkerForFileSet(set);
    return callOnFileSetThread(worker, worker::restoreLastGoodVersionFromLocalStore);
  }

  @Override
  public CompletableFuture<List<ConflictDismissalResult>> dismissConflictCopies(String set) {
    return ConflictCopyDismisser.dismissOnAllMembers(localFileSetsOrThrow(), set);
  }

  @Override
  public SortedMap<String, Integer> conflictCopyCounts() {
    return computeForEachFileSet(set -> set.stateReportedToPeers().conflictCopies().count());
  }

  @Override
  public SortedMap<String, List<UnpublishablePath>> unpublishablePaths() {
    return computeForEachFileSet(set -> set.localDirectory().pathsWithheldFromPublishing());
  }

  private <T> SortedMap<String, T> computeForEachFileSet(Function<FileSetWorker, T> value) {
    SortedMap<String, T> values = new TreeMap<>();
    LocalFileSets now = localFileSetsOrNull();
    if (now != null) {
      now.workersByName().forEach((name, set) -> values.put(name, value.apply(set)));
    }
    return values;
  }

  private CompletableFuture<FileSetVersion> submitPublishRequestToWorker(
      FileSetWorker worker, Consumer<CompletableFuture<FileSetVersion>> operation) {
    CompletableFuture<FileSetVersion> done = new CompletableFuture<>();
    submitOrFail(worker, done, () -> operation.accept(done));
    return done;
  }

  private static <T> CompletableFuture<T> callOnFileSetThread(
      FileSetWorker worker, Callable<T> operation) {
    CompletableFuture<T> done = new CompletableFuture<>();
    submitOrFail(
        worker,
        done,
        () -> {
          try {
            done.complete(operation.call());
          } catch (Exception e) {
            done.completeExceptionally(e);
          }
        });
    return done;
  }

  private static void submitOrFail(FileSetWorker worker, CompletableFuture<?> done, Runnable task) {
    if (!worker.trySubmit(task)) {
      done.completeExceptionally(
          new FileSetRefusedException(
              FileSetRefusedException.RefusalReason.BUSY,
              "too many requests are pending for this file set. Try again later"));
    }
  }

  @Override
  public CompletableFuture<Manifest> manifest(String set, String of) {
    FileSetWorker worker = requireWorkerForFileSet(set);
    if (of.isEmpty()) {
      return callOnFileSetThread(
          worker, () -> worker.localDirectory().readManifestOfLiveDirectory());
    }
    Optional<ClusterLink.Member> member =
        FileSetPeerStates.membersAssignedToFileSet(
                context().link(), worker.localDirectory().fileSetConfig())
            .stream()
            .filter(each -> each.name().equals(of))
            .findFirst();
    if (member.isPresent()) {
      return new FileSetRescanRequester(localFileSetsOrThrow(), worker)
          .rescanFilesOnMembers(List.of(member.get()))
          .thenCompose(
              done -> callOnFileSetThread(worker, () -> fetchMemberManifest(set, member.get())));
    }
    FileSetVersion version =
        of.matches("[0-9]{1,18}")
            ? context().table().historyOf(set).find(Long.parseLong(of))
            : null;
    if (version == null) {
      throw new IllegalArgumentException(
          of + " is neither a version nor a member of file set " + set);
    }
    return callOnFileSetThread(
        worker,
        () ->
            context()
                .blobFetcher()
                .fetchManifest(set, version.manifest(), version.author())
                .manifest());
  }

  private Manifest fetchMemberManifest(String set, ClusterLink.Member member) throws IOException {
    FileSetMemberState state = localFileSetsOrThrow().peerStates().stateOf(member, set);
    if (state == null || state.fullScanManifestHash() == null) {
      String why = state == null ? "" : state.problem();
      throw new IOException(
          member.name() + ": " + (why.isEmpty() ? "the member is unreachable" : why));
    }
    return context()
        .blobFetcher()
        .fetchManifest(set, state.fullScanManifestHash(), member.name())
        .manifest();
  }

  @Override
  public byte[] readFileContent(String set, Hash hash, int maxBytes) throws IOException {
    FileSetWorker worker = requireWorkerForFileSet(set);
    for (FileSetVersion version : history(set)) {
      Hash manifest = version.manifest();
      if (context().contents().blobs().has(manifest)
          && context().contents().areBlobsPartOfFileSet(set, manifest, List.of(hash))) {
        context()
            .blobFetcher()
            .fetchBlobs(worker.name(), manifest, List.of(hash), version.author(), left -> {});
        return context().contents().blobs().read(hash, 0, maxBytes);
      }
    }
    throw new IOException("no version of file set " + set + " contains a file with hash " + hash);
  }

  @Override
  public List<Warning> warnings() {
    LocalFileSets now = localFileSetsOrNull();
    if (now == null) {
      return List.of();
    }
    List<Warning> all = new ArrayList<>();
    now.workersByName()
        .values()
        .forEach(set -> all.addAll(FileSetWarnings.collectWarningsForLocalFileSet(now, set)));
    now.peerStates()
        .setNames()
        .forEach(set -> all.addAll(FileSetWarnings.clusterWideWarnings(now, set)));
    return all;
  }

  @Override
  public SortedMap<String, Long> counters() {
    LocalFileSets now = localFileSetsOrNull();
    if (now == null) {
      return Collections.emptySortedMap();
    }
    SortedMap<String, Long> all = new TreeMap<>(now.sharedDependencies().counters().snapshot());
    long overflows =
        now.workersByName().values().stream()
            .mapToLong(set -> set.localDirectory().fileEventQueueOverflowCount())
            .sum();
    all.put("overflows", overflows);
    return all;
  }

  @Override
  public void reconfigure(FileSet set) {
    FileSetWorker unused = requireWorkerForFileSet(set.name());
    localFileSetsOrThrow().reconfigure(set);
  }
}
