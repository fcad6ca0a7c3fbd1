package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.Generation;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Performs a standby's work for one dataset: decides when the local replica may be updated from the
 * leader. {@link DatasetReplicaUpdater} does the transfer. Runs on the dataset's thread.
 */
final class DatasetStandby {
  private final String name;
  private final DatasetClusterGateway cluster;
  private final LocalDataset local;
  private final DatasetReplicaUpdater replicaUpdater;
  private final DatasetLeader leader;
  private final LocalDatasetState state;

  DatasetStandby(
      DatasetClusterGateway cluster,
      LocalDataset local,
      DatasetReplicaUpdater replicaUpdater,
      DatasetLeader leader,
      LocalDatasetState state) {
    this.name = local.name;
    this.cluster = cluster;
    this.local = local;
    this.replicaUpdater = replicaUpdater;
    this.leader = leader;
    this.state = state;
  }

  /**
   * Pulls at most one snapshot from the leader.
   *
   * @return the replica's newest snapshot; null if this member still has the writable dataset, or
   *     if the current leader has not taken over the dataset yet
   */
  @Nullable Generation syncReplica(DatasetSyncMode mode) throws IOException {
    DatasetCatalogue catalogue = cluster.requireCatalogue(name);
    if (catalogue.liveMember().equals(cluster.self)) {
      // There is nothing to pull, because this member is the former leader and still has the
      // writable dataset. The dataset stays writable until a new leader requests the handover.
      return null;
    }
    if (state.liveEpoch != 0) {
      state.liveEpoch = 0;
      leader.awaitApplicationsStopped(cluster.link::leads);
    }
    return catalogue.epoch() == cluster.currentLeaderEpoch()
        ? replicaUpdater.updateReplica(catalogue, mode)
        : null;
  }

  /**
   * Pulls the newest snapshot that the Raft log lists into this member's replica immediately, at an
   * operator's request.
   *
   * @param scheduleCycle schedules a regular replication cycle. The cycle starts only after this
   *     method returns, because it runs on the same thread.
   */
  Generation updateReplicaOnOperatorRequest(Runnable scheduleCycle) throws IOException {
    cluster.awaitCommittedEntriesApplied();
    Generation newest = cluster.requireCatalogue(name).newestGeneration();
    if (cluster.requireCatalogue(name).liveMember().equals(cluster.self)) {
      throw DatasetException.refused(
          "dataset "
              + name
              + " is live on this member (this is the writable copy), so there is nothing to"
              + " pull");
    }
    scheduleCycle.run();
    // Pull up to twice, because the first pull may only finish the interrupted transfer of an older
    // snapshot.
    for (int i = 0; i < 2; i++) {
      local.disk.recoverInterruptedOperations(cluster.currentLeaderEpoch());
      Generation held = syncReplica(DatasetSyncMode.FORCED);
      if (held != null && !newest.isAfter(held)) {
        return held;
      }
    }
    throw new IOException(
        "dataset snapshot "
            + newest.name()
            + " is not available yet, because the leader has not made the dataset writable or"
            + " taken a snapshot of it. Try again later");
  }
}
