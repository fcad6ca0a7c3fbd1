package io.ssyncd.data.cluster;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Generation;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Brings the newest state in reach to a new leader, and has the log say that it is live there. */
final class Takeover {
  private static final Logger log = LoggerFactory.getLogger(Takeover.class);

  /** For how long a member is tried again that has something newer, and answers the log. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private static final Duration PAUSE = Duration.ofMillis(500);

  private final Cluster cluster;
  private final LocalSet local;
  private final Follower follower;
  private final Catalogue catalogue;
  private final long epoch;
  private @Nullable Generation best;

  private interface Question {
    Optional<Offered> ask(RemoteSet of) throws IOException;
  }

  Takeover(Cluster cluster, LocalSet local, Follower follower, Catalogue catalogue, long epoch) {
    this.cluster = cluster;
    this.local = local;
    this.follower = follower;
    this.catalogue = catalogue;
    this.epoch = epoch;
  }

  /** The log speaks before the disk: a leader that was deposed meanwhile does not go live. */
  Catalogue run() throws IOException {
    boolean wasHere = catalogue.live().equals(cluster.self);
    Catalogue next;
    if (wasHere && local.hasLive(catalogue)) {
      next = catalogue.resumed(epoch);
    } else {
      Generation from = gather(wasHere);
      next =
          catalogue.takenOver(
              epoch,
              cluster.self,
              local.prepare(from, catalogue),
              from,
              System.currentTimeMillis());
    }
    cluster.commit(local.name, catalogue, next);
    local.disk.goLive(epoch);
    return next;
  }

  private Generation gather(boolean wasHere) throws IOException {
    local.retire(catalogue);
    local.rejoin(catalogue);
    best = wasHere ? local.release(catalogue) : local.whole(catalogue);
    if (best == null) {
      pullNewest(); // a full copy takes long: meanwhile the set stays live where it is
    }
    if (!wasHere) {
      // Also if it has left the log: a daemon that ends waits for this question.
      pull(catalogue.live(), remote -> remote.release(epoch, catalogue));
    }
    pullNewest();
    if (best == null) {
      throw new IOException("no member in reach has a whole copy");
    }
    return best;
  }

  private void pullNewest() throws IOException {
    for (ClusterLink.Member member : cluster.balancers()) {
      if (!member.self() && member.reachable() && catalogue.newest().isAfter(best)) {
        pull(member.name(), remote -> remote.offer(best, null));
      }
    }
  }

  private void pull(String member, Question question) throws IOException {
    long began = System.nanoTime();
    boolean hasNewer = false;
    while (true) {
      try (RemoteSet remote = follower.connect(member, epoch)) {
        Offered offered = question.ask(remote).orElse(null);
        if (offered != null && offered.generation().isAfter(best)) {
          hasNewer = true;
          best = local.pull(offered, catalogue);
        } else if (offered != null
            && best != null
            && best.snapshot().equals(offered.generation().snapshot())) {
          best = offered.generation(); // the same, known to be current
        }
        return;
      } catch (IOException e) {
        if (cluster.epoch() != epoch
            || (best == null && DataException.reasonOf(e) == DataException.Reason.FULL)) {
          throw e;
        }
        local.disk.recover(epoch);
        if (best == null || !local.disk.snapshots().contains(best.snapshot())) {
          best = local.whole(catalogue);
        }
        if (System.nanoTime() - began > PATIENCE.toNanos()
            || Waits.until(() -> !cluster.isReachable(member), PAUSE)) {
          if (hasNewer && cluster.isReachable(member) && follower.givesWay(catalogue)) {
            throw e;
          }
          log.warn("{}: going on without what {} has: {}", local.name, member, e.getMessage());
          return;
        }
      }
    }
  }
}
