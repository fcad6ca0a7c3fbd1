package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.stream.TransferThrottle;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Keeps this member's replica of a dataset up to date by pulling from the leader. Runs on the
 * dataset's thread, except for {@link #cancelOlderThan}.
 */
final class DatasetReplicaUpdater {
  final LongAdder pulledBytes = new LongAdder();
  private final DatasetClusterAccess cluster;
  private final LocalDataset local;
  private final FullCopyFallback fallback;
  private volatile @Nullable ActiveConnection activeConnection;
  private volatile boolean livePathBlocked;

  /**
   * The generation whose transfer was interrupted. It is finished before a newer one is started,
   * because an unreliable link would otherwise never complete any.
   */
  private @Nullable Generation interruptedGeneration;

  private record ActiveConnection(RemoteDatasetClient remote, long epoch) {}

  DatasetReplicaUpdater(DatasetClusterAccess cluster, LocalDataset local) {
    this.cluster = cluster;
    this.local = local;
    this.fallback = new FullCopyFallback(local.name);
  }

  /**
   * Returns a client for the dataset on another member. The client is closed when a newer epoch
   * begins.
   */
  RemoteDatasetClient connect(String member, long epoch, TransferThrottle throttle)
      throws IOException {
    RemoteDatasetClient remote =
        new RemoteDatasetClient(cluster, member, local.name, throttle, pulledBytes);
    activeConnection = new ActiveConnection(remote, epoch);
    return remote;
  }

  /**
   * Returns whether the last replication cycle failed while clearing the live location or rewinding
   * the replica. A takeover begins with the same steps.
   */
  boolean isLivePathBlocked() {
    return livePathBlocked;
  }

  /**
   * Aborts a transfer that began before the given epoch, because its source may have crashed and
   * the read timeout is one minute.
   */
  void cancelOlderThan(long epoch) {
    ActiveConnection now = activeConnection;
    if (now != null && now.epoch() < epoch) {
      now.remote().close();
    }
  }

  /** Pulls one newer generation, if there is one, and reports the replica's state to the leader. */
  Generation updateReplica(DatasetCatalogue catalogue, SyncMode mode) throws IOException {
    boolean cleared = false;
    try {
      local.vacateLiveLocation(catalogue);
      local.rewindToCommonAncestor(catalogue);
      cleared = true;
    } finally {
      livePathBlocked = !cleared;
    }
    Generation holds = local.newestComplete(catalogue);
    if (catalogue.newest().isAfter(holds)
        || catalogue.newest().isAfter(catalogue.newestHeldBy(cluster.self))) {
      try (RemoteDatasetClient leader =
          connect(catalogue.liveMember(), catalogue.epoch(), cluster.throttle)) {
        Optional<OfferedGeneration> offered = leader.requestOffer(holds, interruptedGeneration);
        interruptedGeneration = null;
        if (offered.isPresent()) {
          if (mode == SyncMode.ROUTINE) {
            local.requireSpace(catalogue, cluster::isReachable);
          }
          holds = pull(offered.get(), catalogue);
          leader.reportHeldGeneration(holds);
        }
      }
      cluster.awaitReadBarrier();
    }
    if (holds == null) {
      throw new IOException(
          catalogue.liveMember() + " has no complete snapshot of the dataset to send");
    }
    DatasetCatalogue now = cluster.requireCatalogue(local.name);
    if (now.epoch()
        == catalogue
            // Prune only if the leader is unchanged, because a new leader may have discarded the
            // pulled generation.
            .epoch()) {
      local.prune(now, holds);
      if (mode
          == SyncMode
              // Free space even if nothing was pulled, because another dataset may need the space.
              .ROUTINE) {
        local.requireSpace(now, cluster::isReachable);
      }
    }
    return holds;
  }

  private Generation pull(OfferedGeneration offered, DatasetCatalogue catalogue)
      throws IOException {
    try {
      fallback.pull(
          offered.offer(),
          offer -> local.pull(new OfferedGeneration(offered.generation(), offer), catalogue));
      return offered.generation();
    } catch (IOException e) {
      // Do not resume a generation that the file system rejected. The cause, such as too much data,
      // may be gone in the next generation.
      interruptedGeneration = e instanceof DatasetException ? null : offered.generation();
      throw e;
    }
  }
}
