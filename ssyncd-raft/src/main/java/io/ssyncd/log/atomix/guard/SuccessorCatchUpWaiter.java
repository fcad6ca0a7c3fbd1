package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.atomix.base.RaftRequestTimeout;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * Makes the leader step down for a successor once that member has the leader's complete log
 * (Ongaro's dissertation, section 3.10). Atomix's own transfer waits only for a majority, and keeps
 * appending the keep-alives of client sessions. A successor that lacks even one such entry loses
 * the election (Raft paper, section 5.4.1), and the cluster has no leader for an election timeout.
 *
 * <ol>
 *   <li>The successor replicates the entries that preceded its request. The leader still accepts
 *       client requests, so a successor that is far behind does not interrupt commits.
 *   <li>The leader rejects client requests until the successor has the remaining entries and all
 *       are committed. The clients retry.
 *   <li>The leader steps down in the same task of the Raft thread that compared the logs. No entry
 *       can be appended in between, so no voter's log is ahead of the successor's.
 * </ol>
 *
 * <p>This cannot affect safety: a leader may reject a request or step down at any time, and the
 * successor must still win an ordinary election. An election after a failure uses none of this.
 */
final class SuccessorCatchUpWaiter {
  /** The interval is short because it adds to the time in which client requests are rejected. */
  private static final Duration POLL_INTERVAL = Duration.ofMillis(2);

  enum Result {
    STEPPED_DOWN,
    /** This member remains the leader, and accepts client requests again. */
    TIMED_OUT,
    /** This member is not the leader, or does not know the successor. */
    NOT_APPLICABLE
  }

  private final RaftContext context;
  private final LongSupplier nanoClock;

  /** The number of transfers in step 2. Several members can request leadership at once. */
  private final AtomicInteger finishingTransfers = new AtomicInteger();

  SuccessorCatchUpWaiter(RaftContext context, LongSupplier nanoClock) {
    this.context = context;
    this.nanoClock = nanoClock;
  }

  /**
   * Returns how long the leader waits for its successor to catch up. This is shorter than the
   * timeout of the successor's transfer request ({@link RaftRequestTimeout}), so that the leader
   * never steps down for a successor that has stopped waiting.
   */
  static Duration catchUpTimeout(Duration electionTimeout) {
    return RaftRequestTimeout.forElectionTimeout(electionTimeout).multipliedBy(3).dividedBy(4);
  }

  /** Returns whether requests that would append an entry must be rejected. Thread-safe. */
  boolean rejectsClientRequests() {
    return finishingTransfers.get() > 0;
  }

  /**
   * Steps down as soon as the successor has the complete log. May be called from any thread.
   *
   * @param diskAllowance the time by which slow disks extend the timeout of the transfer request
   */
  CompletableFuture<Result> stepDownAfterCatchUp(MemberId successor, Duration diskAllowance) {
    CompletableFuture<Result> result = new CompletableFuture<>();
    context.getThreadContext().execute(() -> new Transfer(successor, diskAllowance, result).poll());
    return result;
  }

  /** One request for leadership. Confined to the Raft thread. */
  private final class Transfer {
    private final MemberId successor;
    private final CompletableFuture<Result> result;
    private final long lastIndexAtRequest;
    private final long startNanos = nanoClock.getAsLong();
    private final long deadlineNanos;
    private boolean finishing;

    Transfer(MemberId successor, Duration diskAllowance, CompletableFuture<Result> result) {
      this.successor = successor;
      this.result = result;
      this.lastIndexAtRequest = context.getLogWriter().getLastIndex();
      this.deadlineNanos =
          startNanos + catchUpTimeout(context.getElectionTimeout()).plus(diskAllowance).toNanos();
    }

    void poll() {
      RaftMemberContext state = context.getCluster().getMemberState(successor);
      if (context.getRole() != RaftServer.Role.LEADER || state == null) {
        complete(Result.NOT_APPLICABLE);
        return;
      }
      long lastIndex = context.getLogWriter().getLastIndex();
      // The deadline comes first, because the successor may have given up while this thread
      // stalled.
      if (nanoClock.getAsLong() - deadlineNanos >= 0) {
        complete(Result.TIMED_OUT);
      } else if (state.getMatchIndex() >= lastIndex && context.getCommitIndex() >= lastIndex) {
        context.transition(RaftServer.Role.FOLLOWER);
        complete(Result.STEPPED_DOWN);
      } else {
        // Step 2 takes about as long as step 1. Commits are not paused for an attempt that would
        // time out.
        boolean timeRemains = nanoClock.getAsLong() - startNanos < (deadlineNanos - startNanos) / 2;
        if (!finishing && timeRemains && state.getMatchIndex() >= lastIndexAtRequest) {
          finishing = true;
          finishingTransfers.incrementAndGet();
        }
        var unused = context.getThreadContext().schedule(POLL_INTERVAL, this::poll);
      }
    }

    private void complete(Result outcome) {
      if (finishing) {
        finishingTransfers.decrementAndGet();
      }
      result.complete(outcome);
    }
  }
}
