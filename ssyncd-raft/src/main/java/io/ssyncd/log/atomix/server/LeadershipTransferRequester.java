package io.ssyncd.log.atomix.server;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.TransferRequest;
import io.atomix.protocols.raft.protocol.TransferResponse;
import io.ssyncd.log.LogUnavailableException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Makes this member the leader during a leadership transfer (Ongaro's dissertation, section 3.10).
 * This member waits until a leader is known, asks that leader to step down, and then immediately
 * stands for election. The outgoing leader is never mistaken for the election's winner.
 *
 * <p>An attempt can fail because of a replication backlog, a lost connection or a competing
 * election. Attempts are retried until the timeout, or until a third member is elected after the
 * leader stepped down.
 *
 * <p>Atomix's own takeover method, {@code anoint}, is not used, because it can cause endless
 * elections. If no leader is known, {@code anoint} starts an election at once. The candidate can
 * depose a newly elected leader and still lose, because it lacks that leader's first entry. The
 * winner may be a witness (a member that never serves clients), which must transfer leadership
 * again. With a slow witness, each transfer can fail in the same way.
 */
public final class LeadershipTransferRequester {
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  private final RaftContext context;
  private final Duration timeout;
  private final MemberId self;

  /**
   * The leader that stepped down for this member, or null if none has yet. Accessed only on the
   * Raft thread.
   */
  private @Nullable MemberId steppedDownLeader;

  /** Set when a third member won the election, which stops the retries. */
  private volatile boolean otherMemberElected;

  /**
   * @param timeout how long the takeover is retried
   */
  public LeadershipTransferRequester(RaftContext context, Duration timeout) {
    this.context = context;
    this.timeout = timeout;
    this.self = context.getCluster().getMember().memberId();
  }

  /**
   * Tries to make this member the leader. May be called once, from any thread.
   *
   * @return a future that completes when this member is the leader, or fails with the last
   *     attempt's error. That error is {@link LogUnavailableException} if no leader is known, the
   *     leader does not step down, or this member is not elected.
   */
  public CompletableFuture<Void> becomeLeader() {
    return becomeLeader(System.nanoTime() + timeout.toNanos());
  }

  private CompletableFuture<Void> becomeLeader(long deadlineNanos) {
    return awaitLeader(deadlineNanos)
        .thenComposeAsync(
            leaderKnownInTime ->
                leaderKnownInTime
                    ? requestLeadership(deadlineNanos)
                    : failWithLogUnavailable("no leader is known"),
            context.getThreadContext())
        .exceptionallyCompose(
            error ->
                otherMemberElected || deadlineNanos - System.nanoTime() < RETRY_DELAY.toNanos()
                    ? CompletableFuture.failedFuture(error)
                    : newRetryDelayFuture().thenCompose(over -> becomeLeader(deadlineNanos)));
  }

  private static CompletableFuture<Void> newRetryDelayFuture() {
    return new CompletableFuture<Void>()
        .completeOnTimeout(null, RETRY_DELAY.toMillis(), TimeUnit.MILLISECONDS);
  }

  private CompletableFuture<Void> requestLeadership(long deadlineNanos) {
    RaftMember leader = context.getLeader();
    if (leader == null) {
      return failWithLogUnavailable("contact with the leader was lost");
    }
    if (leader.memberId().equals(self)) {
      return CompletableFuture.completedFuture(null);
    }
    if (steppedDownLeader != null && !leader.memberId().equals(steppedDownLeader)) {
      otherMemberElected = true;
      return failWithLogUnavailable(
          leader.memberId() + " was elected instead, in term " + context.getTerm());
    }
    return context
        .getProtocol()
        .transfer(leader.memberId(), TransferRequest.builder().withMember(self).build())
        .thenComposeAsync(
            response -> startElectionIfLeaderSteppedDown(leader, response, deadlineNanos),
            context.getThreadContext());
  }

  private CompletableFuture<Void> startElectionIfLeaderSteppedDown(
      RaftMember previousLeader, TransferResponse response, long deadlineNanos) {
    if (response.status() != RaftResponse.Status.OK) {
      return failWithLogUnavailable(
          previousLeader.memberId() + " remains the leader: " + describeError(response.error()));
    }
    steppedDownLeader = previousLeader.memberId();
    RaftMember now = context.getLeader();
    if (now != null && !now.memberId().equals(previousLeader.memberId())) {
      return failWithLogUnavailable(now.memberId() + " is now the leader");
    }
    if (context.getRole() != RaftServer.Role.FOLLOWER) {
      return failWithLogUnavailable("an election is in progress");
    }
    // Start the election. This begins a new term and clears the known leader. The wait below
    // therefore cannot mistake the previous leader for the winner.
    context.transition(RaftServer.Role.CANDIDATE);
    return awaitLeader(deadlineNanos)
        .thenComposeAsync(this::failUnlessElected, context.getThreadContext());
  }

  private CompletableFuture<Void> failUnlessElected(boolean anyLeaderElectedBeforeDeadline) {
    if (context.isLeader()) {
      return CompletableFuture.completedFuture(null);
    }
    return failWithLogUnavailable(
        anyLeaderElectedBeforeDeadline
            ? "another member was elected"
            : "no leader was elected before the timeout");
  }

  /** Completes with true as soon as a leader is known, or with false at the deadline. */
  private CompletableFuture<Boolean> awaitLeader(long deadlineNanos) {
    CompletableFuture<Boolean> leaderKnown = new CompletableFuture<>();
    Consumer<RaftMember> listener = leader -> leaderKnown.complete(true);
    context.addLeaderElectionListener(listener);
    if (context.getLeader() != null) {
      leaderKnown.complete(true);
    }
    var unused =
        leaderKnown.whenComplete((is, error) -> context.removeLeaderElectionListener(listener));
    return leaderKnown.completeOnTimeout(
        false, deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
  }

  /** Returns the error's message for operators, or Atomix's error type if there is no message. */
  private static String describeError(RaftError error) {
    return error.message() == null ? String.valueOf(error.type()) : error.message();
  }

  private static <T> CompletableFuture<T> failWithLogUnavailable(String reason) {
    return CompletableFuture.failedFuture(new LogUnavailableException(reason));
  }
}
