package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.atomix.net.Transport;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Forwards membership changes to the leader and returns the result. A leader that is to be removed
 * transfers leadership first. A request is encoded as {@code force u8 | change}, see {@link
 * RosterChange}.
 */
final class MemberChangeClient {
  private static final String SUBJECT = "ssyncd-members";
  private static final Duration COMMIT = Duration.ofSeconds(6);
  private static final Duration PATIENCE = Duration.ofSeconds(9);
  private static final Duration POLL = Duration.ofMillis(20);
  private static final Duration AGAIN = Duration.ofMillis(100);

  private final LogConfig config;
  private final Member member;
  private final Transport transport;

  MemberChangeClient(LogConfig config, Member member, Transport transport) {
    this.config = config;
    this.member = member;
    this.transport = transport;
  }

  /** Starts handling membership change requests from other members. */
  void start() {
    transport.handle(
        SUBJECT,
        (from, bytes) -> {
          FieldReader request =
              new FieldReader("the membership change request", bytes, 1 + RosterChange.MAX_BYTES);
          boolean force = request.flag();
          return decide(RosterChange.decode(request.rest()), force)
              .thenApply(MemberChangeResult::encode);
        });
  }

  void stop() {
    transport.unhandle(SUBJECT);
  }

  /**
   * Requests a membership change, and completes when it is committed. See {@link
   * io.ssyncd.log.ReplicatedLog#addMember} for the failures.
   */
  CompletableFuture<Void> request(RosterChange change, boolean force) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    Asked asked =
        new Asked(change, force, System.nanoTime() + PATIENCE.toNanos(), new AtomicBoolean(), done);
    ask(asked, "no leader is known");
    return done;
  }

  private record Asked(
      RosterChange change,
      boolean force,
      long until,
      AtomicBoolean doubtful,
      CompletableFuture<Void> done) {}

  private void ask(Asked asked, String lastWord) {
    if (asked.doubtful().get()
        && asked.change() instanceof RosterChange.Remove remove
        && remove.name().equals(config.member())
        && member.outside() != null) {
      // The removal succeeded: the leader removed this member and disconnected before its response
      // arrived.
      asked.done().complete(null);
      return;
    }
    if (System.nanoTime() - asked.until() >= 0 || member.hasEnded()) {
      asked.done().completeExceptionally(new LogUnavailableException(lastWord));
      return;
    }
    String leader = member.embedding.view().leader();
    CompletableFuture<MemberChangeResult> answer;
    if (leader == null) {
      answer =
          CompletableFuture.completedFuture(
              MemberChangeResult.elsewhere("the membership cannot be changed without a quorum"));
    } else if (asked.change() instanceof RosterChange.Remove remove
        && remove.name().equals(leader)) {
      answer = handOver(leader);
    } else if (leader.equals(config.member())) {
      answer = decide(asked.change(), asked.force());
    } else {
      byte[] request = encode(asked.change(), asked.force());
      answer =
          transport.ask(leader, SUBJECT, request, PATIENCE).thenApply(MemberChangeResult::decode);
    }
    var unused = answer.whenComplete((result, error) -> answered(asked, result, error));
  }

  static byte[] encode(RosterChange change, boolean force) {
    return new FieldWriter().flag(force).bytes(change.encode()).written();
  }

  private static String reason(@Nullable Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    String message = cause == null ? null : cause.getMessage();
    return message == null ? String.valueOf(cause) : message;
  }

  private void answered(
      Asked asked, @Nullable MemberChangeResult result, @Nullable Throwable error) {
    if (result == null) {
      asked.doubtful().set(true);
      again(asked, "the leader did not respond: " + reason(error));
      return;
    }
    if (result.code() == MemberChangeResult.Code.REFUSED
        && asked.doubtful().get()
        && asked.change() instanceof RosterChange.Remove remove
        && !member.isKnown(remove.name())) {
      // The retry was rejected only because an earlier attempt, whose response was lost, had
      // already removed the member.
      asked.done().complete(null);
      return;
    }
    switch (result.code()) {
      case DONE -> asked.done().complete(null);
      case REFUSED ->
          asked.done().completeExceptionally(new IllegalArgumentException(result.text()));
      case UNAVAILABLE ->
          asked.done().completeExceptionally(new LogUnavailableException(result.text()));
      case ELSEWHERE -> again(asked, result.text());
    }
  }

  private void again(Asked asked, String lastWord) {
    if (member.peersThread.isShutdown()) {
      asked.done().completeExceptionally(new LogUnavailableException(lastWord));
      return;
    }
    var unused =
        member.peersThread.schedule(
            () -> ask(asked, lastWord), AGAIN.toMillis(), TimeUnit.MILLISECONDS);
  }

  private CompletableFuture<MemberChangeResult> handOver(String leader) {
    LeadershipTransfer transfer = new LeadershipTransfer(config, member);
    String heir = transfer.heirs(leader).stream().findFirst().orElse(null);
    if (heir == null) {
      return CompletableFuture.completedFuture(
          member.members().size() == 1
              ? MemberChangeResult.refused(leader + " is the last voter and cannot be removed")
              : MemberChangeResult.unavailable(
                  leader
                      + " is the leader and cannot be removed, because no other voter is reachable"
                      + " to succeed it"));
    }
    return transfer
        .to(heir, Duration.ofSeconds(5))
        .thenApply(done -> MemberChangeResult.elsewhere(heir + " is now the leader"));
  }

  /**
   * Runs on the leader: validates the change, commits it, and waits until the Raft configuration
   * reflects it.
   */
  private CompletableFuture<MemberChangeResult> decide(RosterChange change, boolean force) {
    return member
        .embedding
        .onServer(() -> member.embedding.changes().objection(change, force))
        .thenCompose(
            objection -> {
              if (objection.isPresent()) {
                return CompletableFuture.completedFuture(objection.get());
              }
              return member.embedding.propose(change).thenCompose(done -> settled(change));
            })
        .exceptionally(
            error ->
                MemberChangeResult.unavailable(
                    "the membership change may or may not have been committed: " + error));
  }

  private CompletableFuture<MemberChangeResult> settled(RosterChange change) {
    CompletableFuture<MemberChangeResult> settled = new CompletableFuture<>();
    settle(change, System.nanoTime() + COMMIT.toNanos(), settled);
    return settled;
  }

  private void settle(
      RosterChange change, long until, CompletableFuture<MemberChangeResult> settled) {
    var unused =
        member
            .embedding
            .onServer(
                () -> member.embedding.changes().isDone(change) ? MemberChangeResult.DONE : null)
            .whenComplete(
                (done, error) -> {
                  if (done != null && done.isPresent()) {
                    settled.complete(done.get());
                  } else if (System.nanoTime() - until >= 0 || member.peersThread.isShutdown()) {
                    settled.complete(
                        MemberChangeResult.unavailable(
                            "the membership change is committed, but the leader has not finished"
                                + " updating the Raft configuration; the leader will finish without"
                                + " further action from you"));
                  } else {
                    var unusedTimer =
                        member.peersThread.schedule(
                            () -> settle(change, until, settled),
                            POLL.toMillis(),
                            TimeUnit.MILLISECONDS);
                  }
                });
  }
}
