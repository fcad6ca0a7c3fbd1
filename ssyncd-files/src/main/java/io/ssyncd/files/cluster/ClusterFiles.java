package io.ssyncd.files.cluster;

import io.ssyncd.files.Blobs;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.LocalTree;
import io.ssyncd.log.Outcome;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The file set service, which applies its Raft log entries alongside the replicated session state.
 * Every member runs it, even one without file sets, because the versions are cluster-wide state.
 */
public final class ClusterFiles extends OperatorSets implements ClusterService {
  /** Identifies this service's entries in the Raft log; see {@link ClusterService#code}. */
  public static final int CODE = 128;

  private final List<FileSet> configured;
  private final Function<FileSet, LocalTree> trees;
  private final Path directory;
  private final Tuning tuning;
  private final VersionTable table = new VersionTable(this::changed);
  private final Contents contents;
  private final ScheduledExecutorService loop =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("files"));
  private volatile @Nullable HostSets sets;
  private volatile @Nullable SetReadiness readiness;
  private volatile Runnable news = () -> {};

  /**
   * Creates the service before the member starts.
   *
   * @param configured the file sets that this host holds; empty on a witness
   * @param trees opens the local directory of a file set
   * @param directory an existing private directory for state that must survive a restart
   */
  public ClusterFiles(
      List<FileSet> configured, Function<FileSet, LocalTree> trees, Blobs blobs, Path directory) {
    this(configured, trees, blobs, directory, Tuning.DEFAULTS);
  }

  ClusterFiles(
      List<FileSet> configured,
      Function<FileSet, LocalTree> trees,
      Blobs blobs,
      Path directory,
      Tuning tuning) {
    this.configured = List.copyOf(configured);
    this.trees = trees;
    this.directory = directory;
    this.tuning = tuning;
    this.contents = new Contents(blobs, table);
  }

  @Override
  @Nullable HostSets host() {
    return sets;
  }

  @Override
  public int code() {
    return CODE;
  }

  @Override
  public void start(ClusterLink link) {
    contents.blobs().giveWayTo(new Traffic(link.table(), System::nanoTime));
    HostSets now = new HostSets(trees, directory, table, contents, link, tuning);
    configured.forEach(now::add);
    LeaderLoop leader = new LeaderLoop(now, loop);
    sets = now;
    readiness = new SetReadiness(now);
    news = leader::turnSoon;
    now.start(leader::soon);
    leader.turnSoon();
  }

  /** Completes immediately, because taking over the VIP must not wait for file sets. */
  @Override
  public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence unused) {
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public Map<String, Readiness> readiness() {
    SetReadiness started = readiness;
    return started == null ? Map.of() : started.bySubject(System.nanoTime());
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] question) {
    return started().answers().answer(from, question);
  }

  private void changed(String set) {
    HostSets now = sets;
    if (now != null) {
      now.changed(set);
      news.run();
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

  /** Stops all file set activity. Call this method after the node has been closed. */
  @Override
  public void close() {
    loop.shutdownNow();
    HostSets now = sets;
    if (now != null) {
      now.close();
    }
  }
}
