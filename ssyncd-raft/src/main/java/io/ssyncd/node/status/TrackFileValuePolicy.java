package io.ssyncd.node.status;

import io.ssyncd.log.LogStatus;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.leader.PromotionState;
import io.ssyncd.node.vip.TrackFile;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the track file value that keepalived adds to this host's VRRP priority. Confined to the
 * node thread.
 *
 * <p>A leader that has restored all records to Pound and the kernel gets the highest value (ready).
 * A member without a quorum gets a lower value (degraded) once it has restored its local replica.
 * That value still lets it hold the VIP, because no other member could serve better.
 */
public final class TrackFileValuePolicy {
  private final String self;
  private final boolean witness;
  private final Duration deadline;
  private final NodeConfig.Gate gate;
  private final BooleanSupplier maintenanceMode;

  /** Whether the local replica must be restored before this member serves without a quorum. */
  private final BooleanSupplier restorePending;

  private boolean replicaWritten;
  private @Nullable Long quorumLostNanos;

  TrackFileValuePolicy(
      NodeConfig config, BooleanSupplier maintenanceMode, BooleanSupplier restorePending) {
    this.restorePending = restorePending;
    this.maintenanceMode = maintenanceMode;
    this.self = config.name();
    this.witness = config.witness();
    this.deadline = config.promotion().deadline();
    this.gate = config.promotion().gate();
  }

  /** A value for keepalived's track file, with the reason for it. */
  public record TrackFileValue(int value, String why) {}

  /**
   * Records that this member, while it had no quorum, wrote its local copy of the replicated
   * records to Pound and the kernel.
   */
  void onRecordsRestoredWithoutQuorum() {
    replicaWritten = true;
  }

  /**
   * Returns whether this member, while it had no quorum, wrote its own copy of the replicated
   * records to Pound and the kernel. Becomes false again once another member is the leader.
   */
  boolean hasRestoredRecordsWithoutQuorum() {
    return replicaWritten;
  }

  /**
   * Returns the track file value for this member's role and quorum state.
   *
   * @param hasUnreplicatedSessions whether this member served without a quorum and may have
   *     unreplicated sessions
   * @param peerHasUnreplicatedSessions whether another member has such sessions and is about to
   *     become leader
   */
  TrackFileValue trackValueForRoleAndQuorum(
      PromotionState.PromotionSnapshot promotionSnapshot,
      LogStatus status,
      boolean hasUnreplicatedSessions,
      boolean peerHasUnreplicatedSessions,
      long nowNanos) {
    if (witness) {
      return new TrackFileValue(TrackFile.NOT_READY, "a witness does not serve clients");
    }
    if (maintenanceMode.getAsBoolean()) {
      return new TrackFileValue(TrackFile.FORCE_FAULT, "this member is in maintenance mode");
    }
    String leader = status.leader();
    if (status.quorum() && leader != null && !leader.equals(self)) {
      // Another member is the leader and can change the replicated records. The records that this
      // member wrote to its Pound and kernel earlier may therefore be outdated.
      replicaWritten = false;
    }
    replicaWritten |= promotionSnapshot.allRecordsRestored();
    boolean noQuorum = !status.quorum();
    quorumLostNanos =
        !noQuorum ? null : quorumLostNanos == null ? Long.valueOf(nowNanos) : quorumLostNanos;
    if (noQuorum && replicaWritten) {
      return new TrackFileValue(
          TrackFile.DEGRADED,
          "there is no quorum, but records were restored from the local replica");
    }
    if (hasUnreplicatedSessions && !promotionSnapshot.allRecordsRestored()) {
      // Keep the VIP here, because this host has the newest sessions.
      return new TrackFileValue(
          TrackFile.DEGRADED,
          "this member served clients without a quorum and is waiting to become leader");
    }
    if (promotionSnapshot.leads()) {
      return trackValueForLeader(promotionSnapshot, peerHasUnreplicatedSessions, nowNanos);
    }
    boolean waited = quorumLostNanos != null && nowNanos - quorumLostNanos >= deadline.toNanos();
    return waited && !restorePending.getAsBoolean()
        ? new TrackFileValue(
            TrackFile.NOT_READY,
            "the quorum has been lost for longer than the promotion.deadline setting allows")
        : notReadyTrackValue(
            noQuorum ? "this member is waiting for a quorum" : "another member is the leader");
  }

  /** How this member's readiness compares with that of the best other member. */
  enum RelativeReadiness {
    /** No other member is strictly better. */
    BEST,
    /** Another member would lose fewer sessions or take over sooner. */
    BEHIND,
    /** Another member could serve clients that this member cannot serve. */
    SERVES_FEWER_CLIENTS
  }

  /**
   * Lowers the track file value, and thus the VRRP priority, of a member that has readiness
   * problems. A leader with problems normally gets {@link TrackFile#DEGRADED}. That value is still
   * above every follower's, so the leader gets the VIP even if no member is ready.
   *
   * @param aboutToHandOver whether this leader lacks the VIP and will soon transfer leadership. To
   *     avoid moving the VIP twice, such a leader does not take it until {@code promotion.deadline}
   *     has passed.
   */
  TrackFileValue adjustForReadiness(
      TrackFileValue baseValue,
      MemberReadiness own,
      RelativeReadiness rank,
      boolean aboutToHandOver,
      PromotionState.PromotionSnapshot view,
      long nowNanos) {
    if (own.resourcesWithProblems().isEmpty()) {
      return baseValue;
    }
    String problems = own.describe();
    TrackFileValue adjusted = baseValue;
    if (baseValue.value() == TrackFile.READY) {
      adjusted =
          aboutToHandOver && !isPastPromotionDeadline(view, nowNanos)
              ? notReadyTrackValue("leadership is about to move to another member; " + problems)
              : new TrackFileValue(TrackFile.DEGRADED, "this leader is not ready; " + problems);
    }
    // The code below lowers the priority of a member that is less ready than another, so that
    // keepalived prefers the other member. That is pointless with promotion.gate = strict, which
    // puts keepalived into FAULT on all followers, so that no follower can take the VIP.
    if (gate == NodeConfig.Gate.STRICT || adjusted.value() < TrackFile.NOT_READY) {
      return adjusted;
    }
    if (rank == RelativeReadiness.SERVES_FEWER_CLIENTS) {
      return new TrackFileValue(
          TrackFile.CANNOT_SERVE_ALL, "another member can serve more clients; " + problems);
    }
    return rank == RelativeReadiness.BEHIND && adjusted.value() == TrackFile.NOT_READY
        ? new TrackFileValue(
            TrackFile.BEHIND, "another member is better prepared to serve clients; " + problems)
        : adjusted;
  }

  /**
   * Lowers this host's VRRP priority while the replicated state is still empty and another host may
   * be serving clients. Taking the VIP from that host would lose its unreplicated sessions.
   *
   * @param possiblyServingPeer text that says which member may have such sessions; null if there is
   *     none
   */
  TrackFileValue lowerPriorityIfPeerMayBeServing(
      TrackFileValue baseValue,
      @Nullable String possiblyServingPeer,
      PromotionState.PromotionSnapshot promotionSnapshot,
      long nowNanos) {
    if (possiblyServingPeer == null || baseValue.value() <= TrackFile.NOT_READY) {
      return baseValue;
    }
    String why = "the replicated state is still empty, and " + possiblyServingPeer;
    return isPastPromotionDeadline(promotionSnapshot, nowNanos)
        ? new TrackFileValue(TrackFile.NOT_READY, why)
        : notReadyTrackValue(why);
  }

  /**
   * Appends a caveat to the reason without changing the track value. Returns the input if the
   * caveat is null.
   */
  static TrackFileValue appendCaveatToReason(TrackFileValue trackValue, @Nullable String caveat) {
    return caveat == null
        ? trackValue
        : new TrackFileValue(trackValue.value(), trackValue.why() + ", but " + caveat);
  }

  private boolean isPastPromotionDeadline(
      PromotionState.PromotionSnapshot promotionSnapshot, long nowNanos) {
    return nowNanos - promotionSnapshot.electedNanos() >= deadline.toNanos();
  }

  private TrackFileValue trackValueForLeader(
      PromotionState.PromotionSnapshot promotionSnapshot,
      boolean peerHasUnreplicatedSessions,
      long nowNanos) {
    boolean late = isPastPromotionDeadline(promotionSnapshot, nowNanos);
    if (promotionSnapshot.allRecordsRestored() && (late || !peerHasUnreplicatedSessions)) {
      return new TrackFileValue(
          TrackFile.READY, "this member is the leader and has finished its promotion");
    }
    if (late) {
      return new TrackFileValue(
          TrackFile.DEGRADED,
          "promotion.deadline has passed, and records are still being restored to the proxy or the"
              + " kernel");
    }
    if (promotionSnapshot.allRecordsRestored()) {
      return notReadyTrackValue(
          "a member that served clients without a quorum is about to become leader");
    }
    return notReadyTrackValue(
        promotionSnapshot.state() == NodeState.DRAINING
            ? "this member is no longer the leader"
            : "records are being restored to the proxy or the kernel");
  }

  private TrackFileValue notReadyTrackValue(String why) {
    return new TrackFileValue(TrackFile.trackValueWhenNotReady(gate), why);
  }
}
