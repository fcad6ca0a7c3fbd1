package io.ssyncd.node.readiness;

import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.peer.ServingRank;
import java.time.Duration;

/**
 * Tracks whether this host has the cluster's state, and whether its proxy receives updates. It uses
 * no clock or I/O. Thread-safe.
 */
public final class StateTracker {
  /** How long a host waits for the state before it serves without it. */
  static final Duration EMPTY_WAIT = Duration.ofSeconds(60);

  /** An election must not lower the rank, or it would return withdrawn balancers to service. */
  static final Duration ELECTION_TIME = Duration.ofSeconds(5);

  /**
   * One observation of the member.
   *
   * @param hasState whether it has ever caught up with the log, and has not been removed
   * @param proxyLostState whether its proxy is down, or has restarted and is not filled yet
   * @param inSync whether the proxy has all committed entries, apart from the usual delay
   */
  public record Facts(boolean hasState, boolean quorum, boolean proxyLostState, boolean inSync) {}

  private final GracePeriod withoutState = new GracePeriod(EMPTY_WAIT);
  private final GracePeriod withoutQuorum = new GracePeriod(ELECTION_TIME);
  private ServingRank rank = ServingRank.STALE;

  /** A current balancer stays current during lag or a reload, because both end by themselves. */
  public synchronized void update(Facts facts, long nowNanos) {
    withoutState.update(!facts.hasState(), nowNanos);
    boolean cutOff = withoutQuorum.update(!facts.quorum(), nowNanos);
    if (!facts.hasState()) {
      rank = ServingRank.EMPTY;
    } else if (cutOff || facts.proxyLostState()) {
      rank = ServingRank.STALE;
    } else if (rank != ServingRank.CURRENT) {
      rank = facts.quorum() && facts.inSync() ? ServingRank.CURRENT : ServingRank.STALE;
    }
  }

  /** Never returns {@link ServingRank#UNFIT}, which needs a comparison with other balancers. */
  public synchronized ServingRank rank() {
    return rank;
  }

  /** Returns whether the host has lacked the state for less than {@link #EMPTY_WAIT}. */
  public synchronized boolean isAwaitingState(long nowNanos) {
    return withoutState.isTolerating(nowNanos);
  }
}
