package io.ssyncd.log.atomix;

import io.ssyncd.log.ClockOffset;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.base.AppliedIndexTracker;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.RaftRoleLeaderAndTerm;
import io.ssyncd.log.atomix.peers.RaftPeer;
import io.ssyncd.log.atomix.peers.RaftPeerProber;
import io.ssyncd.log.atomix.roster.Membership;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/**
 * Reports the local Raft state, the members and their reachability. May be called from any thread.
 */
final class ClusterStatus {
  /**
   * A member counts towards the quorum only if it has responded within this many election timeouts.
   */
  private static final int QUORUM_TIMEOUTS = 2;

  private final LogConfig config;
  private final Duration maxCommitAge;
  private final Membership membership;
  private final EmbeddedRaftServer raftServer;
  private final RaftPeerProber peers;
  private final LastContactTracker lastContact;
  private final AppliedIndexTracker applied;

  /**
   * Creates the status reporter of the local member.
   *
   * @param maxCommitAge the time with pending entries but without a commit after which the status
   *     reports that there is no quorum
   */
  ClusterStatus(
      LogConfig config,
      Duration maxCommitAge,
      Membership membership,
      EmbeddedRaftServer raftServer,
      RaftPeerProber peers,
      LastContactTracker lastContact,
      AppliedIndexTracker applied) {
    this.config = config;
    // An idle follower learns of progress only from heartbeats, which may be configured to be rare.
    this.maxCommitAge =
        Collections.max(
            List.of(maxCommitAge, config.electionTimeout().multipliedBy(QUORUM_TIMEOUTS)));
    this.membership = membership;
    this.raftServer = raftServer;
    this.peers = peers;
    this.lastContact = lastContact;
    this.applied = applied;
  }

  /**
   * Returns the local member's Raft role, leader, term and log indexes, and whether it has a
   * quorum.
   */
  LogStatus status() {
    RaftRoleLeaderAndTerm view = raftServer.roleLeaderAndTerm();
    long appliedIndex = raftServer.computeLastAppliedLogIndex(applied.get());
    return new LogStatus(
        view.role(),
        view.leader(),
        view.term(),
        Math.max(appliedIndex, raftServer.commitIndex()),
        appliedIndex,
        hasQuorum(view));
  }

  /** Returns the state of the replica, assuming that the member has not been removed. */
  ReplicaState replicaState() {
    if (raftServer.recovery.isIncomplete()) {
      return ReplicaState.INCOMPLETE;
    }
    if (hasQuorum(raftServer.roleLeaderAndTerm())) {
      return ReplicaState.FOLLOWING;
    }
    return raftServer.commitIndex() > raftServer.recovery.recoveredIndex()
        ? ReplicaState.CUT_OFF
        : ReplicaState.RECOVERED;
  }

  private boolean hasQuorum(RaftRoleLeaderAndTerm raftState) {
    Duration window = config.electionTimeout().multipliedBy(QUORUM_TIMEOUTS);
    String leader = raftState.leader();
    if (leader == null || !lastContact.hadCommitProgressWithin(raftState.term(), maxCommitAge)) {
      return false;
    }
    if (raftState.role() != Role.LEADER) {
      return lastContact.hadContactWithin(leader, window);
    }
    return lastContact.hadQuorumContactWithin(raftServer.voters(), config.member(), window);
  }

  /**
   * Returns all known cluster members, including the local one, with their roles and reachability.
   */
  List<LogMember> members() {
    RaftRoleLeaderAndTerm view = raftServer.roleLeaderAndTerm();
    List<String> voters = raftServer.voters();
    Map<String, LogConfig.MemberAddress> known =
        membership.includesLocalMember() ? membership.memberList().members() : config.members();
    List<LogMember> members = new ArrayList<>();
    // Until this member has joined the cluster, it has no Raft configuration and does not know who
    // votes. It then reports every known member as a voter.
    boolean votersUnknown = voters.isEmpty();
    known.forEach(
        (name, address) ->
            members.add(toLogMember(name, address, votersUnknown || voters.contains(name), view)));
    return members;
  }

  private LogMember toLogMember(
      String name,
      LogConfig.MemberAddress address,
      boolean voter,
      RaftRoleLeaderAndTerm raftState) {
    boolean self = name.equals(config.member());
    RaftPeer peer = peers.peer(name);
    Role remoteRole = name.equals(raftState.leader()) ? Role.LEADER : Role.FOLLOWER;
    return new LogMember(
        name,
        address.text(),
        address.witness(),
        voter,
        self ? raftState.role() : remoteRole,
        self || peers.isReachable(name),
        self ? ClockOffset.NONE : peers.clockOffset(name),
        self ? peers.localStatusMessage() : peer == null ? null : peer.statusMessage());
  }
}
