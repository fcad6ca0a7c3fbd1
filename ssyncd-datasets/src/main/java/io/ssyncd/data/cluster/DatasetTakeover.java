package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.stream.TransferThrottle;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves a dataset to a new leader: pulls the newest snapshot from the reachable members, records
 * the takeover in the Raft log, and makes the dataset writable. One instance covers all attempts of
 * one failover.
 *
 * <p>If the old leader's final snapshot cannot be pulled for 10 s, or an incremental transfer fails
 * twice, this member hands leadership over. If it cannot, or the old leader's daemon has exited, it
 * uses the newest snapshot that a reachable member has. During a takeover, {@code data.limit}
 * applies to each dataset separately.
 */
final class DatasetTakeover {
  private static final Logger log = LoggerFactory.getLogger(DatasetTakeover.class);

  /** How long a failing pull is retried while the source member is still reachable through Raft. */
  private static final Duration RETRY_TIMEOUT = Duration.ofSeconds(10);

  private static final Duration RETRY_DELAY = Duration.ofMillis(500);

  private final DatasetClusterGateway cluster;
  private final LocalDataset local;
  private final DatasetReplicaUpdater replicaUpdater;
  private final DatasetCatalogue catalogue;

  /**
   * Limits the transfers of this failover. Regular replication uses another throttle, so that its
   * long transfers cannot delay the failover while the dataset is offline.
   */
  private final TransferThrottle throttle;

  private long epoch;
  private boolean yieldedOnce;
  private @Nullable Generation newestLocal;

  private interface SnapshotOfferFetcher {
    Optional<OfferedGeneration> send(RemoteDatasetClient remote) throws IOException;
  }

  DatasetTakeover(
      DatasetClusterGateway cluster,
      LocalDataset local,
      DatasetReplicaUpdater replicaUpdater,
      DatasetCatalogue catalogue) {
    this.cluster = cluster;
    this.local = local;
    this.replicaUpdater = replicaUpdater;
    this.catalogue = catalogue;
    this.throttle = new TransferThrottle(cluster.config.streams(), cluster.config.bytesPerSecond());
  }

  boolean wasStartedWithCatalogue(DatasetCatalogue expectedCatalogue) {
    return catalogue.equals(expectedCatalogue);
  }

  /**
   * Makes the dataset writable on this new leader, and returns the dataset's updated metadata. The
   * takeover is committed to the Raft log first. A deposed leader cannot commit, and so cannot make
   * its copy writable.
   *
   * @param leaderEpoch the Raft log index at which this member's leadership began
   */
  DatasetCatalogue takeOverDataset(long leaderEpoch) throws IOException {
    epoch = leaderEpoch;
    boolean wasLiveLocally = catalogue.liveMember().equals(cluster.self);
    DatasetCatalogue next;
    if (wasLiveLocally && local.hasLiveDataset(catalogue)) {
      next = catalogue.withEpoch(epoch);
    } else {
      Generation from = updateReplicaFromPeers(wasLiveLocally);
      next =
          catalogue.afterFailover(
              epoch,
              cluster.self,
              local.beginPromotion(from, catalogue),
              from,
              System.currentTimeMillis());
    }
    cluster.commitCatalogueToRaftLog(local.name, catalogue, next);
    local.disk.makeAvailableToApplications(epoch);
    return next;
  }

  private Generation updateReplicaFromPeers(boolean wasWritableOnThisMember) throws IOException {
    local.takeLiveDatasetOffline(catalogue);
    local.rollBackToLastSnapshotSharedWithLeader(catalogue, cluster.link.restoredIndex());
    newestLocal =
        wasWritableOnThisMember
            ? local.findFinalSnapshotForHandover(catalogue)
            : findNewestLocalGeneration();
    if (newestLocal == null) {
      // This member has no replica, so it needs a slow full transfer. Do that transfer before
      // asking the previous leader to take the dataset offline, so that the transfer does not
      // lengthen the outage.
      pullNewestSnapshotFromPeers();
    }
    if (!wasWritableOnThisMember) {
      // Ask the previous leader to hand over the dataset even if it no longer responds through
      // Raft. A daemon that is shutting down stops Raft first and then waits for this request.
      pullSnapshotFromMember(
          catalogue.liveMember(), remote -> remote.requestDatasetHandover(epoch, catalogue));
    }
    pullNewestSnapshotFromPeers();
    if (newestLocal == null) {
      throw new IOException("no reachable member has a complete replica");
    }
    return newestLocal;
  }

  /**
   * Returns the newest complete snapshot on this disk, or null if there is none.
   *
   * <p>A snapshot pulled during this failover counts even if the Raft log does not list it. Its
   * sender may have become unreachable, so this disk may have the only available copy.
   */
  private @Nullable Generation findNewestLocalGeneration() throws IOException {
    return newestLocal != null && local.disk.snapshots().contains(newestLocal.snapshot())
        ? newestLocal
        : local.findNewestCompleteGeneration(catalogue);
  }

  private void pullNewestSnapshotFromPeers() throws IOException {
    for (ClusterLink.Member member : cluster.balancerMembers()) {
      if (!member.self()
          && member.reachable()
          && catalogue.newestGeneration().isAfter(newestLocal)) {
        pullSnapshotFromMember(
            member.name(), remote -> remote.requestNewerSnapshot(newestLocal, null));
      }
    }
  }

  private void pullSnapshotFromMember(String member, SnapshotOfferFetcher request)
      throws IOException {
    Long retryDeadlineNanos = null;
    boolean hasNewer = member.equals(catalogue.liveMember());
    while (true) {
      try (RemoteDatasetClient remote = replicaUpdater.connect(member, epoch, throttle)) {
        OfferedGeneration offered = request.send(remote).orElse(null);
        if (offered != null && offered.generation().isAfter(newestLocal)) {
          hasNewer = true;
          newestLocal = local.pullAndVerifySnapshot(offered, catalogue);
        } else if (offered != null
            && newestLocal != null
            && newestLocal.snapshot().equals(offered.generation().snapshot())) {
          // This member already has the offered snapshot, so no transfer is needed. Still adopt the
          // sender's metadata, because it records when the snapshot was last known to equal the
          // writable dataset.
          newestLocal = offered.generation();
        }
        return;
      } catch (IOException e) {
        if (cluster.currentLeaderEpoch() != epoch
            || (newestLocal == null
                && DatasetException.reasonOf(e) == DatasetException.FailureReason.FULL)) {
          throw e;
        }
        local.disk.recoverInterruptedOperations(epoch);
        newestLocal = findNewestLocalGeneration();
        retryDeadlineNanos =
            retryDeadlineNanos == null
                ? System.nanoTime() + RETRY_TIMEOUT.toNanos()
                : retryDeadlineNanos;
        if (System.nanoTime() - retryDeadlineNanos > 0
            || BlockingWaits.pollUntil(() -> !cluster.isReachableBalancer(member), RETRY_DELAY)) {
          if (hasNewer && cluster.isReachableBalancer(member) && !yieldedOnce) {
            // A reachable member has newer data, but pulling it keeps failing. The first time this
            // happens, abort the failover, so that another member can become leader. The second
            // time, continue with this member's older replica, because old data is better than
            // none.
            yieldedOnce = true;
            throw e;
          }
          log.warn(
              "Dataset {}: cannot pull the latest data from {}. This member makes its own replica"
                  + " writable, although it may be older. Cause: {}",
              local.name,
              member,
              e.getMessage());
          return;
        }
      }
    }
  }
}
