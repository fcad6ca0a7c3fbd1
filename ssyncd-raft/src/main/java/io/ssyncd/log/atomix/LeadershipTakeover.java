package io.ssyncd.log.atomix;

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
 * The successor's side of a leadership transfer (Ongaro's dissertation, section 3.10). The
 * successor asks the leader to step down, and then immediately stands for election.
 *
 * <p>Atomix's {@code anoint} skips the request if it knows of no leader. It can then depose a
 * leader that was just elected, yet lose the election because it lacks that leader's first entry.
 * With a slow witness that always transfers leadership, this repeated forever. This class therefore
 * waits for a leader first, and does not mistake the outgoing leader for the election's result.
 *
 * <p>A late entry, a lost connection or another member's election timer can make an attempt fail,
 * so attempts are retried until the timeout. Retries stop if a third member is elected after the
 * leader stepped down.
 */
final class LeadershipTakeover {
  private static final Duration PATIENCE = Duration.ofSeconds(5);
  private static final Duration PAUSE = Duration.ofMillis(50);

  private final RaftContext context;
  private final Duration patience;
  private final MemberId self;

  /**
   * The leader that stepped down for this member, or null if none has yet. Accessed only on the
   * Raft thread.
   */
  private @Nullable MemberId former;

  /** Set when a third member won the election, which stops the retries. */
  private volatile boolean passedOver;

  LeadershipTakeover(RaftContext context) {
    this(context, PATIENCE);
  }

  /**
   * @param patience how long the takeover is retried
   */
  LeadershipTakeover(RaftContext context, Duration patience) {
    this.context = context;
    this.patience = patience;
    this.self = context.getCluster().getMember().memberId();
  }

  /**
   * Completes when this member is the leader. May be called once, from any thread.
   *
   * @return fails with the last attempt's error, which is {@link LogUnavailableException} if no
   *     leader is known, the leader does not step down, or this member is not elected
   */
  CompletableFuture<Void> lead() {
    return lead(System.nanoTime() + patience.toNanos());
  }

  private CompletableFuture<Void> lead(long until) {
    return heard(until)
        .thenComposeAsync(
            known -> known ? takeOver(until) : failed("no leader is known"),
            context.getThreadContext())
        .exceptionallyCompose(
            error ->
                passedOver || until - System.nanoTime() < PAUSE.toNanos()
                    ? CompletableFuture.failedFuture(error)
                    : afterPause().thenCompose(over -> lead(until)));
  }

  private static CompletableFuture<Void> afterPause() {
    return new CompletableFuture<Void>()
        .completeOnTimeout(null, PAUSE.toMillis(), TimeUnit.MILLISECONDS);
  }

  private CompletableFuture<Void> takeOver(long until) {
    RaftMember leader = context.getLeader();
    if (leader == null) {
      return failed("contact with the leader was lost");
    }
    if (leader.memberId().equals(self)) {
      return CompletableFuture.completedFuture(null);
    }
    if (former != null && !leader.memberId().equals(former)) {
      passedOver = true;
      return failed(leader.memberId() + " was elected instead, in term " + context.getTerm());
    }
    return context
        .getProtocol()
        .transfer(leader.memberId(), TransferRequest.builder().withMember(self).build())
        .thenComposeAsync(answer -> stand(leader, answer, until), context.getThreadContext());
  }

  private CompletableFuture<Void> stand(RaftMember before, TransferResponse answer, long until) {
    if (answer.status() != RaftResponse.Status.OK) {
      return failed(before.memberId() + " remains the leader: " + why(answer.error()));
    }
    former = before.memberId();
    RaftMember now = context.getLeader();
    if (now != null && !now.memberId().equals(before.memberId())) {
      return failed(now.memberId() + " is now the leader");
    }
    if (context.getRole() != RaftServer.Role.FOLLOWER) {
      return failed("an election is in progress");
    }
    context.transition(
        RaftServer.Role
            .CANDIDATE); // Becoming a candidate starts a new term without a leader, so the next
                         // known leader is the
    // election's winner.
    return heard(until).thenComposeAsync(this::elected, context.getThreadContext());
  }

  private CompletableFuture<Void> elected(boolean known) {
    if (context.isLeader()) {
      return CompletableFuture.completedFuture(null);
    }
    return failed(
        known ? "another member was elected" : "no leader was elected before the timeout");
  }

  /** Completes with true as soon as a leader is known, or with false at the deadline. */
  private CompletableFuture<Boolean> heard(long until) {
    CompletableFuture<Boolean> heard = new CompletableFuture<>();
    Consumer<RaftMember> listener = leader -> heard.complete(true);
    context.addLeaderElectionListener(listener);
    if (context.getLeader() != null) {
      heard.complete(true);
    }
    var unused = heard.whenComplete((is, error) -> context.removeLeaderElectionListener(listener));
    return heard.completeOnTimeout(false, until - System.nanoTime(), TimeUnit.NANOSECONDS);
  }

  /** Returns the error's message for operators, or Atomix's error type if there is no message. */
  private static String why(RaftError error) {
    return error.message() == null ? String.valueOf(error.type()) : error.message();
  }

  private static <T> CompletableFuture<T> failed(String why) {
    return CompletableFuture.failedFuture(new LogUnavailableException(why));
  }
}
