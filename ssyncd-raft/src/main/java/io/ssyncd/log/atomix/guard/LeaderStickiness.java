package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.atomix.base.LastContactTracker;
import java.time.Duration;
import java.util.Optional;

/**
 * Makes a follower reject pre-votes while it is in contact with its leader (Ongaro's dissertation,
 * sections 4.2.3 and 9.6). Atomix calls a pre-vote a poll, and grants it to any member with an
 * up-to-date log. One member that receives no heartbeats could then depose a healthy leader.
 * Rejecting a pre-vote changes no state, so it cannot affect safety.
 *
 * <p>Real vote requests are not rejected, because that would block leadership transfers. The
 * successor in a transfer skips the pre-vote, and its vote request looks like any other.
 *
 * <p>Runs on the Raft thread.
 */
public final class LeaderStickiness {
  private final RaftContext context;
  private final LastContactTracker lastContact;

  LeaderStickiness(RaftContext context, LastContactTracker lastContact) {
    this.context = context;
    this.lastContact = lastContact;
  }

  /**
   * Returns how long a follower rejects pre-votes after its last contact with the leader. The
   * period is the election timeout minus one heartbeat interval, but at least half the election
   * timeout.
   *
   * <p>A leader that dies may have sent its last heartbeat to only some followers. A follower that
   * missed it times out one heartbeat interval earlier than the others. With a period of a full
   * election timeout, the others would reject its pre-vote and delay the failover.
   */
  public static Duration preVoteRejectionPeriod(Duration electionTimeout, Duration heartbeat) {
    Duration window = electionTimeout.minus(heartbeat);
    Duration minWindow = electionTimeout.dividedBy(2);
    return window.compareTo(minWindow) < 0 ? minWindow : window;
  }

  /**
   * Returns a rejection for a pre-vote if the leader was recently in contact, or empty if Atomix
   * should decide.
   */
  Optional<PollResponse> rejectPreVoteIfLeaderIsAlive() {
    RaftMember leader = context.getLeader();
    Duration window =
        preVoteRejectionPeriod(context.getElectionTimeout(), context.getHeartbeatInterval());
    if ((context.getRole() != RaftServer.Role.FOLLOWER
            && context.getRole() != RaftServer.Role.PROMOTABLE)
        || leader == null
        || !lastContact.hadContactWithin(leader.memberId().id(), window)) {
      return Optional.empty();
    }
    return Optional.of(
        PollResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(context.getTerm())
            .withAccepted(false)
            .build());
  }
}
