package io.ssyncd.directories.replica;

import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.Staging;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.disk.Watcher;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.HeldTable.Wait;
import io.ssyncd.directories.replica.Publisher.Caller;
import io.ssyncd.directories.replica.Scanner.Depth;
import io.ssyncd.files.tree.FileSetMountTable;
import io.ssyncd.log.concurrent.Threads;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the threads of one open directory. Each kind of work that can take long has its own thread,
 * so that no large file, scan or hung peer delays a new small file. The threads end when the {@link
 * Store} stops.
 */
final class Replica implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Replica.class);

  /** Under steady writes, this pause lets many files share one commit. */
  private static final long COMMIT_PAUSE_MS = 40;

  private static final int MEDIUM_FILES_PER_COMMIT = 8;
  private static final int OLD_FILES_PER_COMMIT = 64;
  private static final long NEW_DIRECTORIES_SCAN_MS = 200;
  private static final long UNWATCHED_SCAN_MS = 60_000;

  /** Limits the time that each supervision spends on removing tombstones. */
  private static final long SWEEP_MS = 100;

  private static final long CLEANUP_MS = 60_000;
  private static final long LAZY_COMMIT_MS = 5_000;
  private static final long MOUNT_CHECK_MS = 5_000;
  private static final Duration TOMBSTONE_RETENTION = Duration.ofDays(90);

  final Store store;
  final HeldChanges heldChanges;
  final Restorer restorer;
  final Verifier verifier;
  final CopyChoice choice;
  final StatusReporter reporter;
  private final DirectoryNetwork network;
  private final Watcher watcher = new Watcher();
  private final Publisher publisher;
  private final KeptFiles keptFiles;
  private final ConflictBackups backups;
  private final PrefixCheck prefixCheck;
  private final Receiver receiver;
  private final TopDirectory top;
  private final Feed feed;
  private final Map<String, PeerReader> peers = new ConcurrentHashMap<>();
  private volatile long firstScanEnded = Long.MAX_VALUE;
  private long lastCommit = Store.now();
  private long nextMountCheck;
  private boolean trashChecked;
  private Set<String> mounts = Set.of();

  Replica(
      Store store,
      DirectoryNetwork network,
      LongAdder fetchedBytes,
      Path backupDirectory,
      long logMinFreeBytes) {
    this.store = store;
    this.network = network;
    this.prefixCheck = new PrefixCheck(store, network);
    this.publisher = new Publisher(store, watcher, new RestoreDetector(store, prefixCheck));
    this.keptFiles = new KeptFiles(store);
    this.backups = new ConflictBackups(store, keptFiles, backupDirectory, logMinFreeBytes);
    this.heldChanges = new HeldChanges(store, publisher, keptFiles);
    this.receiver = new Receiver(store, publisher, keptFiles, network, fetchedBytes);

    this.restorer = new Restorer(store, publisher, keptFiles, backups, network, fetchedBytes);
    this.choice = new CopyChoice(store, network);
    this.verifier = new Verifier(store, network);
    this.reporter = new StatusReporter(store, publisher, watcher, peers.values(), fetchedBytes);
    this.top = new TopDirectory(store);
    this.feed = new Feed(store, publisher, reporter, top);
  }

  /** Completes the changes that a crash interrupted, and then starts to replicate. */
  void start() {
    run("watch", this::watch);
    try (Tree tree = store.openTree()) {
      Staging staging = new Staging(tree, store.throttle);
      store.runLocked(
          () -> {
            new IntentRunner(store, keptFiles, tree, staging).recover();
            staging.clean(/* temporaryToo= */ true);
          });
    }
    run("scan", this::scanPeriodically);
    repeat("publish", this::publishChanges);
    repeat("scan-new", () -> scanTrees(publisher.newDirectories, NEW_DIRECTORIES_SCAN_MS));
    repeat("scan-large", () -> scanTrees(publisher.largeTrees, Integer.MAX_VALUE));
    repeat(
        "hash-old",
        () -> publisher.inspect(publisher.oldFiles.take(OLD_FILES_PER_COMMIT), Caller.LARGE_FILES));
    repeat(
        "hash",
        () ->
            publisher.inspect(
                publisher.mediumFiles.take(MEDIUM_FILES_PER_COMMIT), Caller.LARGE_FILES));
    repeat("hash-big", () -> publisher.inspect(publisher.bigFiles.take(1), Caller.LARGE_FILES));
    repeat("delete", heldChanges::publishWhenQuiet);
    repeat("fetch", () -> fetchPending(false, receiver.mediumPending));
    repeat("fetch-big", () -> fetchPending(true, receiver.bigPending));
    repeat("clean", this::cleanUp);
    repeat("back-up", backups::maintain);
  }

  private void run(String name, Store.Task task) {
    Threads.startDaemon(
        "directory-" + store.config.name() + "-" + name,
        () -> {
          try {
            task.run();
          } catch (IOException | RuntimeException e) {
            store.stop(e);
          }
        });
  }

  private void repeat(String name, Store.Task task) {
    run(
        name,
        () -> {
          while (store.failure() == null) {
            task.run();
          }
        });
  }

  private void watch() {
    Watcher.Listener listener =
        new Watcher.Listener() {
          @Override
          public void changed(String path, boolean newDirectory, boolean renamed) {
            publisher.changed(path, newDirectory, renamed);
          }

          @Override
          public void eventsLost() {
            publisher.requestScan();
          }

          @Override
          public void unmounted() {
            store.reopen("the directory was unmounted");
          }
        };
    try (watcher) {
      while (store.failure() == null) {
        watcher.deliverEvents(listener);
        // The kernel merges the repeated events of a file that is being written meanwhile.
        Signal.pause(5);
      }
    }
  }

  private void publishChanges() {
    List<Change> batch = publisher.changes.take(Store.BATCH);
    publisher.inspect(batch, Caller.EVENTS);
    if (!batch.isEmpty() && batch.size() < Store.BATCH) {
      Signal.pause(COMMIT_PAUSE_MS);
    }
  }

  private void scanTrees(ChangeQueue queue, long maxMs) {
    List<Change> batch = queue.take(Store.BATCH);
    long deadline = Store.now() + maxMs;
    if (!batch.isEmpty()) {
      try (Scanner scanner =
          new Scanner(store, publisher, watcher, Wait.QUEUED_WORK, batch.get(0).due)) {
        batch.forEach(each -> scanner.scanUntil(each.path, Depth.ALL_SUBDIRECTORIES, deadline));
      }
    }
  }

  private void scanPeriodically() {
    try (Scanner scanner =
        new Scanner(store, publisher, watcher, Wait.END_OF_SCAN, publisher.unscannedSince())) {
      scanner.resume();
    }
    long nextFullScan = 0;
    long nextUnwatchedScan = 0;

    while (store.failure() == null) {
      boolean requested = publisher.scanRequested.await(nextFullScan == 0 ? 0 : 1_000);
      boolean unwatchedDue = Store.now() >= nextUnwatchedScan;
      if (requested
          || Store.now() >= nextFullScan
          || publisher.failures.needsScan()
          || (unwatchedDue && watcher.hasRefusedDirectories())) {
        long since = Math.min(Store.now(), publisher.unscannedSince());
        publisher.fullScanStarted();
        scan(List.of(""), Depth.ALL_SUBDIRECTORIES, since);
        watcher.fullScanEnded();
        publisher.fullScanEnded();
        firstScanEnded = Math.min(firstScanEnded, Store.now());
        nextFullScan = Store.now() + store.config.rescan().toMillis();
        nextUnwatchedScan = Store.now() + UNWATCHED_SCAN_MS;
      } else if (unwatchedDue) {
        scan(watcher.unwatched(), Depth.CHANGED_ENTRIES, Store.now());
        nextUnwatchedScan = Store.now() + UNWATCHED_SCAN_MS;
      }
    }
  }

  private void scan(List<String> directories, Depth depth, long since) {
    try (Scanner scanner = new Scanner(store, publisher, watcher, Wait.END_OF_SCAN, since)) {
      directories.forEach(each -> scanner.scan(each, depth));
    }
    // The deferred changes may be the targets of renames, so they precede the release of deletions.
    publisher.restoreDetector.finish();
    publisher.releaseDeferred();
    store.runLocked(
        () -> {
          heldChanges.scanEnded();
          if (store.index.get(Variable.FIRST_SCAN_ENDED) == 0) {
            store.index.set(Variable.FIRST_SCAN_ENDED, System.currentTimeMillis());
          }
        });

    publisher.heldChanged.raise();
    // The cause of a failure may have gone without an event.
    publisher.failures.paths().stream()
        .filter(path -> !path.isEmpty())
        .forEach(path -> publisher.changed(path, true, false));
  }

  private void fetchPending(boolean big, Signal added) {
    boolean worked = false;
    for (PeerReader reader : peers.values()) {
      worked |= reader.isConnected() && receiver.retry(reader.peer, big, reader.isCaughtUp());
    }
    if (!worked) {
      added.await(big ? 1_000 : 250);
    }
  }

  private void cleanUp() {
    while (store.locked(() -> store.index.entries.addChecksums(Store.BATCH))) {
      store.throttleOrStop();
    }
    try {
      if (store.locked(() -> store.index.get(Variable.KEPT_UNREAD)) != 0) {
        keptFiles.readCatalogues();
      }
      if (!trashChecked) {
        trashChecked = true;
        keptFiles.forgetMissing(/* trashToo= */ true);
      }
      Signal.pause(CLEANUP_MS);
      keptFiles.expireTrash();
      keptFiles.forgetMissing(/* trashToo= */ false);
      try (Tree tree = store.openTree()) {
        new Staging(tree, store.throttle).clean(/* temporaryToo= */ false);
      }
    } catch (IOException e) {
      log.warn(
          "Directory {}: cannot clean up .ssyncd, and will try again: {}",
          store.config.name(),
          e.getMessage());
      Signal.pause(CLEANUP_MS);
    }
    List<String> members = network.peers();
    long before = System.currentTimeMillis() - TOMBSTONE_RETENTION.toMillis();
    while (store.locked(
            () ->
                store.index.entries.expireTombstones(
                    before, store.index.acknowledgedByAll(members), Store.BATCH))
        > 0) {
      store.throttleOrStop();
    }
    store.runLocked(
        () ->
            store.index.pending.peers().stream()
                .filter(peer -> !members.contains(peer))
                .forEach(store.index.pending::removePeer));
  }

  /** Follows the member list, checks the marker and updates the status. Call this every second. */
  void supervise() throws IOException {
    inspectChangedMounts();
    List<String> members = network.peers();
    peers.keySet().retainAll(members);
    store.partlyReadPeers.retainAll(members);
    store.incompleteRelays.retainAll(members);
    for (String member : members) {
      if (!peers.containsKey(member)) {
        PeerReader reader = new PeerReader(member, store, receiver, top, network);
        peers.put(member, reader);
        run(
            "from-" + member,
            () -> {
              while (store.failure() == null && reader.equals(peers.get(member))) {
                reader.poll();
              }
            });
      }
    }
    try (Tree tree = store.openTree()) {
      top.observe(tree);
      store.runLocked(
          () -> {
            store.requireOriginalMarker(tree);
            if (publisher.inspectedUntil() > firstScanEnded) {
              store.index.set(Variable.INDEXED, 1);
            }
            recordCaughtUp();
            if (store.index.hasChanges() && Store.now() - lastCommit > LAZY_COMMIT_MS) {
              store.commit(tree);
              lastCommit = Store.now();
            }
          });
    }
    // The directory may have been deleted and copied back, with its marker and its inode number.
    if (!publisher.scanning && !watcher.knows("")) {
      publisher.requestScan();
    }
    sweepTombstones();
    // The files that users write on this member need space too.
    reporter.belowMinFree = !keptFiles.evictor.makeRoom(1);
    keptFiles.evictor.freeInodes();
    receiver.setFailedCount(reporter.refresh());
  }

  /**
   * After a crash, the lag counts from {@link Variable#CAUGHT_UP}. Each update costs a commit, so
   * an idle member lets it age by half of {@code max-lag}. The caller holds the lock.
   */
  private void recordCaughtUp() {
    long recorded = store.index.get(Variable.CAUGHT_UP);
    long actual = reporter.waitingSince();
    if (store.index.get(Variable.CHANGED) > recorded
        || actual - Store.fromWallClock(recorded) > store.config.maxLag().toMillis() / 2) {
      store.setCaughtUp(actual);
    }
  }

  /** Removes the tombstones of short-lived entries that all peers have. */
  private void sweepTombstones() {
    long installed =
        peers.values().stream()
            .mapToLong(each -> each.tombstonesAcknowledged)
            .min()
            .orElse(Long.MAX_VALUE);
    long end = Store.now() + SWEEP_MS;
    while (Store.now() < end
        && store.locked(
            () ->
                installed > store.index.get(Variable.SWEPT)
                    && store.index.entries.sweepTombstones(installed, Store.BATCH))) {
      store.throttleOrStop();
    }
  }

  /** A mount inside the tree causes no inotify event. */
  private void inspectChangedMounts() throws IOException {
    if (Store.now() >= nextMountCheck && Files.isDirectory(store.config.path())) {
      nextMountCheck = Store.now() + MOUNT_CHECK_MS;
      Set<String> before = mounts;
      mounts = FileSetMountTable.mountPointsBelow(store.config.path().toRealPath());
      Stream.concat(before.stream(), mounts.stream())
          .filter(path -> before.contains(path) != mounts.contains(path))
          .map(RawPaths::fromText)
          .filter(RawPaths::isValid)
          .forEach(path -> publisher.changed(path, true, false));
    }
  }

  void handle(String peer, DataInputStream in, DataOutputStream out) throws IOException {
    int type = in.readUnsignedByte();
    switch (type) {
      case Protocol.POLL -> feed.poll(peer, in, out);
      case Protocol.FETCH -> feed.fetch(in, out);
      case Protocol.LIST_KEPT -> restorer.servePage(in, out);
      case Protocol.FETCH_KEPT -> restorer.serveContents(in, out);
      case Protocol.DISMISS, Protocol.DELETE_KEPT -> restorer.serveDiscard(type, in, out);
      case Protocol.DIGEST_TREE, Protocol.DESCRIBE_GROUPS, Protocol.DESCRIBE_PATHS ->
          verifier.serve(type, in, out);
      case Protocol.CHOOSE -> choice.serve(in, out);
      case Protocol.COMPARE_PREFIX -> prefixCheck.serve(in, out);
      default -> throw new IOException(Protocol.UNSUPPORTED + type);
    }
  }

  @Override
  public void close() {
    try (network) {
      store.close(reporter.waitingSince(), publisher.isIdle());
    }
  }
}
