package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Holds a {@link FileSetWorker} for each file set on this host, and serves other members' requests
 * about them. Thread-safe.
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

    peers = new FileSetPeerStates(link, this::localFileSetStates, timings);
  }

  /** Must be called before {@link #start}. */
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
        new FileFilterConsistencyCheck(set, peers, stateFile),
        new TopDirectoryGuard(tree, shared, peers));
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

  SortedMap<String, FileSetWorker> workersByName() {
    return Collections.unmodifiableSortedMap(sets);
  }

  /** Returns the file set with the given name, or null if this host does not hold it. */
  @Nullable FileSetWorker findWorker(String fileSetName) {
    return sets.get(fileSetName);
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

  // ---- Other members' requests; disk reads run on their own executor, so nothing blocks ----

  private SortedMap<String, FileSetMemberState> localFileSetStates() {
    SortedMap<String, FileSetMemberState> states = new TreeMap<>();
    sets.forEach((name, set) -> states.put(name, set.stateReportedToPeers()));
    return states;
  }

  /**
   * Handles an encoded request from another member; see {@link
   * io.ssyncd.log.ReplicatedLog.Questions}. The future fails if the request is refused.
   */
  CompletableFuture<byte[]> handleRequest(String senderName, byte[] encodedRequest) {
    try {
      FileSetPeerRequest request = FileSetPeerRequest.decode(encodedRequest);
      if (request.kind() == FileSetPeerRequest.FileSetRequestType.STATES) {
        return CompletableFuture.completedFuture(FileSetMemberState.encode(localFileSetStates()));
      }
      FileSetWorker set = sets.get(request.set());
      if (set == null) {
        throw new IOException("file set " + request.set() + " is not configured on this member");
      }
      return switch (request.kind()) {
        case CHUNK, WHOLE -> {
          CompletableFuture<byte[]> response = new CompletableFuture<>();
          FileSet config = set.localDirectory().fileSetConfig();
          disk.execute(
              () ->
                  SharedFileSetDependencies.completeWith(
                      response, () -> readBlobsForAuthorizedMember(senderName, config, request)));
          yield response;
        }
        case RELOAD -> {
          set.requestReload(request.offsetOrVersion());
          yield CompletableFuture.completedFuture(new byte[0]);
        }
        case VERIFY -> {
          long before = System.currentTimeMillis();
          set.execute(() -> set.scan(ScanDepth.ALL_FILES));
          yield CompletableFuture.completedFuture(
              ByteBuffer.allocate(Long.BYTES).putLong(before).array());
        }
        case DISMISS ->
            set.dismissConflictCopies()
                .thenApply(count -> ByteBuffer.allocate(Integer.BYTES).putInt(count).array());
        case STATES ->
            throw new IllegalStateException(
                "internal error: a request for member states reached the handler for a single file"
                    + " set");
      };
    } catch (IOException | RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Returns the requested file contents, but only to a member that is configured to hold the file
   * set.
   */
  private byte[] readBlobsForAuthorizedMember(
      String requestingMember, FileSet set, FileSetPeerRequest request) throws IOException {
    if (peers.membersAssignedToFileSet(set).stream()
        .noneMatch(to -> to.name().equals(requestingMember))) {
      throw new IOException(requestingMember + " is not a member of file set " + set.name());
    }
    if (!shared
        .contents()
        .areBlobsPartOfFileSet(set.name(), request.manifest(), request.hashes())) {
      throw new IOException(
          "no version of file set "
              + set.name()
              + " contains the requested hashes "
              + request.hashes());
    }
    return request.kind() == FileSetPeerRequest.FileSetRequestType.WHOLE
        ? readSmallBlobs(request.hashes())
        : shared
            .contents()
            .blobs()
            .read(
                request.hashes().get(0), request.offsetOrVersion(), FileSetPeerRequest.CHUNK_BYTES);
  }

  private byte[] readSmallBlobs(List<Hash> wanted) throws IOException {
    ByteBuffer response = ByteBuffer.allocate(FileSetPeerRequest.CHUNK_BYTES);
    for (Hash hash : wanted) {
      int maxBytes = response.remaining() - Short.BYTES;
      long size = shared.contents().blobs().size(hash);
      if (size > maxBytes || size < 0 && response.position() > 0) {
        // Return what was read so far. The requester fetches the rest later, possibly from another
        // member.
        break;
      }
      byte[] blob = shared.contents().blobs().read(hash, 0, maxBytes);
      response.putShort((short) blob.length).put(blob);
    }
    return Arrays.copyOf(response.array(), response.position());
  }
}
