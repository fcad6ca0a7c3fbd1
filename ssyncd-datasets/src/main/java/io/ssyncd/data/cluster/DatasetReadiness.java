package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetException.Reason;
import io.ssyncd.node.Readiness;
import java.time.Duration;

/**
 * Decides whether a dataset could go live on this member with current data. Any thread may call it,
 * and it never accesses the disk.
 */
final class DatasetReadiness {
  private final DatasetClusterAccess cluster;
  private final DatasetReplicaUpdater follower;
  private final LocalDatasetState state;

  /** Is guarded by its own monitor. */
  private final ReplicaAgeCheck age;

  DatasetReadiness(
      DatasetClusterAccess cluster, DatasetReplicaUpdater follower, LocalDatasetState state) {
    this.cluster = cluster;
    this.follower = follower;
    this.state = state;
    this.age = new ReplicaAgeCheck(cluster.config.snapshotInterval());
  }

  /**
   * Returns the readiness as of the last replication step.
   *
   * @param incomplete whether the live dataset contains nested data that is not replicated
   */
  Readiness evaluate(DatasetCatalogue catalogue, boolean incomplete) {
    Exception lastFailure = state.failure;
    Readiness copy;
    synchronized (age) {
      copy =
          age.evaluate(
              catalogue,
              cluster.self,
              follower.pulledBytes.sum(),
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
        && DatasetException.reasonOf(lastFailure) == Reason.BUSY) {
      return Readiness.unavailable(
          "the dataset is still in use by a process or a mount (data-busy)");
    }
    if (!catalogue.liveMember().equals(cluster.self)) {
      if (!state.diskStatus.obstacles().isEmpty()
          || (lastFailure != null && follower.isLivePathBlocked())) {
        return Readiness.unavailable(
            "the dataset would fail to go live (become writable) if this member became leader"
                + " (data-failed)");
      }
      if (incomplete) {
        copy =
            copy.worseOf(
                Readiness.notReady(
                    "the replica lacks the subvolumes or mounts that are nested in the dataset on "
                        + catalogue.liveMember()
                        + " (data-nested)"));
      }
    }
    return state.inspected
        ? copy
        : copy.worseOf(
            Readiness.catchingUp(
                "ssyncd has not yet checked this member's replica of the dataset",
                0,
                Duration.ZERO));
  }
}
