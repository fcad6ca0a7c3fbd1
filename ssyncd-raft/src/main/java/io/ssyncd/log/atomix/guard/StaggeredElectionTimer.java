package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.utils.concurrent.Scheduled;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.LastContactTracker;
import java.time.Duration;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Starts an election as soon as the leader has been silent for one election timeout. Atomix waits a
 * random time of one to two timeouts, to make split votes rare (Raft paper, section 5.2). Here the
 * balancers take turns in the order of their names instead. A witness has no turn, because it would
 * only hand leadership over.
 *
 * <p>A follower first requests a {@link PreVote}, once per election timeout. Atomix's random timer
 * keeps running and covers every case in which the election fails. Runs on the Raft thread.
 */
public final class StaggeredElectionTimer {
  /**
   * Turns are further apart than the default heartbeats, because a follower may miss the last one.
   */
  private static final int TURNS_PER_TIMEOUT = 3;

  private final RaftContext context;
  private final LastContactTracker lastContact;
  private final Supplier<Map<String, LogConfig.MemberAddress>> members;
  private @Nullable Scheduled timer;
  private boolean stopped;

  public StaggeredElectionTimer(
      RaftContext context,
      LastContactTracker lastContact,
      Supplier<Map<String, LogConfig.MemberAddress>> members) {
    this.context = context;
    this.lastContact = lastContact;
    this.members = members;
  }

  /** Restarts the timer. Call when the role, the leader or the term changes. */
  public void restart() {
    cancel();
    if (followedLeader() != null) {
      schedule(context.getElectionTimeout());
    }
  }

  /** Stops the timer for good. Call before the log is closed, because a pre-vote reads the log. */
  public void stop() {
    stopped = true;
    cancel();
  }

  private void cancel() {
    if (timer != null) {
      timer.cancel();
      timer = null;
    }
  }

  private void schedule(Duration delay) {
    long dueNanos = System.nanoTime() + delay.toNanos();
    // Atomix truncates delays to whole milliseconds.
    timer =
        context
            .getThreadContext()
            .schedule(
                delay.plusMillis(1), () -> onTimer(Duration.ofNanos(System.nanoTime() - dueNanos)));
  }

  /**
   * Requests pre-votes if it is this member's turn.
   *
   * @param lateness how long the timer was overdue. After a stall of this member, the leader's
   *     heartbeats may still be unread, so the silence proves nothing.
   */
  void onTimer(Duration lateness) {
    String leader = followedLeader();
    if (leader == null) {
      return;
    }
    Duration remaining = timeUntilTurn(leader);
    if (!remaining.isNegative()) {
      schedule(remaining);
    } else if (lateness.compareTo(context.getHeartbeatInterval()) > 0) {
      schedule(context.getHeartbeatInterval());
    } else {
      schedule(context.getElectionTimeout());
      new PreVote(context, () -> standUnlessLeaderIsBack(leader)).start();
    }
  }

  /** Returns the time until the next check, which is negative if this member's turn has come. */
  private Duration timeUntilTurn(String leader) {
    Duration timeout = context.getElectionTimeout();
    Duration silence = lastContact.timeSinceContact(leader);
    if (silence != null && silence.compareTo(timeout) < 0) {
      // No member's turn can begin sooner.
      return timeout.minus(silence);
    }
    int turn =
        members.get().entrySet().stream()
            .filter(member -> !member.getValue().witness() && !member.getKey().equals(leader))
            .map(Map.Entry::getKey)
            .sorted()
            .toList()
            .indexOf(context.getCluster().getMember().memberId().id());
    if (turn < 0 || silence == null || RaftStallWatchdog.isCatchingUpAfterRestart(context)) {
      return timeout;
    }
    return timeout.plus(timeout.multipliedBy(turn).dividedBy(TURNS_PER_TIMEOUT)).minus(silence);
  }

  private void standUnlessLeaderIsBack(String leader) {
    if (!stopped
        && context.getRole() == RaftServer.Role.FOLLOWER
        && !lastContact.hadContactWithin(leader, context.getElectionTimeout())) {
      context.transition(RaftServer.Role.CANDIDATE);
    }
  }

  private @Nullable String followedLeader() {
    RaftMember leader = context.getLeader();
    return stopped || leader == null || context.getRole() != RaftServer.Role.FOLLOWER
        ? null
        : leader.memberId().id();
  }
}
