package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetApplicationLifecycle;
import io.ssyncd.data.DatasetDriver;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetException.FailureReason;
import io.ssyncd.data.Generation;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.WriteOrder;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns the thread of one dataset on a balancer. Only this thread changes the dataset on disk. It
 * alternates between regular replication steps and queued requests, so the two never overlap.
 *
 * <p>{@link DatasetLeader}, {@link DatasetStandby} and {@link DatasetSnapshotRequestHandler} do the
 * work on this thread. Other threads read the outcome from {@link LocalDatasetState}.
 */
final class DatasetWorker {
  private static final Logger log = LoggerFactory.getLogger(DatasetWorker.class);
  private static final Duration MIN_RETRY_DELAY = Duration.ofMillis(500);
  private static final Duration MAX_RETRY_DELAY = Duration.ofSeconds(10);
  private static final Duration IDLE_INTERVAL = Duration.ofMinutes(1);
  private static final int MAX_PENDING_TASKS = 256;

  final DatasetReplicaUpdater replicaUpdater;
  final LongAdder failures = new LongAdder();
  private final String name;
  private final DatasetClusterGateway cluster;
  private final LocalDataset local;
  private final LocalDatasetState state = new LocalDatasetState();
  private final DatasetLeader leader;
  private final DatasetStandby standby;
  private final DatasetSnapshotRequestHandler offers;
  private final DatasetReadiness readiness;
  private final Thread thread;
  private final BlockingQueue<FutureTask<?>> pendingTasks =
      new ArrayBlockingQueue<>(MAX_PENDING_TASKS);
  private final AtomicBoolean cycleDue = new AtomicBoolean(true);
  private volatile boolean stopping;

  private final Backoff retryDelay = new Backoff(MIN_RETRY_DELAY, MAX_RETRY_DELAY);

  DatasetWorker(
      DatasetClusterGateway cluster, LocalDataset local, DatasetApplicationLifecycle applications) {
    this.name = local.name;
    this.cluster = cluster;
    this.local = local;
    this.replicaUpdater = new DatasetReplicaUpdater(cluster, local);
    this.leader = new DatasetLeader(cluster, local, replicaUpdater, applications, state);
    this.standby = new DatasetStandby(cluster, local, replicaUpdater, leader, state);
    this.offers = new DatasetSnapshotRequestHandler(cluster, local, leader, state);
    this.readiness = new DatasetReadiness(cluster, replicaUpdater, state);
    this.thread = Threads.newDaemon("data-" + name, this::run);
  }

  // ---- Methods that any thread may call ----

  void startThread() {
    thread.start();
  }

  /** Schedules a replication cycle as soon as possible. */
  void wake() {
    if (!cycleDue.getAndSet(true)) {
      var unused = submit(() -> name);
    }
  }

  /**
   * Called when this member becomes the leader.
   *
   * @param epoch the Raft log index at which the leadership began
   * @param fence tells whether this leadership still lasts
   * @return a future that completes when the dataset is writable on this member, or at once if no
   *     operator has started replication of the dataset
   */
  CompletableFuture<Void> onBecameLeader(long epoch, WriteOrder.Fence fence) {
    CompletableFuture<Void> ready = leader.beginTerm(epoch, fence);
    wake();
    return ready;
  }

  DatasetMemberStatus.LocalCopyState localCopyState() {
    return state.toReportedState();
  }

  /** Returns the failure of the last replication cycle, or null if it succeeded. */
  @Nullable Exception lastReplicationFailure() {
    return state.failure;
  }

  DatasetDriver.DiskStatus diskStatus() {
    return state.diskStatus;
  }

  /**
   * Returns whether this member could take over the dataset with up-to-date data, as of the last
   * replication cycle.
   *
   * @param leaderHasUnreplicatedPaths whether the leader's copy has nested mounts or subvolumes
   *     that are not replicated
   */
  Readiness failoverReadiness(DatasetCatalogue catalogue, boolean leaderHasUnreplicatedPaths) {
    return readiness.evaluateFailoverReadiness(catalogue, leaderHasUnreplicatedPaths);
  }

  /**
   * Forgets that this member failed to take over the dataset, so that the member may try again.
   * Called once the dataset is writable on the current leader.
   */
  void clearTakeoverFailure() {
    state.takeoverFailed = false;
  }

  /**
   * Returns whether the Raft log names this member as the holder of the writable dataset, and no
   * newer leader has asked this member to hand the dataset over yet.
   */
  boolean stillHoldsLiveDataset() {
    DatasetCatalogue catalogue = cluster.findCatalogue(name);
    return catalogue != null
        && catalogue.liveMember().equals(cluster.self)
        && state.releasedToEpoch <= catalogue.epoch();
  }

  Future<Generation> submitStartReplication(boolean restartIfAlreadyStarted) {
    return submit(() -> leader.startReplication(restartIfAlreadyStarted, this::wake));
  }

  Future<DatasetSnapshotResponse> submitTakeSnapshot() {
    return submit(leader::takeSnapshotOnDemand);
  }

  Future<Generation> submitPullSnapshot() {
    return submit(() -> standby.updateReplicaOnOperatorRequest(this::wake));
  }

  Future<List<String>> submitDropPreservedCopy(String preservedCopy, boolean dryRun) {
    return submit(
        () -> {
          List<String> gone = local.disk.dropPreservedCopy(preservedCopy, dryRun);
          state.diskStatus = local.disk.diskStatus();
          return gone;
        });
  }

  /**
   * Queues another member's request for a newer snapshot on the dataset's thread. See {@link
   * DatasetSnapshotRequestHandler#offerNewerSnapshot}.
   */
  Future<Optional<OfferedGeneration>> submitRequestForNewerSnapshot(
      String member,
      @Nullable Generation requesterNewest,
      @Nullable Generation generationToResume) {
    return submit(() -> offers.offerNewerSnapshot(member, requesterNewest, generationToResume));
  }

  /**
   * Queues a new leader's request to hand over the dataset. The dataset's worker thread then takes
   * the dataset offline and offers its final snapshot; see {@link
   * DatasetSnapshotRequestHandler#takeOfflineAndOfferFinalSnapshot}.
   *
   * @param epoch the Raft log index at which the new leadership began
   * @param catalogue the new leader's copy of the dataset's metadata
   */
  Future<Optional<OfferedGeneration>> submitHandoverToNewLeader(
      long epoch, DatasetCatalogue catalogue) {
    return submit(() -> offers.takeOfflineAndOfferFinalSnapshot(epoch, catalogue));
  }

  /** Stops the periodic replication cycles. Requests from other members are still served. */
  void stopPeriodicReplication() {
    stopping = true;
    replicaUpdater.cancelTransferFromEarlierEpoch(Long.MAX_VALUE);
  }

  void close() {
    thread.interrupt();
    pendingTasks.forEach(task -> task.cancel(false));
  }

  private <T> Future<T> submit(Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    return pendingTasks.offer(task)
        ? task
        : CompletableFuture.failedFuture(
            new IOException(
                MAX_PENDING_TASKS + " requests are already pending for dataset " + name));
  }

  // ---- Methods that run on the dataset's thread ----

  private void run() {
    long nextNanos = System.nanoTime();
    try {
      while (true) {
        if (cycleDue.getAndSet(false) || System.nanoTime() - nextNanos >= 0) {
          local.disk.beginReplicationCycle();
          Duration pause = stopping ? IDLE_INTERVAL : runCycleAndGetNextDelay();
          nextNanos = System.nanoTime() + pause.toNanos();
        }
        FutureTask<?> task = pendingTasks.poll(nextNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        if (task != null) {
          local.disk.beginReplicationCycle();
          task.run();
        }
      }
    } catch (InterruptedException e) {
      log.debug("Dataset {}: replication has stopped.", name);
    }
  }

  /** Runs one replication cycle, and returns the delay until the next one. */
  private Duration runCycleAndGetNextDelay() {
    long epoch = cluster.currentLeaderEpoch();
    long began = System.nanoTime();
    try {
      Duration pause = runReplicationCycle();
      state.failure = null;
      retryDelay.reset();
      return pause;
    } catch (IOException | RuntimeException e) {
      if (stopping || epoch != cluster.currentLeaderEpoch()) {
        log.debug(
            "Dataset {}: a leader change or shutdown interrupted the current operation.", name, e);
        return MIN_RETRY_DELAY;
      }
      Exception before = state.failure;
      if (before == null || !Objects.equals(before.getMessage(), e.getMessage())) {
        log.warn("Dataset {}: {}", name, e.getMessage(), e instanceof IOException ? null : e);
      }
      state.failure = e;
      failures.increment();
      retryDelay.increase();
      // After a full disk, wait at least the maximum retry delay instead of backing off gradually.
      // Space is freed slowly, and each early retry would fill the disk again.
      return DatasetException.reasonOf(e) == FailureReason.FULL
          ? MAX_RETRY_DELAY.plusNanos(System.nanoTime() - began)
          : retryDelay.currentDelay();
    }
  }

  private Duration runReplicationCycle() throws IOException {
    if (cluster.findCatalogue(name) == null) {
      local.disk.checkHostRequirements();
      return IDLE_INTERVAL;
    }
    try {
      cluster.awaitCommittedEntriesApplied();
    } catch (IOException e) {
      // Log at debug level only, because a separate warning already reports the missing quorum.
      log.debug("Dataset {}: replication is paused until there is a quorum.", name, e);
      return MIN_RETRY_DELAY;
    }
    recoverAndInspectLocalCopy();
    DatasetLeader.LeadershipTerm now = leader.currentTermIfLeader();
    try {
      if (now != null) {
        long began = System.nanoTime();
        leader.takeAndCommitSnapshot(now, DatasetSyncMode.PERIODIC);
        // Followers expect one snapshot per interval, so shorten the delay by the time that this
        // snapshot took. Still wait at least a quarter of the interval, even if the disk is slow.
        Duration every = cluster.config.snapshotInterval();
        return Collections.max(
            List.of(every.minusNanos(System.nanoTime() - began), every.dividedBy(4)));
      }
      Generation heldGeneration = standby.syncReplica(DatasetSyncMode.PERIODIC);
      if (heldGeneration != null) {
        state.hasData = true;
      }
      return cluster.link.leads()
              || (heldGeneration != null
                  && cluster.requireCatalogue(name).newestGeneration().isAfter(heldGeneration))
          ? MIN_RETRY_DELAY
          : IDLE_INTERVAL;
    } finally {
      state.diskStatus = local.disk.diskStatus();
    }
  }

  private void recoverAndInspectLocalCopy() throws IOException {
    DatasetCatalogue catalogue = cluster.requireCatalogue(name);
    try {
      // Check that the disk and the zfs or btrfs program are still available. A standby checks in
      // every cycle, because it would not otherwise notice their loss while idle. A leader with a
      // writable dataset checks only after a failed cycle.
      if (state.liveEpoch == 0 || state.failure != null) {
        local.disk.checkHostRequirements();
      }
      local.disk.recoverInterruptedOperations(catalogue.epoch());
      // Usable data is either a complete replica, or the writable dataset whose ID is in the Raft
      // log. The current leader's writable dataset counts even with another ID, which means that an
      // operator has replaced it. This lets the member stay leader until the operator restarts
      // replication with "ssyncdctl data start --force".
      String id = catalogue.liveMember().equals(cluster.self) ? local.disk.liveDatasetId() : null;
      state.hasData =
          (id != null
                  && (catalogue.epoch() == cluster.currentLeaderEpoch()
                      || id.equals(catalogue.liveDatasetId())))
              || local.findNewestCompleteGeneration(catalogue) != null;
    } catch (IOException e) {
      state.hasData = false;
      state.liveEpoch = 0;
      throw e;
    } finally {
      state.inspected = true;
    }
  }
}
