package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import java.time.Duration;
import java.util.Optional;

/**
 * Rejects a pre-vote while this follower hears its leader (Ongaro's thesis, sections 4.2.3 and
 * 9.6). Atomix calls a pre-vote a poll, and grants it to any member with an up-to-date log, so a
 * member that merely cannot receive heartbeats would depose a healthy leader.
 *
 * <p>Real votes are not rejected. The target of a leadership transfer skips the pre-vote, and a
 * vote request does not say whether it belongs to a transfer. Rejecting a pre-vote changes no
 * state, so it cannot affect safety.
 *
 * <p>Runs on the server's thread.
 */
final class LeaderStickiness {
  private final RaftContext context;
  private final HeardTimes heard;

  LeaderStickiness(RaftContext context, HeardTimes heard) {
    this.context = context;
    this.heard = heard;
  }

  /**
   * How long a follower stays with a silent leader. The first pre-vote after a crash comes one
   * election timeout after the candidate's last heartbeat, and this member may have received one
   * more. The window is shorter by that heartbeat, so that it does not delay a failover.
   */
  static Duration window(Duration electionTimeout, Duration heartbeat) {
    Duration window = electionTimeout.minus(heartbeat);
    Duration least = electionTimeout.dividedBy(2);
    return window.compareTo(least) < 0 ? least : window;
  }

  /** The response that rejects a pre-vote now; empty if Atomix is to decide. */
  Optional<PollResponse> rejection() {
    RaftMember leader = context.getLeader();
    Duration window = window(context.getElectionTimeout(), context.getHeartbeatInterval());
    if (context.getRole() != RaftServer.Role.FOLLOWER
        || leader == null
        || !heard.within(leader.memberId().id(), window)) {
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
