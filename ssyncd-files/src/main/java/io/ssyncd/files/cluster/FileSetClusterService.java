package io.ssyncd.files.cluster;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.WriteOrder;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Replicates file sets as an additional state machine on the Raft log, next to the one for sticky
 * sessions. Every member runs this service, even a member without file sets, because the version
 * history is cluster-wide state.
 */
public final class FileSetClusterService extends AbstractFileSetCommandService
    implements ClusterService {
  /** Identifies this service's entries in the Raft log; see {@link ClusterService#code}. */
  public static final int CODE = 128;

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
  @Nullable LocalFileSets localFileSetsOrNull() {
    return sets;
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
    return localFileSetsOrThrow().requestHandler().handle(from, question);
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
}
