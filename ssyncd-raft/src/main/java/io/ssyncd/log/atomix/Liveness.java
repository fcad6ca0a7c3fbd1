package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Works around two states in which Atomix stalls. Runs on the Raft thread.
 *
 * <p>A leader backs off from an unresponsive member until it sends only one request per 60 s. This
 * class resets the backoff once {@link Peers} can reach the member again.
 *
 * <p>After a restart, a follower does not stand for election until it has applied the first commit
 * index that it learned. If the leader dies earlier, the follower's election timer fires once and
 * is never rearmed, which can leave the cluster without a leader. After a long time without leader
 * contact, this class starts an election anyway if the member wins a {@link PreVote}.
 */
final class Liveness {
  private static final Logger log = LoggerFactory.getLogger(Liveness.class);

  /** The number of consecutive failures at which Atomix starts to back off from a member. */
  private static final int BACK_OFF_FAILURES = 5;

  private static final int PATIENCE_TIMEOUTS = 6;

  private final RaftContext context;
  private final HeardTimes heard;
  private final Predicate<String> inReach;
  private final BooleanSupplier mayStand;
  private final Silence silence;

  /**
   * @param mayStand whether this member may stand for election at all
   */
  Liveness(
      RaftContext context, HeardTimes heard, Predicate<String> inReach, BooleanSupplier mayStand) {
    this.mayStand = mayStand;
    this.context = context;
    this.heard = heard;
    this.inReach = inReach;
    Duration timeout = context.getElectionTimeout();
    this.silence = new Silence(timeout.multipliedBy(PATIENCE_TIMEOUTS), timeout, System.nanoTime());
  }

  void tick() {
    RaftServer.Role role = context.getRole();
    if (role == RaftServer.Role.LEADER) {
      forgive();
    }
    boolean heardOrNotFollowing = role != RaftServer.Role.FOLLOWER || leaderIsHeard();
    long now = System.nanoTime();
    if (silence.tooLong(heardOrNotFollowing, now) && barred() && mayStand.getAsBoolean()) {
      silence.beginAnew(now);
      new PreVote(context, this::stand).start();
    }
  }

  private void stand() {
    if (context.getRole() == RaftServer.Role.FOLLOWER && !leaderIsHeard()) {
      log.warn(
          "No leader is reachable, so this member is starting an election. It has not yet applied"
              + " the Raft log up to index {}, which it would normally do first.",
          context.getFirstCommitIndex());
      context.transition(RaftServer.Role.CANDIDATE);
    }
  }

  private void forgive() {
    for (RaftMemberContext member : context.getCluster().getRemoteMemberStates()) {
      if (member.getFailureCount() >= BACK_OFF_FAILURES
          && inReach.test(member.getMember().memberId().id())) {
        member.resetFailureCount();
      }
    }
  }

  private boolean leaderIsHeard() {
    RaftMember leader = context.getLeader();
    return leader != null && heard.within(leader.memberId().id(), context.getElectionTimeout());
  }

  private boolean barred() {
    return context.getFirstCommitIndex() > 0 && context.getState() != RaftContext.State.READY;
  }
}
