package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.stream.TransferThrottle;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this member's replica of a dataset up to date by pulling snapshots. Runs on the dataset's
 * thread, except for {@link #cancelTransferFromEarlierEpoch}.
 */
final class DatasetReplicaUpdater {
  private static final Logger log = LoggerFactory.getLogger(DatasetReplicaUpdater.class);

  final LongAdder pulledBytes = new LongAdder();
  private final DatasetClusterGateway cluster;
  private final LocalDataset local;
  private final FullTransferFallback fallback;
  private volatile @Nullable ActiveConnection activeConnection;

  /** The connection to another standby, which is open at the same time as that to the leader. */
  private volatile @Nullable ActiveConnection standbyConnection;

  private volatile boolean livePathBlocked;

  /** Transfers from earlier epochs were cancelled, and must not continue with another member. */
  private final AtomicLong cancelledBeforeEpoch = new AtomicLong();

  /**
   * The snapshot whose transfer was interrupted; null if there is none. That transfer is resumed
   * before a newer snapshot is pulled. Over an unreliable link, always starting again with the
   * newest snapshot might never finish.
   */
  private @Nullable Generation interruptedGeneration;

  private record ActiveConnection(RemoteDatasetClient remote, long epoch) {}

  DatasetReplicaUpdater(DatasetClusterGateway cluster, LocalDataset local) {
    this.cluster = cluster;
    this.local = local;
    this.fallback = new FullTransferFallback(local.name);
  }

  /**
   * Returns a client that pulls this dataset from another member. The client is closed
   * automatically when the leader changes.
   *
   * @param epoch the Raft log index at which the current leadership began
   */
  RemoteDatasetClient connect(String member, long epoch, TransferThrottle throttle)
      throws IOException {
    RemoteDatasetClient remote =
        new RemoteDatasetClient(cluster, member, local.name, throttle, pulledBytes);
    activeConnection = new ActiveConnection(remote, epoch);
    return remote;
  }

  /**
   * Returns whether the last replication cycle failed to take this member's writable dataset
   * offline, or to roll back a replica that has diverged from the leader. A failover to this member
   * would run into the same error.
   */
  boolean hasDiskErrorThatBlocksFailover() {
    return livePathBlocked;
  }

  /**
   * Aborts the running transfer if it began under an earlier leader. That leader may have crashed,
   * and the transfer would then block for the read timeout of one minute.
   *
   * @param epoch the Raft log index at which the current leadership began
   */
  void cancelTransferFromEarlierEpoch(long epoch) {
    cancelledBeforeEpoch.accumulateAndGet(epoch, Math::max);
    closeIfFromEarlierEpoch(activeConnection, epoch);
    closeIfFromEarlierEpoch(standbyConnection, epoch);
  }

  private static void closeIfFromEarlierEpoch(@Nullable ActiveConnection connection, long epoch) {
    if (connection != null && connection.epoch() < epoch) {
      connection.remote().close();
    }
  }

  /**
   * Pulls one newer snapshot, if the leader has one, and tells the leader which snapshot the
   * replica has.
   */
  Generation updateReplica(DatasetCatalogue catalogue, DatasetSyncMode mode) throws IOException {
    boolean cleared = false;
    try {
      local.takeLiveDatasetOffline(catalogue);
      local.rollBackToLastSnapshotSharedWithLeader(catalogue, cluster.link.restoredIndex());
      cleared = true;
    } finally {
      livePathBlocked = !cleared;
    }
    Generation heldGeneration = local.findNewestCompleteGeneration(catalogue);
    if (catalogue.newestGeneration().isAfter(heldGeneration)
        || catalogue
            .newestGeneration()
            .isAfter(catalogue.newestCompleteGenerationOn(cluster.self))) {
      try (RemoteDatasetClient leader =
          connect(catalogue.liveMember(), catalogue.epoch(), cluster.throttle)) {
        Optional<OfferedGeneration> offered =
            requestRecordedOffer(leader, heldGeneration, interruptedGeneration, catalogue);
        interruptedGeneration = null;
        if (offered.isPresent()) {
          if (mode == DatasetSyncMode.PERIODIC) {
            local.requireFreeSpace(catalogue, cluster::isReachableBalancer);
          }
          heldGeneration =
              heldGeneration == null || offered.get().hasIncrementalBase(heldGeneration)
                  ? pullSnapshot(offered.get(), heldGeneration, catalogue)
                  : pullFromStandbyOrLeader(leader, offered.get(), heldGeneration, catalogue);
          leader.reportNewestLocalGeneration(heldGeneration);
        }
      }
      cluster.awaitCommittedEntriesApplied();
    }
    if (heldGeneration == null) {
      throw new IOException(
          catalogue.liveMember() + " has no complete snapshot of the dataset to send");
    }
    DatasetCatalogue now = cluster.requireCatalogue(local.name);
    // Skip pruning if the leader changed during the transfer. The new leader may have discarded the
    // snapshot that was just pulled, so the older snapshots may still be needed.
    if (now.epoch() == catalogue.epoch()) {
      local.pruneObsoleteSnapshots(now, heldGeneration);
      // Check free space even if nothing was pulled, because another dataset on this disk may need
      // the space. If less than data.min-free is left, requireFreeSpace deletes one old snapshot
      // and throws.
      if (mode == DatasetSyncMode.PERIODIC) {
        local.requireFreeSpace(now, cluster::isReachableBalancer);
      }
    }
    return heldGeneration;
  }

  /**
   * Requests a newer snapshot, and fails if the leader was replaced before it could record its
   * offer in the Raft log. The new leader could prune an unrecorded snapshot before this member
   * reports it, and the replica would then count as diverged.
   */
  private Optional<OfferedGeneration> requestRecordedOffer(
      RemoteDatasetClient leader,
      @Nullable Generation held,
      @Nullable Generation preferred,
      DatasetCatalogue catalogue)
      throws IOException {
    Optional<OfferedGeneration> offered = leader.requestNewerSnapshot(held, preferred);
    if (offered.isPresent()) {
      cluster.awaitCommittedEntriesApplied();
      if (cluster.currentLeaderEpoch() != catalogue.epoch()) {
        throw new IOException("the leader changed before the transfer began. Try again");
      }
    }
    return offered;
  }

  /**
   * Pulls a snapshot when the leader lacks this replica's newest one. That happens if the leader
   * skipped the snapshot while it was a standby. Another standby, usually the former leader, may
   * still have it as an incremental base. If none has it, or that transfer fails, this method pulls
   * from the leader. That needs an older base, to which ZFS must roll back, or a full transfer.
   */
  private Generation pullFromStandbyOrLeader(
      RemoteDatasetClient leader,
      OfferedGeneration leaderOffer,
      Generation held,
      DatasetCatalogue catalogue)
      throws IOException {
    for (ClusterLink.Member member : cluster.balancerMembers()) {
      // Ask only members that are ahead, so that two standbys do not wait for each other.
      Generation ahead = catalogue.newestCompleteGenerationOn(member.name());
      if (member.self()
          || !member.reachable()
          || member.name().equals(catalogue.liveMember())
          || ahead == null
          || !ahead.isAfter(held)) {
        continue;
      }
      boolean askingLeader = false;
      try (RemoteDatasetClient standby =
          new RemoteDatasetClient(
              cluster, member.name(), local.name, cluster.throttle, pulledBytes)) {
        standbyConnection = new ActiveConnection(standby, catalogue.epoch());
        OfferedGeneration offer =
            standby.requestNewerSnapshot(held, leaderOffer.generation()).orElse(null);
        if (offer != null && offer.hasIncrementalBase(held)) {
          // Request the same snapshot from the leader. This proves that the leader has it, and
          // records it in the Raft log, so that no member prunes it during the transfer.
          askingLeader = true;
          leaderOffer =
              requestRecordedOffer(leader, held, offer.generation(), catalogue).orElse(leaderOffer);
          askingLeader = false;
          if (leaderOffer.generation().snapshot().equals(offer.generation().snapshot())) {
            return local.pullAndVerifySnapshot(offer, catalogue);
          }
        }
      } catch (IOException e) {
        // Fall back only if the standby is at fault. If the disk is full or busy, a larger transfer
        // from the leader would fail as well.
        if (askingLeader
            || DatasetException.reasonOf(e) == DatasetException.FailureReason.FULL
            || DatasetException.reasonOf(e) == DatasetException.FailureReason.BUSY
            || catalogue.epoch()
                < Math.max(cancelledBeforeEpoch.get(), cluster.currentLeaderEpoch())) {
          throw e;
        }
        log.info(
            "Dataset {}: cannot pull an incremental update from the standby {}. This member may"
                + " need a full copy instead. Cause: {}",
            local.name,
            member.name(),
            e.getMessage());
        local.disk.recoverInterruptedOperations(catalogue.epoch());
      }
    }
    return pullSnapshot(leaderOffer, held, catalogue);
  }

  private Generation pullSnapshot(
      OfferedGeneration offered, @Nullable Generation held, DatasetCatalogue catalogue)
      throws IOException {
    try {
      fallback.pullIncrementalOrFullCopy(
          new FullTransferFallback.StartingPoint(
              catalogue.epoch(), held == null ? null : held.name()),
          offered.offer(),
          offer ->
              local.pullAndVerifySnapshot(
                  new OfferedGeneration(offered.generation(), offer), catalogue));
      return offered.generation();
    } catch (IOException e) {
      // If the connection broke, remember the snapshot so that the next attempt resumes its
      // transfer. After a local file system error (DatasetException), such as a full disk, start
      // again instead, because a newer snapshot may not cause that error.
      interruptedGeneration = e instanceof DatasetException ? null : offered.generation();
      throw e;
    }
  }
}
