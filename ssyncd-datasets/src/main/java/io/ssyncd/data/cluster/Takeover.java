package io.ssyncd.data.cluster;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Generation;
import io.ssyncd.data.stream.Throttle;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pulls the newest reachable generation of a dataset to a new leader, and commits that the dataset
 * is live there. One instance covers all attempts of one failover.
 */
final class Takeover {
  private static final Logger log = LoggerFactory.getLogger(Takeover.class);

  /** How long a failing pull is retried while the source member is still reachable through Raft. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private static final Duration PAUSE = Duration.ofMillis(500);

  private final Cluster cluster;
  private final LocalSet local;
  private final Follower follower;
  private final Catalogue catalogue;

  /**
   * A separate throttle, so that a dataset that is live nowhere does not wait behind another
   * dataset's full copy.
   */
  private final Throttle throttle;

  private long epoch;
  private boolean gaveWay;
  private @Nullable Generation best;

  private interface Question {
    Optional<Offered> ask(RemoteSet of) throws IOException;
  }

  Takeover(Cluster cluster, LocalSet local, Follower follower, Catalogue catalogue) {
    this.cluster = cluster;
    this.local = local;
    this.follower = follower;
    this.catalogue = catalogue;
    this.throttle = new Throttle(cluster.config.streams(), cluster.config.bytesPerSecond());
  }

  boolean startsFrom(Catalogue present) {
    return catalogue.equals(present);
  }

  /**
   * Performs the takeover and returns the new catalogue. The catalogue is committed before the
   * dataset goes live, so a deposed leader cannot go live.
   */
  Catalogue run(long inEpoch) throws IOException {
    epoch = inEpoch;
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
    best = wasHere ? local.lastTaken(catalogue) : held();
    if (best == null) {
      pullNewest(); // A full copy is slow, so pull it first, while the dataset is still live on the
                    // previous
      // leader.
    }
    if (!wasHere) {
      // Send the request even if the previous leader has stopped Raft, because a stopping daemon
      // waits for it.
      pull(catalogue.live(), remote -> remote.release(epoch, catalogue));
    }
    pullNewest();
    if (best == null) {
      throw new IOException("no reachable member has a complete replica");
    }
    return best;
  }

  /**
   * Returns the newest complete local generation. One pulled by an earlier attempt counts even if
   * the catalogue lacks it, because its source may be gone.
   */
  private @Nullable Generation held() throws IOException {
    return best != null && local.disk.snapshots().contains(best.snapshot())
        ? best
        : local.whole(catalogue);
  }

  private void pullNewest() throws IOException {
    for (ClusterLink.Member member : cluster.balancers()) {
      if (!member.self() && member.reachable() && catalogue.newest().isAfter(best)) {
        pull(member.name(), remote -> remote.offer(best, null));
      }
    }
  }

  private void pull(String member, Question question) throws IOException {
    Long giveUpNanos = null;
    boolean hasNewer = member.equals(catalogue.live());
    while (true) {
      try (RemoteSet remote = follower.connect(member, epoch, throttle)) {
        Offered offered = question.ask(remote).orElse(null);
        if (offered != null && offered.generation().isAfter(best)) {
          hasNewer = true;
          best = local.pull(offered, catalogue);
        } else if (offered != null
            && best != null
            && best.snapshot().equals(offered.generation().snapshot())) {
          best =
              offered
                  .generation(); // The snapshot is the same, but the offer has a newer confirmation
                                 // time.
        }
        return;
      } catch (IOException e) {
        if (cluster.epoch() != epoch
            || (best == null && DataException.reasonOf(e) == DataException.Reason.FULL)) {
          throw e;
        }
        local.disk.recover(epoch);
        best = held();
        giveUpNanos = giveUpNanos == null ? System.nanoTime() + PATIENCE.toNanos() : giveUpNanos;
        if (System.nanoTime() - giveUpNanos > 0
            || Waits.until(() -> !cluster.isReachable(member), PAUSE)) {
          if (hasNewer && cluster.isReachable(member) && !gaveWay) {
            gaveWay =
                true; // Fail once, so that another member can become leader. The next attempt goes
                      // live with
            // older data rather than none.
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
