package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.ClusterLink;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Holds a {@link FileSetWorker} for each file set on this host, and the cluster connection that the
 * workers share. Thread-safe.
 */
final class LocalFileSets implements AutoCloseable {
  /**
   * The capacity of the queue for other members' blob read requests. It exceeds the number of
   * members, each of which has at most one such request in flight.
   */
  private static final int MAX_QUEUED_READS = 64;

  private final SharedFileSetDependencies shared;
  private final Function<FileSet, LocalFileSetDirectory> treeFactory;
  private final Path directory;
  private final SortedMap<String, FileSetWorker> sets = new ConcurrentSkipListMap<>();
  private final Map<String, FileSet> configured = new ConcurrentHashMap<>();
  private final ThreadPoolExecutor disk =
      new ThreadPoolExecutor(
          1,
          1,
          0,
          TimeUnit.SECONDS,
          new ArrayBlockingQueue<>(MAX_QUEUED_READS),
          Threads.daemonFactory("files-disk"));
  private final FileSetRequestHandler requestHandler;
  private final FileSetPeerStates peers;

  LocalFileSets(
      Function<FileSet, LocalFileSetDirectory> treeFactory,
      Path directory,
      FileSetVersionTable table,
      FileSetContentStore contents,
      ClusterLink link,
      FileSetTimings timings) {
    this.treeFactory = treeFactory;
    this.directory = directory;
    FileSetCounters counters = new FileSetCounters();
    String self =
        link.members().stream()
            .filter(ClusterLink.Member::self)
            .map(ClusterLink.Member::name)
            .findFirst()
            .orElseThrow();
    FileSetBlobFetcher fetch = new FileSetBlobFetcher(link, contents, counters);
    shared = new SharedFileSetDependencies(link, self, table, contents, fetch, counters, timings);
    requestHandler = new FileSetRequestHandler(sets, shared, disk);
    peers = new FileSetPeerStates(link, requestHandler::localFileSetStates, timings);
  }

  /** Adds a file set. Must be called before {@link #start}. */
  void add(FileSet set) {
    if (sets.containsKey(set.name())) {
      throw new IllegalArgumentException("two file sets have the name " + set.name());
    }
    sets.put(set.name(), createWorker(set));
  }

  private FileSetWorker createWorker(FileSet set) {
    FileSetStateFile stateFile = new FileSetStateFile(directory.resolve(set.name() + ".set"));
    LocalFileSetDirectory tree = treeFactory.apply(set);
    tree.bindToCluster(shared.link()::clusterIdentity, () -> shared.link().restoredIndex() != 0);
    return new FileSetWorker(
        tree,
        stateFile,
        shared,
        new FileFilterConsistencyCheck(set, shared.link(), peers, stateFile));
  }

  /**
   * Replaces a file set's worker with one that uses the new settings. The old worker finishes its
   * pending work first.
   */
  void reconfigure(FileSet newConfig) {
    configured.put(newConfig.name(), newConfig);
    FileSetWorker before = sets.get(newConfig.name());
    if (before != null) {
      before.stopWhenIdle(() -> restartWithLatestConfig(newConfig.name()));
    }
  }

  private void restartWithLatestConfig(String fileSetName) {
    FileSet now = Objects.requireNonNull(configured.get(fileSetName));
    FileSetWorker after = createWorker(now);
    sets.put(fileSetName, after);
    after.start();
    FileSet next = Objects.requireNonNull(configured.get(fileSetName));
    if (!next.equals(now)) {
      // The configuration changed again while the file set's worker was being replaced, and only
      // the old worker was notified. Restart the new worker with the latest settings.
      reconfigure(next);
    }
  }

  /**
   * Starts the threads of all file sets. {@code onPeerStateReported} is called whenever another
   * member reports its file set states.
   */
  void start(Runnable onPeerStateReported) {
    peers.setUpdateListener(onPeerStateReported);
    sets.values().forEach(FileSetWorker::start);
  }

  SharedFileSetDependencies sharedDependencies() {
    return shared;
  }

  /** Returns this host's file sets by name. */
  SortedMap<String, FileSetWorker> workersByName() {
    return Collections.unmodifiableSortedMap(sets);
  }

  /** Returns the file set with the given name, or null if this host does not hold it. */
  @Nullable FileSetWorker findWorker(String fileSetName) {
    return sets.get(fileSetName);
  }

  FileSetRequestHandler requestHandler() {
    return requestHandler;
  }

  FileSetPeerStates peerStates() {
    return peers;
  }

  /**
   * Returns the executor for reading and deleting blobs. It rejects tasks when its queue is full.
   */
  ThreadPoolExecutor diskExecutor() {
    return disk;
  }

  /** Wakes a file set's thread after a version was added or changed state. Never blocks. */
  void onVersionHistoryChanged(String fileSetName) {
    FileSetWorker set = sets.get(fileSetName);
    if (set != null) {
      set.wakeWorkerThread();
    }
  }

  @Override
  public void close() {
    disk.shutdownNow();
    sets.values().forEach(FileSetWorker::requestStop);
    sets.values().forEach(FileSetWorker::close);
  }
}
