package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetApplicationLifecycle;
import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.Generation;
import io.ssyncd.node.WriteOrder;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the leader's work for one dataset: makes it live (writable) on this member, takes
 * snapshots and commits them to the Raft log. Runs on the dataset's thread, unless a method says
 * otherwise.
 */
final class DatasetLeader {
  private static final Logger log = LoggerFactory.getLogger(DatasetLeader.class);
  private static final Duration HOOKS_TIMEOUT = Duration.ofSeconds(30);

  /** The maximum time that an operator's command waits for a newly elected leader's promotion. */
  private static final Duration PROMOTION_TIMEOUT = Duration.ofSeconds(10);

  private final String name;
  private final DatasetClusterGateway cluster;
  private final LocalDataset local;
  private final DatasetReplicaUpdater replicaUpdater;
  private final DatasetApplicationLifecycle applications;
  private final LocalDatasetState state;
  private volatile @Nullable LeadershipTerm latestTerm;

  /**
   * The current attempt to make the dataset writable on this member after its election; null before
   * the first attempt. A retry continues with the same object, unless the dataset's metadata in the
   * Raft log has changed.
   */
  private @Nullable DatasetTakeover takeover;

  /**
   * One period of this member's leadership.
   *
   * @param epoch the Raft log index at which the leadership began
   * @param fence tells whether this leadership still lasts
   * @param ready completes when the dataset is writable on this member, or at once if replication
   *     of the dataset has not been started
   */
  record LeadershipTerm(long epoch, WriteOrder.Fence fence, CompletableFuture<Void> ready) {}

  DatasetLeader(
      DatasetClusterGateway cluster,
      LocalDataset local,
      DatasetReplicaUpdater replicaUpdater,
      DatasetApplicationLifecycle applications,
      LocalDatasetState state) {
    this.name = local.name;
    this.cluster = cluster;
    this.local = local;
    this.replicaUpdater = replicaUpdater;
    this.applications = applications;
    this.state = state;
  }

  /**
   * Records that this member has become the leader. Any thread may call this method.
   *
   * @param epoch the Raft log index at which the leadership began
   * @param fence tells whether this leadership still lasts
   * @return a future that completes when the dataset is writable on this member, or at once if
   *     replication of the dataset has not been started
   */
  CompletableFuture<Void> beginTerm(long epoch, WriteOrder.Fence fence) {
    LeadershipTerm term = new LeadershipTerm(epoch, fence, new CompletableFuture<>());
    latestTerm = term;
    if (cluster.findCatalogue(name) == null) {
      term.ready().complete(null);
    }
    return term.ready();
  }

  /**
   * Returns the current leadership term, or null if this member is not the leader or has already
   * handed the dataset over to a newer leader.
   */
  @Nullable LeadershipTerm currentTermIfLeader() {
    LeadershipTerm term = latestTerm;
    return term != null && term.fence().holds() && term.epoch() > state.releasedToEpoch
        ? term
        : null;
  }

  /**
   * Starts replicating this member's copy of the dataset to the other members, and returns the
   * newest snapshot.
   *
   * @param restartIfAlreadyStarted whether to start over if the dataset is already replicated
   * @param scheduleCycle schedules the periodic replication. This method calls it right after
   *     committing the start to the Raft log, so that a failure in a later step does not prevent
   *     replication.
   */
  Generation startReplication(boolean restartIfAlreadyStarted, Runnable scheduleCycle)
      throws IOException {
    cluster.awaitCommittedEntriesApplied();
    DatasetCatalogue before = cluster.findCatalogue(name);
    if (before != null && !restartIfAlreadyStarted) {
      throw DatasetException.refused(
          "dataset "
              + name
              + " is already started. Use --force to restart replication from this member's"
              + " data");
    }
    LeadershipTerm term = awaitLeadershipTermOrThrow();
    local.disk.checkHostRequirements();
    local.disk.recoverInterruptedOperations(term.epoch());
    List<Generation> generations = new ArrayList<>();
    if (before == null) {
      local.promoteReplicaIfNoLiveDataset(term.epoch());
      before = cluster.findRestoredCatalogue(name);
      // Snapshots that the catalogue does not list would be pruned.
      generations.addAll(before == null ? List.of() : before.generations());
    }
    String id = local.disk.adoptExistingDataAsLiveDataset(term.epoch());
    List<DatasetSnapshot> held = local.disk.snapshots();
    generations.removeIf(each -> !held.contains(each.snapshot()));
    Generation first =
        local.takeInitialSnapshot(
            term.epoch(), before == null ? 0 : before.newestGeneration().name().number());
    long earlierBytes =
        generations.stream().mapToLong(Generation::totalWrittenBytes).max().orElse(0);
    generations.add(
        new Generation(
            first.snapshot(),
            first.takenMs(),
            first.takenMs(),
            earlierBytes + first.totalWrittenBytes()));
    cluster.commitCatalogueToRaftLog(
        name,
        before,
        new DatasetCatalogue(
            term.epoch(),
            cluster.self,
            id,
            "started with generation " + first.name(),
            generations,
            new TreeMap<>()));
    state.liveEpoch = 0;
    scheduleCycle.run();
    Generation captured = takeAndCommitSnapshot(term, DatasetSyncMode.PERIODIC);
    state.diskStatus = local.disk.diskStatus();
    return captured;
  }

  /** Takes a snapshot on request, outside the periodic schedule, and records it in the Raft log. */
  DatasetSnapshotResponse takeSnapshotOnDemand() throws IOException {
    Generation captured =
        takeAndCommitSnapshot(awaitLeadershipTermOrThrow(), DatasetSyncMode.FORCED);
    // Refresh the disk status now, so that a warning about unreplicated mounts or subvolumes
    // appears at once.
    state.diskStatus = local.disk.diskStatus();
    return new DatasetSnapshotResponse(captured, !state.diskStatus.unreplicatedPaths().isEmpty());
  }

  /**
   * Makes the dataset writable on this leader if necessary, takes a snapshot, records the snapshot
   * in the Raft log and prunes old snapshots.
   *
   * @return the newest snapshot generation, which is the previous one if the data has not changed
   */
  Generation takeAndCommitSnapshot(LeadershipTerm term, DatasetSyncMode urgency)
      throws IOException {
    DatasetCatalogue catalogue = cluster.requireCatalogue(name);
    if (catalogue.epoch() == term.epoch()
        && term.ready().isDone()
        && !local.hasLiveDataset(catalogue)) {
      state.liveEpoch = 0;
      state.takeoverFailed = local.disk.liveDatasetId() == null;
      throw DatasetException.refused(
          "the live dataset (the writable copy) was deleted or replaced. To replicate the data that"
              + " is now at its path, run ssyncdctl data start "
              + name
              + " --force");
    }
    if (state.liveEpoch != term.epoch()) {
      catalogue = startOrResumeDatasetTakeover(catalogue, term.epoch());
      log.info("Dataset {} is live (writable) on this member: {}.", name, catalogue.origin());
      state.liveEpoch = term.epoch();
      state.hasData = true;
      applications.onDatasetBecameWritable(name);
      term.ready().complete(null);
    } else {
      // The dataset is already writable on this member, but one of its child datasets may have been
      // unmounted since. Mount any such child again, because files written below its mount point
      // would otherwise not be replicated.
      local.disk.makeAvailableToApplications(term.epoch());
    }
    if (urgency == DatasetSyncMode.PERIODIC) {
      local.requireFreeSpace(catalogue, cluster::isReachableBalancer);
    }
    DatasetCatalogue next =
        catalogue
            .withNewestGeneration(local.snapshotIfChanged(catalogue, urgency))
            .withRetentionPolicyApplied(
                cluster.config, cluster.balancerMembers(), System.currentTimeMillis());
    cluster.commitCatalogueToRaftLog(name, catalogue, next);
    local.pruneObsoleteSnapshots(next, next.newestGeneration());
    return next.newestGeneration();
  }

  private DatasetCatalogue startOrResumeDatasetTakeover(DatasetCatalogue catalogue, long epoch)
      throws IOException {
    if (takeover == null || !takeover.wasStartedWithCatalogue(catalogue)) {
      takeover = new DatasetTakeover(cluster, local, replicaUpdater, catalogue);
    }
    try {
      return takeover.takeOverDataset(epoch);
    } catch (IOException e) {
      if (currentTermIfLeader() != null) {
        state.takeoverFailed = true;
      }
      throw e;
    }
  }

  /**
   * Waits until the operator's hook scripts have stopped the programs that write to the dataset. On
   * timeout, logs a warning and returns normally.
   *
   * @param abort ends the wait early by returning true
   */
  void awaitApplicationsStopped(BooleanSupplier abort) throws IOException {
    if (!BlockingWaits.pollUntil(
        () -> applications.haveApplicationsStopped() || abort.getAsBoolean(), HOOKS_TIMEOUT)) {
      log.warn(
          "Dataset {}: the hooks did not finish within {} s. Taking the dataset offline anyway.",
          name,
          HOOKS_TIMEOUT.toSeconds());
    }
  }

  private LeadershipTerm awaitLeadershipTermOrThrow() throws IOException {
    BlockingWaits.pollUntil(
        () -> currentTermIfLeader() != null || !cluster.link.leads(), PROMOTION_TIMEOUT);
    LeadershipTerm term = currentTermIfLeader();
    if (term == null) {
      throw new IOException(
          cluster.self
              + " is not the leader, and a dataset is live (writable) only on the leader. Run the"
              + " command on the leader, or run ssyncdctl switch master first");
    }
    return term;
  }
}
