package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.roles.FollowerRole;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.PeerTimeoutDetector;
import io.ssyncd.log.atomix.peers.RaftPeerProber;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers from two situations in which Atomix stalls. Runs on the Raft thread.
 *
 * <p>First, a leader backs off from an unresponsive member until it sends only one request per 60
 * s. This class resets the backoff once {@link RaftPeerProber} can reach the member again.
 *
 * <p>Second, a restarted follower does not stand for election until it has caught up to the first
 * commit index that the leader sent. If the leader dies before then, the follower's election timer
 * stops for good, which can leave the cluster without a leader. After a long time without leader
 * contact, this class runs a {@link PreVote} and starts an election if a majority agrees. It also
 * restarts the timer once the follower has caught up, which takes long with a large state.
 */
public final class RaftStallWatchdog {
  private static final Logger log = LoggerFactory.getLogger(RaftStallWatchdog.class);

  /**
   * After this many consecutive failed requests to a member, Atomix starts to send requests to that
   * member less often.
   */
  private static final int BACK_OFF_FAILURES = 5;

  private static final int ELECTION_TIMEOUTS_BEFORE_PRE_VOTE = 6;

  private final RaftContext context;
  private final LastContactTracker lastContact;
  private final Predicate<String> isReachable;
  private final BooleanSupplier mayStand;
  private final PeerTimeoutDetector contactTimer;

  /**
   * @param mayStand whether this member may currently stand for election
   */
  public RaftStallWatchdog(
      RaftContext context,
      LastContactTracker lastContact,
      Predicate<String> isReachable,
      BooleanSupplier mayStand) {
    this.mayStand = mayStand;
    this.context = context;
    this.lastContact = lastContact;
    this.isReachable = isReachable;
    Duration timeout = context.getElectionTimeout();
    this.contactTimer =
        new PeerTimeoutDetector(
            timeout.multipliedBy(ELECTION_TIMEOUTS_BEFORE_PRE_VOTE), timeout, System.nanoTime());
    context.addStateChangeListener(state -> restartElectionTimerOnceCaughtUp());
  }

  private void restartElectionTimerOnceCaughtUp() {
    if (context.getState() == RaftContext.State.READY
        && context.getRaftRole() instanceof FollowerRole follower) {
      try {
        Method restart = FollowerRole.class.getDeclaredMethod("resetHeartbeatTimeout");
        restart.setAccessible(true);
        restart.invoke(follower);
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
      }
    }
  }

  public void recoverStalledElectionOrReplication() {
    RaftServer.Role role = context.getRole();
    if (role == RaftServer.Role.LEADER) {
      resetAppendBackoffOfReachableMembers();
    }
    boolean hasContactOrIsNotFollower = role != RaftServer.Role.FOLLOWER || hasLeaderContact();
    long now = System.nanoTime();
    if (contactTimer.updateAndCheckIfExpired(hasContactOrIsNotFollower, now)
        && isCatchingUpAfterRestart(context)
        && mayStand.getAsBoolean()) {
      contactTimer.restart(now);
      new PreVote(context, this::startElection).start();
    }
  }

  private void startElection() {
    if (context.getRole() == RaftServer.Role.FOLLOWER && !hasLeaderContact()) {
      log.warn(
          "No leader is reachable, so this member is starting an election. It has not yet applied"
              + " the Raft log up to index {}, which it would normally do first.",
          context.getFirstCommitIndex());
      context.transition(RaftServer.Role.CANDIDATE);
    }
  }

  private void resetAppendBackoffOfReachableMembers() {
    for (RaftMemberContext member : context.getCluster().getRemoteMemberStates()) {
      if (member.getFailureCount() >= BACK_OFF_FAILURES
          && isReachable.test(member.getMember().memberId().id())) {
        member.resetFailureCount();
      }
    }
  }

  private boolean hasLeaderContact() {
    RaftMember leader = context.getLeader();
    return leader != null
        && lastContact.hadContactWithin(leader.memberId().id(), context.getElectionTimeout());
  }

  static boolean isCatchingUpAfterRestart(RaftContext context) {
    return context.getFirstCommitIndex() > 0 && context.getState() != RaftContext.State.READY;
  }
}
