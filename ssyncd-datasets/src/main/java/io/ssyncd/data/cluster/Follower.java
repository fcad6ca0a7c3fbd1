package io.ssyncd.data.cluster;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.stream.Throttle;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** Keeps the copy of a set current. On the set's thread, but for {@link #cancel}. */
final class Follower {
  final LongAdder pulled = new LongAdder();
  private final Cluster cluster;
  private final LocalSet local;
  private final FullCopyFallback fallback;
  private volatile @Nullable Asking asking;
  private volatile boolean livePathBlocked;

  /** Is finished before a newer one is begun, or a link that keeps breaking would finish none. */
  private @Nullable Generation begun;

  private record Asking(RemoteSet remote, long epoch) {}

  Follower(Cluster cluster, LocalSet local) {
    this.cluster = cluster;
    this.local = local;
    this.fallback = new FullCopyFallback(local.name);
  }

  /** Another member's set, for as long as an epoch lasts. */
  RemoteSet connect(String member, long epoch, Throttle throttle) throws IOException {
    RemoteSet remote = new RemoteSet(cluster, member, local.name, throttle, pulled);
    asking = new Asking(remote, epoch);
    return remote;
  }

  /** Returns whether the last turn failed in the steps with which a takeover also begins. */
  boolean isLivePathBlocked() {
    return livePathBlocked;
  }

  /** Ends what was begun before an epoch: its source may be dead, and silent for a minute. */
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
    if (now.epoch() == catalogue.epoch()) { // else what was pulled may have left the line
      local.prune(now, holds);
      if (mode
          == SyncMode.ROUTINE) { // also with nothing to pull: another set may wait for the space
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
      // What a file system refuses, as too large, may be gone from the next generation.
      begun = e instanceof DataException ? null : offered.generation();
      throw e;
    }
  }
}
