package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetException.FailureReason;
import io.ssyncd.node.Readiness;
import java.time.Duration;

/**
 * Decides whether this member could take over a dataset with up-to-date data after a failover.
 * Thread-safe, and never accesses the disk.
 */
final class DatasetReadiness {
  private final DatasetClusterGateway cluster;
  private final DatasetReplicaUpdater replicaUpdater;
  private final LocalDatasetState state;

  /**
   * Checks the age of the local replica. It is not thread-safe, so use it only inside {@code
   * synchronized (ageCheck)}.
   */
  private final ReplicaAgeCheck ageCheck;

  DatasetReadiness(
      DatasetClusterGateway cluster,
      DatasetReplicaUpdater replicaUpdater,
      LocalDatasetState state) {
    this.cluster = cluster;
    this.replicaUpdater = replicaUpdater;
    this.state = state;
    this.ageCheck = new ReplicaAgeCheck(cluster.config.snapshotInterval());
  }

  /**
   * Returns whether this member is ready to take over the dataset, as of the last replication
   * cycle.
   *
   * @param leaderHasUnreplicatedParts whether the leader's copy has nested mounts or subvolumes
   *     that are not replicated
   */
  Readiness evaluateFailoverReadiness(
      DatasetCatalogue catalogue, boolean leaderHasUnreplicatedParts) {
    Exception lastFailure = state.failure;
    Readiness replicaReadiness;
    synchronized (ageCheck) {
      replicaReadiness =
          ageCheck.evaluateFailoverReadiness(
              catalogue,
              cluster.self,
              replicaUpdater.pulledBytes.sum(),
              lastFailure != null,
              System.nanoTime());
    }
    if (!state.hasData) {
      return Readiness.unavailable("this member has no complete replica");
    }
    if (state.takeoverFailed) {
      return Readiness.unavailable(
          "the dataset failed to go live (become the writable copy) on this member");
    }
    if (state.liveEpoch == 0
        && lastFailure != null
        && DatasetException.reasonOf(lastFailure) == FailureReason.BUSY) {
      return Readiness.unavailable(
          "the dataset is still in use by a process or a mount (data-busy)");
    }
    if (!catalogue.liveMember().equals(cluster.self)) {
      if (!state.diskStatus.promotionBlockers().isEmpty()
          || (lastFailure != null && replicaUpdater.hasDiskErrorThatBlocksFailover())) {
        return Readiness.unavailable(
            "the dataset would fail to go live (become writable) if this member became leader"
                + " (data-failed)");
      }
      if (leaderHasUnreplicatedParts) {
        replicaReadiness =
            replicaReadiness.worseOf(
                Readiness.notReady(
                    "the replica lacks the subvolumes or mounts that are nested in the dataset on "
                        + catalogue.liveMember()
                        + " (data-nested)"));
      }
    }
    return state.inspected
        ? replicaReadiness
        : replicaReadiness.worseOf(
            Readiness.catchingUp(
                "ssyncd has not yet checked this member's replica of the dataset",
                0,
                Duration.ZERO));
  }
}
