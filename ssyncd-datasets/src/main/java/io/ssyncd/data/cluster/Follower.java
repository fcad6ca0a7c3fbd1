package io.ssyncd.data.cluster;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.stream.Throttle;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Keeps this member's replica of a dataset up to date by pulling from the leader. Runs on the
 * dataset's thread, except for {@link #cancel}.
 */
final class Follower {
  final LongAdder pulled = new LongAdder();
  private final Cluster cluster;
  private final LocalSet local;
  private final FullCopyFallback fallback;
  private volatile @Nullable Asking asking;
  private volatile boolean livePathBlocked;

  /**
   * The generation whose transfer was interrupted. It is finished before a newer one is started,
   * because an unreliable link would otherwise never complete any.
   */
  private @Nullable Generation begun;

  private record Asking(RemoteSet remote, long epoch) {}

  Follower(Cluster cluster, LocalSet local) {
    this.cluster = cluster;
    this.local = local;
    this.fallback = new FullCopyFallback(local.name);
  }

  /**
   * Returns a client for the dataset on another member. The client is closed when a newer epoch
   * begins.
   */
  RemoteSet connect(String member, long epoch, Throttle throttle) throws IOException {
    RemoteSet remote = new RemoteSet(cluster, member, local.name, throttle, pulled);
    asking = new Asking(remote, epoch);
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
  void cancel(long epoch) {
    Asking now = asking;
    if (now != null && now.epoch() < epoch) {
      now.remote().close();
    }
  }

  /** Pulls one newer generation, if there is one, and reports the replica's state to the leader. */
  Generation follow(Catalogue catalogue, SyncMode mode) throws IOException {
    boolean cleared = false;
    try {
      local.retire(catalogue);
      local.rejoin(catalogue);
      cleared = true;
    } finally {
      livePathBlocked = !cleared;
    }
    Generation holds = local.whole(catalogue);
    if (catalogue.newest().isAfter(holds)
        || catalogue.newest().isAfter(catalogue.heldBy(cluster.self))) {
      try (RemoteSet leader = connect(catalogue.live(), catalogue.epoch(), cluster.throttle)) {
        Optional<Offered> offered = leader.offer(holds, begun);
        begun = null;
        if (offered.isPresent()) {
          if (mode == SyncMode.ROUTINE) {
            local.requireSpace(catalogue, cluster::isReachable);
          }
          holds = pull(offered.get(), catalogue);
          leader.report(holds);
        }
      }
      cluster.catchUp();
    }
    if (holds == null) {
      throw new IOException(catalogue.live() + " has no complete snapshot of the dataset to send");
    }
    Catalogue now = cluster.started(local.name);
    if (now.epoch()
        == catalogue
            .epoch()) { // Prune only if the leader is unchanged, because a new leader may have
                        // discarded the pulled
      // generation.
      local.prune(now, holds);
      if (mode
          == SyncMode
              .ROUTINE) { // Free space even if nothing was pulled, because another dataset may need
                          // the space.
        local.requireSpace(now, cluster::isReachable);
      }
    }
    return holds;
  }

  private Generation pull(Offered offered, Catalogue catalogue) throws IOException {
    try {
      fallback.pull(
          offered.offer(),
          offer -> local.pull(new Offered(offered.generation(), offer), catalogue));
      return offered.generation();
    } catch (IOException e) {
      // Do not resume a generation that the file system rejected. The cause, such as too much data,
      // may be gone in the next generation.
      begun = e instanceof DataException ? null : offered.generation();
      throw e;
    }
  }
}
