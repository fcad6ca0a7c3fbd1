package io.ssyncd.node.leader;

import io.ssyncd.log.LogStatus;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.ClusterWarning;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replicates the sessions that a balancer created while it held the VIP without a quorum.
 *
 * <p>When the quorum returns and the balancer still holds the VIP, it requests leadership to
 * replicate the sessions created meanwhile. Until those sessions are replicated, no other member
 * reports itself as ready. If a session also exists in the replicated state, the newer version
 * wins.
 *
 * <p>A member that holds the VIP while the cluster has no records also requests leadership. See
 * docs/internals/design/leadership.md. Confined to the node thread, except for the getters.
 */
public final class QuorumLossRecovery {

  /**
   * A member that served clients without a quorum requests leadership when the quorum returns.
   * After this long without success, it logs an error and gives up.
   */
  private static final Duration LEADERSHIP_REQUEST_TIMEOUT = Duration.ofMinutes(2);

  private static final Logger log = LoggerFactory.getLogger(QuorumLossRecovery.class);

  private final String self;
  private final Duration minOutage;
  private final Duration settleTime;
  private final Duration pause;
  private final LeadershipTransferCoordinator transfers;
  private final Supplier<VipWatch> vip;
  private final EmptyClusterCheck contents;
  private final ClusterMemberView members;

  /**
   * Whether this member wants leadership only because it served clients while the cluster had no
   * records. If so, it stops requesting leadership as soon as the cluster has records. Reset once
   * the member leads.
   */
  private boolean servedBeforeCluster;

  /**
   * Whether this host may have served clients before the cluster was formed, and so may have
   * sessions that no other member knows. Becomes false permanently when this member replicates as
   * the leader, sees another leader serve clients, or stops requesting leadership.
   */
  private boolean mayPredateCluster = true;

  private @Nullable Long quorumLostNanos;
  private @Nullable Long quorumRestoredNanos;
  private @Nullable Long ingestsSince;
  private @Nullable CompletableFuture<Void> merged;
  private long epoch;
  private volatile boolean servedWithoutQuorum;
  private volatile boolean leaderIsBetterPrepared;
  private volatile @Nullable Warning warning;

  /**
   * @param contents tells whether the cluster holds any records
   */
  public QuorumLossRecovery(
      NodeConfig config,
      NodeTuning tuning,
      LeadershipTransferCoordinator transfers,
      Supplier<VipWatch> vip,
      EmptyClusterCheck contents,
      ClusterMemberView members) {
    this.self = config.name();
    this.minOutage = QuorumLossDelays.minOutage(config.log().electionTimeout());
    this.settleTime = QuorumLossDelays.settleTime(config.log().electionTimeout());
    this.pause = tuning.transferPause();
    this.transfers = transfers;
    this.vip = vip;
    this.contents = contents;
    this.members = members;
  }

  public @Nullable Warning warning() {
    return warning;
  }

  /**
   * Returns whether this member served clients without a quorum and should become leader to
   * replicate those sessions. Returns false if the current leader is better prepared to serve
   * clients, because this member would then hand leadership straight back.
   */
  public boolean needsLeadershipToReplicateSessions() {
    return servedWithoutQuorum && !leaderIsBetterPrepared;
  }

  /**
   * Marks this member as having unreplicated sessions if it holds the VIP while the cluster has no
   * records. Only this host knows its clients' sessions in that case. Call before this member first
   * publishes its status.
   */
  public void detectPreexistingSessions() {
    if (!servedWithoutQuorum
        && mayPredateCluster
        && vip.get().holdsVip()
        && contents.isKnownOrAssumedToHaveNoRecords()) {
      servedWithoutQuorum = true;
      servedBeforeCluster = true;
      log.info(
          "This member receives client traffic, but the cluster holds no sessions yet. It will"
              + " request leadership to replicate its local sessions.");
    }
  }

  /**
   * Detects that this member serves clients without a quorum, and replicates the sessions from that
   * time once the quorum returns. Each call does the work that is due, so call it several times a
   * second.
   *
   * @param leaderIsBetterPrepared whether another member leads and would lose fewer sessions than
   *     this one
   * @param localReplicaRestored whether the local replica has been written to Pound and the kernel
   * @param whenLocalChangesCommitted supplies a future that completes when all local changes queued
   *     so far are committed
   */
  public void tick(
      LogStatus status,
      PromotionState.PromotionSnapshot view,
      boolean leaderIsBetterPrepared,
      boolean localReplicaRestored,
      Supplier<CompletableFuture<Void>> whenLocalChangesCommitted) {
    long now = System.nanoTime();
    this.leaderIsBetterPrepared = leaderIsBetterPrepared;
    if (!view.leads()) {
      detectPreexistingSessions();
    }
    servedBeforeCluster &= !view.leads();
    mayPredateCluster =
        mayPredateCluster
            && view.state() != NodeState.INGESTING
            && !isRemoteLeaderServingClients(status);
    if (servedBeforeCluster && contents.isClusterKnownToHaveRecords()) {
      finishRecovery("the cluster already holds records");
    }
    if (!status.quorum()) {
      quorumRestoredNanos = null;
      resetSessionCommitTracking();
      detectServingWithoutQuorum(localReplicaRestored, now);
    } else {
      quorumLostNanos = null;
      if (servedWithoutQuorum) {
        quorumRestoredNanos = quorumRestoredNanos == null ? Long.valueOf(now) : quorumRestoredNanos;
        if (areLocalSessionsCommitted(view, whenLocalChangesCommitted, now)) {
          finishRecovery("this member is the leader, and its local sessions are now replicated");
        } else {
          requestLeadershipOrEndRecovery(status, view.state(), now - quorumRestoredNanos);
        }
      }
    }
  }

  /**
   * Returns whether another member is the leader and receives the client traffic. That leader has
   * the clients' current sessions, so any sessions that this host created before the cluster was
   * formed no longer need to be replicated.
   */
  private boolean isRemoteLeaderServingClients(LogStatus status) {
    String leader = status.leader();
    return leader != null
        && !vip.get().mayHoldVip()
        && members.state(leader) == NodeState.INGESTING;
  }

  private void detectServingWithoutQuorum(boolean localReplicaRestored, long nowNanos) {
    quorumLostNanos = quorumLostNanos == null ? Long.valueOf(nowNanos) : quorumLostNanos;
    if (vip.get().holdsVip()
        && localReplicaRestored
        && nowNanos - quorumLostNanos >= minOutage.toNanos()
        && (warning == null || servedBeforeCluster)) {
      markServingWithoutQuorum();
    }
  }

  private void markServingWithoutQuorum() {
    servedWithoutQuorum = true;
    // Sessions created without a quorum must be replicated even if the cluster has records. Clear
    // servedBeforeCluster, because that flag would stop the requests for leadership as soon as the
    // cluster has records.
    servedBeforeCluster = false;
    warning =
        ClusterWarning.SERVED_ALONE.createWarning(
            "This member is serving clients without a quorum. New sessions will be replicated when"
                + " the quorum returns, if this member still receives the traffic.");
    log.warn(
        "This member is serving clients without a quorum. New sessions are not replicated until the"
            + " quorum returns.");
  }

  /**
   * Returns whether this leader has committed the sessions that it created without a quorum.
   * Returns false for {@link QuorumLossDelays#settleTime} after this leader starts to ingest local
   * changes, because Pound and the kernel need time to report their existing records.
   */
  private boolean areLocalSessionsCommitted(
      PromotionState.PromotionSnapshot view,
      Supplier<CompletableFuture<Void>> whenLocalChangesCommitted,
      long nowNanos) {
    boolean ingests = view.state() == NodeState.INGESTING;
    if (!ingests || view.epoch() != epoch) {
      resetSessionCommitTracking();
      epoch = view.epoch();
    }
    if (!ingests) {
      return false;
    }
    ingestsSince = ingestsSince == null ? Long.valueOf(nowNanos) : ingestsSince;
    if (merged == null && nowNanos - ingestsSince >= settleTime.toNanos()) {
      merged = whenLocalChangesCommitted.get();
    }
    return merged != null && merged.isDone();
  }

  private void resetSessionCommitTracking() {
    ingestsSince = null;
    merged = null;
  }

  private void requestLeadershipOrEndRecovery(
      LogStatus status, NodeState state, long nanosSinceQuorumRestored) {
    if (state == NodeState.INGESTING) {
      return;
    }
    if (!vip.get().mayHoldVip()) {
      finishRecovery(
          "another host now receives the traffic, so the sessions created here without a quorum are"
              + " not replicated");
    } else if (nanosSinceQuorumRestored >= LEADERSHIP_REQUEST_TIMEOUT.toNanos()) {
      finishRecovery("this member did not become leader before the timeout");
      log.error(
          "Sessions that this member created without a quorum were not replicated, because it could"
              + " not become leader.");
    } else if (needsLeadershipToReplicateSessions()
        && contents.hasLocalReplicaCaughtUp()
        && isAnotherMemberLeader(status)
        && nanosSinceQuorumRestored >= settleTime.toNanos()) {
      // It is now safe to request leadership. Two hosts may hold the VIP just after a partition
      // heals, but the quorum has been back long enough for keepalived to remove the VIP from one
      // of them.
      warning =
          ClusterWarning.SERVED_ALONE.createWarning(
              "This member served clients without a quorum. It is requesting leadership to"
                  + " replicate the sessions from that time.");
      transfers.requestLeadership(
          self, "this member received traffic while there was no quorum", pause);
    }
  }

  private boolean isAnotherMemberLeader(LogStatus status) {
    return status.leader() != null && !status.leader().equals(self);
  }

  private void finishRecovery(String why) {
    servedWithoutQuorum = false;
    servedBeforeCluster = false;
    mayPredateCluster = false;
    warning = null;
    log.info("This member has stopped requesting leadership: {}.", why);
  }
}
