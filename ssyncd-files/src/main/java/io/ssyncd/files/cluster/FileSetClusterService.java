package io.ssyncd.files.cluster;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Replicates file sets as an additional state machine on the Raft log, next to the one for sticky
 * sessions. Every member runs this service, even a member without file sets, because the version
 * history is cluster-wide state.
 */
public final class FileSetClusterService implements ClusterService, FileSets {
  /** Identifies this service's entries in the Raft log; see {@link ClusterService#code}. */
  public static final int CODE = 128;

  private static final Duration RESCAN_TIMEOUT = Duration.ofMinutes(2);

  private final List<FileSet> configured;
  private final Function<FileSet, LocalFileSetDirectory> treeFactory;
  private final Path directory;
  private final FileSetTimings timings;
  private final FileSetVersionTable table = new FileSetVersionTable(this::onVersionHistoryChanged);
  private final FileSetContentStore contents;
  private final ScheduledExecutorService loop =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("files"));
  private volatile @Nullable LocalFileSets sets;
  private volatile @Nullable FileSetReadiness readiness;
  private volatile Runnable wakeLeaderLoop = () -> {};

  /**
   * Creates the service before the member starts.
   *
   * @param configured the file sets that this host holds; empty on a witness
   * @param treeFactory opens the local directory of a file set
   * @param directory an existing private directory for state that must survive a restart
   */
  public FileSetClusterService(
      List<FileSet> configured,
      Function<FileSet, LocalFileSetDirectory> treeFactory,
      BlobStore blobs,
      Path directory) {
    this(configured, treeFactory, blobs, directory, FileSetTimings.DEFAULTS);
  }

  FileSetClusterService(
      List<FileSet> configured,
      Function<FileSet, LocalFileSetDirectory> treeFactory,
      BlobStore blobs,
      Path directory,
      FileSetTimings timings) {
    this.configured = List.copyOf(configured);
    this.treeFactory = treeFactory;
    this.directory = directory;
    this.timings = timings;
    this.contents = new FileSetContentStore(blobs, table);
  }

  @Override
  public Optional<StateMachine> createDetachedReplica(LongSupplier epoch) {
    return Optional.of(new FileSetVersionTable(set -> {}));
  }

  @Override
  public int code() {
    return CODE;
  }

  @Override
  public void start(ClusterLink link) {
    table.setRestoredIndex(link::restoredIndex);
    contents
        .blobs()
        .throttleCpuAndDiskWhile(new StickySessionActivityDetector(link.table(), System::nanoTime));
    LocalFileSets now = new LocalFileSets(treeFactory, directory, table, contents, link, timings);
    configured.forEach(now::add);
    FileSetCoordinator leader = new FileSetCoordinator(now, loop);
    sets = now;
    readiness = new FileSetReadiness(now);
    wakeLeaderLoop = leader::triggerPeriodicWork;
    now.start(leader::scheduleRolloutCheck);
    leader.triggerPeriodicWork();
  }

  /** Completes immediately, because taking over the VIP must not wait for file sets. */
  @Override
  public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence unused) {
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public Map<String, Readiness> readiness() {
    FileSetReadiness started = readiness;
    return started == null ? Map.of() : started.readinessByFileSet(System.nanoTime());
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] question) {
    return localFileSetsOrThrow().handleRequest(from, question);
  }

  private void onVersionHistoryChanged(String set) {
    LocalFileSets now = sets;
    if (now != null) {
      now.onVersionHistoryChanged(set);
      wakeLeaderLoop.run();
    }
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    return table.apply(index, entry);
  }

  @Override
  public Outcome apply(long index, long atMs, byte[] entry) {
    return table.apply(index, atMs, entry);
  }

  @Override
  public long stateDigest() {
    return table.stateDigest();
  }

  @Override
  public void writeSnapshot(OutputStream to) throws IOException {
    table.writeSnapshot(to);
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    table.readSnapshot(from);
  }

  /** Stops all file set activity. Call this method after this member has stopped Raft. */
  @Override
  public void close() {
    loop.shutdownNow();
    LocalFileSets now = sets;
    if (now != null) {
      now.close();
    }
  }

  // ---- The operator's commands ----

  /**
   * Returns this member's file sets.
   *
   * @throws IllegalStateException if replication has not started
   */
  LocalFileSets localFileSetsOrThrow() {
    LocalFileSets now = sets;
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
    LocalFileSets now = sets;
    return now == null
        ? List.of()
        : now.workersByName().values().stream().map(this::status).toList();
  }

  private FileSetStatus status(FileSetWorker worker) {
    FileSet set = worker.localDirectory().fileSetConfig();
    FileSetVersionHistory versions = table.historyOf(set.name());
    List<FileSetStatus.MemberCopyStatus> members =
        peers().membersAssignedToFileSet(set).stream()
            .map(member -> memberStatus(member, peers().stateOf(member, set.name()), versions))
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
    boolean equal = holds && reported.reloadProgress().isReady(currentVersion);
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
    return rescanFilesOnMembers(
            set, peers().membersAssignedToFileSet(worker.localDirectory().fileSetConfig()))
        .thenApply(done -> status(worker));
  }

  @Override
  public List<FileSetVersion> history(String set) {
    List<FileSetVersion> all =
        new ArrayList<>(table.historyOf(requireWorkerForFileSet(set).name()).all());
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
        submit(worker, result -> worker.publisher().publish(from, why, dryRun, force, result));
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
    return submit(worker, done -> worker.publisher().republishEarlierVersion(version, done));
  }

  @Override
  public CompletableFuture<FileSetVersion> installLastLocallyStoredVersion(String set) {
    FileSetWorker worker = requireWorkerForFileSet(set);
    return callOnFileSetThread(worker, worker::restoreLastGoodVersionFromLocalStore);
  }

  @Override
  public CompletableFuture<List<ConflictDismissalResult>> dismissConflictCopies(String set) {
    if (!peers().setNames().contains(set)) {
      throw new IllegalArgumentException("no member has a file set named " + set);
    }
    // Refresh the members' states first, because the dismiss request is sent only to members that
    // report conflict copies.
    return peers()
        .fetchStatesFromReachableBalancers()
        .thenCompose(refreshed -> dismissCopiesClusterWide(set))
        .thenCompose(
            results -> peers().fetchStatesFromReachableBalancers().thenApply(refreshed -> results));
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
    LocalFileSets now = sets;
    if (now != null) {
      now.workersByName().forEach((name, set) -> values.put(name, value.apply(set)));
    }
    return values;
  }

  private static <T> CompletableFuture<T> callOnFileSetThread(
      FileSetWorker worker, Callable<T> operation) {
    return submit(worker, done -> SharedFileSetDependencies.completeWith(done, operation));
  }

  /** Queues an operation for the file set's thread. The operation must complete the future. */
  private static <T> CompletableFuture<T> submit(
      FileSetWorker worker, Consumer<CompletableFuture<T>> operation) {
    CompletableFuture<T> done = new CompletableFuture<>();
    if (!worker.trySubmit(() -> operation.accept(done))) {
      done.completeExceptionally(
          new FileSetRefusedException(
              FileSetRefusedException.RefusalReason.BUSY,
              "too many requests are pending for this file set. Try again later"));
    }
    return done;
  }

  @Override
  public CompletableFuture<Manifest> manifest(String set, String of) {
    FileSetWorker worker = requireWorkerForFileSet(set);
    if (of.isEmpty()) {
      return callOnFileSetThread(
          worker, () -> worker.localDirectory().readManifestOfLiveDirectory());
    }
    Optional<ClusterLink.Member> member =
        peers().membersAssignedToFileSet(worker.localDirectory().fileSetConfig()).stream()
            .filter(each -> each.name().equals(of))
            .findFirst();
    if (member.isPresent()) {
      return rescanFilesOnMembers(set, List.of(member.get()))
          .thenCompose(
              done -> callOnFileSetThread(worker, () -> fetchMemberManifest(set, member.get())));
    }
    FileSetVersion version =
        of.matches("[0-9]{1,18}") ? table.historyOf(set).find(Long.parseLong(of)) : null;
    if (version == null) {
      throw new IllegalArgumentException(
          of + " is neither a version nor a member of file set " + set);
    }
    return callOnFileSetThread(
        worker, () -> context().blobFetcher().fetchManifest(set, version).manifest());
  }

  private Manifest fetchMemberManifest(String set, ClusterLink.Member member) throws IOException {
    FileSetMemberState state = peers().stateOf(member, set);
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
    for (FileSetVersion version : history(set)) {
      Hash manifest = version.manifest();
      if (contents.blobs().has(manifest)
          && contents.areBlobsPartOfFileSet(set, manifest, List.of(hash))) {
        context().blobFetcher().fetchBlobs(set, version, List.of(hash), left -> {});
        return contents.blobs().read(hash, 0, maxBytes);
      }
    }
    throw new IOException("no version of file set " + set + " contains a file with hash " + hash);
  }

  @Override
  public List<Warning> warnings() {
    LocalFileSets now = sets;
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
    LocalFileSets now = sets;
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

  private CompletableFuture<List<ConflictDismissalResult>> dismissCopiesClusterWide(String set) {
    List<CompletableFuture<ConflictDismissalResult>> results =
        context().link().members().stream()
            .filter(member -> conflictCopyCountReportedBy(member, set) > 0)
            .map(member -> dismissOnMember(member, set))
            .toList();
    return CompletableFuture.allOf(results.toArray(CompletableFuture[]::new))
        .thenApply(done -> results.stream().map(CompletableFuture::join).toList());
  }

  private int conflictCopyCountReportedBy(ClusterLink.Member member, String set) {
    FileSetMemberState state = peers().stateOf(member, set);
    return state == null ? 0 : state.conflictCopies().count();
  }

  private CompletableFuture<ConflictDismissalResult> dismissOnMember(
      ClusterLink.Member member, String set) {
    int reported = conflictCopyCountReportedBy(member, set);
    return ask(member, FileSetPeerRequest.createDismissConflictCopiesRequest(set))
        .thenApply(
            bytes ->
                new ConflictDismissalResult(member.name(), ByteBuffer.wrap(bytes).getInt(), null))
        .exceptionally(
            error ->
                new ConflictDismissalResult(
                    member.name(),
                    reported,
                    SharedFileSetDependencies.remoteErrorMessage(member.name(), error)));
  }

  /**
   * Returns a future that completes when all given members have rescanned their files. Skips
   * members that are unreachable or lack the file set.
   */
  private CompletableFuture<Void> rescanFilesOnMembers(
      String set, List<ClusterLink.Member> members) {
    return CompletableFuture.allOf(
        members.stream()
            .filter(ClusterLink.Member::reachable)
            .filter(member -> peers().stateOf(member, set) != null)
            .map(
                member ->
                    requestRescan(set, member)
                        .thenCompose(
                            atMs ->
                                pollUntilRescanned(
                                    set,
                                    member,
                                    atMs,
                                    System.nanoTime() + RESCAN_TIMEOUT.toNanos())))
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Starts a rescan on a member, and returns the start time in milliseconds by that member's clock.
   */
  private CompletableFuture<Long> requestRescan(String set, ClusterLink.Member member) {
    return ask(member, FileSetPeerRequest.createRescanRequest(set))
        .thenApply(bytes -> ByteBuffer.wrap(bytes).getLong());
  }

  private CompletableFuture<Void> pollUntilRescanned(
      String set, ClusterLink.Member member, long rescanStartMs, long deadlineNanos) {
    FileSetMemberState state = peers().stateOf(member, set);
    if (state != null && state.lastScanMs() >= rescanStartMs) {
      return CompletableFuture.completedFuture(null);
    }
    if (System.nanoTime() - deadlineNanos > 0) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              member.name()
                  + " did not finish reading its files within "
                  + RESCAN_TIMEOUT.toSeconds()
                  + " s"));
    }
    peers().pollAllReachableBalancers();
    long pause = timings.rolloutPollInterval().toMillis();
    return CompletableFuture.runAsync(
            () -> {}, CompletableFuture.delayedExecutor(pause, TimeUnit.MILLISECONDS))
        .thenCompose(passed -> pollUntilRescanned(set, member, rescanStartMs, deadlineNanos));
  }

  private FileSetPeerStates peers() {
    return localFileSetsOrThrow().peerStates();
  }

  /** Sends a request to a member, which may be this one. Needs no quorum. */
  private CompletableFuture<byte[]> ask(ClusterLink.Member member, FileSetPeerRequest request) {
    return member.self()
        ? answer(member.name(), request.encode().toArray())
        : context().link().ask(member.name(), request.encode());
  }
}
