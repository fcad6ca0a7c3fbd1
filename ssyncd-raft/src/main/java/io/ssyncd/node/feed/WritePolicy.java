package io.ssyncd.node.feed;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a feed's loop writes, or why it waits. Pure; {@code WritePolicyTest} covers every
 * combination.
 *
 * <p>Without a quorum, the VIP holder restores its own replica after {@code promotion.deadline},
 * because standby sync has already filled its proxies. If the daemon has had no quorum since its
 * start, they may be empty, so it only waits as long as an election can take. A member behind the
 * strict gate starts after half of the deadline, because its gate opens at the deadline. An
 * active-active proxy always serves, so it needs neither the VIP nor a role. An HAProxy that has
 * lost its entries is refilled on any host, because it has nothing newer than the replica.
 *
 * @param deadline {@code promotion.deadline}
 * @param electionTime a shorter lack of a quorum may be an election
 */
record WritePolicy(Duration deadline, Duration electionTime) {

  enum Role {
    /** Has applied its term's first entry, and holds the leader's lease. */
    LEADER,
    /** Follows a known leader, and has no writes of a former term left. */
    FOLLOWER,
    /** Anything else, such as a candidate or a leader whose lease has expired. */
    NONE
  }

  enum Action {
    /** Writes all records before the leader reads the feed. */
    PROMOTE,
    /** Writes the records that came from other members, or that the sink has asked for. */
    SYNC_AS_LEADER,
    /** Writes the changes, and keeps what clients do meanwhile. */
    SYNC_LIVE,
    /** Writes the changes to a destination without clients. */
    SYNC_IDLE,
    /** Writes the last known replica, whose newest entries may be uncommitted. */
    RESTORE_ALONE,
    /** An earlier record kind is still being written. */
    WAIT_FOR_TURN,
    /** The replica is older than the proxy's entries may be. */
    WAIT_FOR_CATCH_UP,
    /** An election or a handover is under way. */
    WAIT_FOR_LEADER,
    /** The replica may be outdated, and no client depends on this host yet. */
    WAIT_FOR_QUORUM,
    /** Standby sync is off. */
    WAIT_FOR_PROMOTION;

    boolean isStandbySync() {
      return this == SYNC_LIVE || this == SYNC_IDLE;
    }

    boolean needsTerm() {
      return this == PROMOTE || this == SYNC_AS_LEADER;
    }

    boolean writes() {
      return needsTerm() || isStandbySync() || this == RESTORE_ALONE;
    }
  }

  /**
   * @param caughtUp whether the member has applied the committed log once, and knows the cluster
   *     time
   * @param outage null while there is a quorum, or while the member must not serve
   */
  record Member(Role role, boolean caughtUp, @Nullable Outage outage) {}

  /**
   * @param restored whether the feeds have had all records since this member last followed
   * @param hadQuorum whether the daemon has had a quorum since its start
   * @param hopeless whether the proxies lack records, and no election can succeed
   */
  record Outage(
      Duration length,
      boolean holdsVip,
      boolean strictGate,
      boolean restored,
      boolean hadQuorum,
      boolean hopeless) {}

  /**
   * @param promoted whether the feed is in sync up to the first entry of this leader's term
   * @param hasTurn whether the earlier record kinds have been attempted
   * @param emptyHaproxy whether this is an HAProxy that has restarted and is not filled yet
   */
  record Destination(
      boolean activeActive,
      boolean standbySync,
      boolean mayHaveClients,
      boolean promoted,
      boolean hasTurn,
      boolean emptyHaproxy) {}

  Action decide(Member member, Destination feed) {
    boolean leads = member.role() == Role.LEADER;
    if (leads && !feed.promoted() && feed.hasTurn()) {
      return Action.PROMOTE;
    }
    Action sync = feed.mayHaveClients() ? Action.SYNC_LIVE : Action.SYNC_IDLE;
    if (feed.activeActive() && feed.standbySync() && member.caughtUp()) {
      return sync;
    }
    if (leads) {
      return feed.promoted() ? Action.SYNC_AS_LEADER : Action.WAIT_FOR_TURN;
    }
    if (servesAlone(member, feed.activeActive()) || needsRefill(member, feed)) {
      return feed.hasTurn() ? Action.RESTORE_ALONE : Action.WAIT_FOR_TURN;
    }
    if (member.outage() != null) {
      return Action.WAIT_FOR_QUORUM;
    }
    if (member.role() != Role.FOLLOWER) {
      return Action.WAIT_FOR_LEADER;
    }
    if (!member.caughtUp()) {
      return Action.WAIT_FOR_CATCH_UP;
    }
    return feed.standbySync() ? sync : Action.WAIT_FOR_PROMOTION;
  }

  private boolean needsRefill(Member member, Destination feed) {
    Outage outage = member.outage();
    return feed.emptyHaproxy()
        && feed.standbySync()
        && outage != null
        && outage.length().compareTo(electionTime) >= 0;
  }

  /** Returns whether clients may depend on a proxy that no leader can fill. */
  boolean servesAlone(Member member, boolean activeActive) {
    Outage outage = member.outage();
    if (outage == null) {
      return false;
    }
    boolean electionOver = outage.length().compareTo(electionTime) >= 0;
    if (!outage.holdsVip() && !outage.strictGate()) {
      return activeActive && !member.caughtUp() && electionOver;
    }
    Duration delay =
        outage.restored() ? electionTime : outage.strictGate() ? deadline.dividedBy(2) : deadline;
    return outage.hopeless()
        || outage.length().compareTo(delay) >= 0
        || (outage.holdsVip() && !outage.hadQuorum() && electionOver);
  }
}
