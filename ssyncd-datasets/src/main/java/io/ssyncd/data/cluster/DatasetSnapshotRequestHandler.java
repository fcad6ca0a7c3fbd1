package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import java.io.IOException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Serves other members' requests for the snapshots of one dataset. Runs on the dataset's thread.
 */
final class DatasetSnapshotRequestHandler {
  private final String name;
  private final DatasetClusterGateway cluster;
  private final LocalDataset local;
  private final DatasetLeader leader;
  private final LocalDatasetState state;

  DatasetSnapshotRequestHandler(
      DatasetClusterGateway cluster,
      LocalDataset local,
      DatasetLeader leader,
      LocalDatasetState state) {
    this.name = local.name;
    this.cluster = cluster;
    this.local = local;
    this.leader = leader;
    this.state = state;
  }

  /**
   * Returns a snapshot that is newer than the requesting member's, if any. The leader first records
   * the planned transfer in the Raft log, so that the snapshot is not pruned during the transfer.
   *
   * @param requesterNewest the newest snapshot that the requesting member has
   * @param generationToResume a snapshot whose interrupted transfer the requesting member wants to
   *     resume
   */
  Optional<OfferedGeneration> offerNewerSnapshot(
      String member, @Nullable Generation requesterNewest, @Nullable Generation generationToResume)
      throws IOException {
    DatasetCatalogue catalogue = cluster.requireCatalogue(name);
    boolean preferredAvailable =
        generationToResume != null
            && generationToResume.isAfter(requesterNewest)
            && catalogue.baseSnapshotsNeededByReplicas().contains(generationToResume.name())
            && local.disk.snapshots().contains(generationToResume.snapshot());
    Generation complete =
        preferredAvailable
            ? generationToResume
            : catalogue.newestGeneration().isAfter(requesterNewest)
                ? local.findNewestCompleteGeneration(catalogue)
                : null;
    Generation newer = complete != null && complete.isAfter(requesterNewest) ? complete : null;
    if (catalogue.liveMember().equals(cluster.self)
        && catalogue.epoch() == cluster.currentLeaderEpoch()) {
      cluster.commitCatalogueToRaftLog(
          name,
          catalogue,
          catalogue.withUpdatedReplicaState(
              member, requesterNewest, newer, System.currentTimeMillis()));
    }
    return createSnapshotOffer(newer);
  }

  /**
   * Takes the writable dataset offline at a new leader's request, and returns its final snapshot
   * for that leader to pull.
   *
   * @param epoch the Raft log index at which the new leadership began
   * @param catalogue the new leader's copy of the dataset's replicated metadata, needed because
   *     this member may have stopped Raft already
   */
  Optional<OfferedGeneration> takeOfflineAndOfferFinalSnapshot(
      long epoch, DatasetCatalogue catalogue) throws IOException {
    leader.awaitApplicationsStopped(() -> epoch < cluster.currentLeaderEpoch());
    if (epoch < Math.max(cluster.currentLeaderEpoch(), state.releasedToEpoch)) {
      throw new IOException(
          "the request comes from a former leader; another leader has taken over (the request"
              + " has epoch "
              + epoch
              + ")");
    }
    state.releasedToEpoch = epoch;
    state.liveEpoch = 0;
    local.disk.recoverInterruptedOperations(epoch);
    return createSnapshotOffer(local.takeOfflineForHandover(catalogue));
  }

  private Optional<OfferedGeneration> createSnapshotOffer(@Nullable Generation generation)
      throws IOException {
    return generation == null
        ? Optional.empty()
        : Optional.of(
            new OfferedGeneration(generation, local.disk.createSnapshotOffer(generation.name())));
  }
}
