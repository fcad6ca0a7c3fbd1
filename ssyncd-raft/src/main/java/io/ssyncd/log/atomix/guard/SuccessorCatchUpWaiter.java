package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.atomix.base.RaftRequestTimeout;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Delays a leadership transfer until the successor has the leader's complete log (Ongaro's
 * dissertation, section 3.10). Atomix waits only for a majority. A successor that lacks the latest
 * entry could then lose the election (Raft paper, section 5.4.1), leaving a different leader or
 * none.
 */
final class SuccessorCatchUpWaiter {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);

  private final RaftContext context;

  SuccessorCatchUpWaiter(RaftContext context) {
    this.context = context;
  }

  /**
   * Returns how long the leader waits for its successor to catch up. This is shorter than the
   * timeout of the successor's transfer request ({@link RaftRequestTimeout}), so that the leader
   * never steps down for a successor that has stopped waiting.
   */
  static Duration catchUpTimeout(Duration electionTimeout) {
    return RaftRequestTimeout.forElectionTimeout(electionTimeout).multipliedBy(3).dividedBy(4);
  }

  /**
   * Waits for the successor to replicate the leader's log up to its current last entry. May be
   * called from any thread.
   *
   * @param diskAllowance the time by which slow disks extend the timeout of the transfer request
   * @return a future that completes with true when the successor has caught up, or with false after
   *     a timeout. It also completes with true if there is nothing to wait for, because this member
   *     is not the leader or the successor is unknown.
   */
  CompletableFuture<Boolean> awaitCatchUp(MemberId successor, Duration diskAllowance) {
    CompletableFuture<Boolean> caughtUp = new CompletableFuture<>();
    context
        .getThreadContext()
        .execute(
            () -> {
              long lastIndex = context.getLogWriter().getLastIndex();
              long timeoutNanos =
                  catchUpTimeout(context.getElectionTimeout()).plus(diskAllowance).toNanos();
              pollMatchIndex(successor, lastIndex, System.nanoTime() + timeoutNanos, caughtUp);
            });
    return caughtUp;
  }

  private void pollMatchIndex(
      MemberId successor, long lastIndex, long deadlineNanos, CompletableFuture<Boolean> caughtUp) {
    RaftMemberContext state = context.getCluster().getMemberState(successor);
    if (context.getRole() != RaftServer.Role.LEADER
        || state == null
        || state.getMatchIndex() >= lastIndex) {
      caughtUp.complete(true);
    } else if (System.nanoTime() - deadlineNanos >= 0) {
      caughtUp.complete(false);
    } else {
      var unused =
          context
              .getThreadContext()
              .schedule(
                  POLL_INTERVAL,
                  () -> pollMatchIndex(successor, lastIndex, deadlineNanos, caughtUp));
    }
  }
}
