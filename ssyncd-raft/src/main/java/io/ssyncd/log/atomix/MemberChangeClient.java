package io.ssyncd.log.atomix;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.server.MemberChangeResult;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Forwards membership changes to the leader and returns the result. If the change removes the
 * leader itself, the leader first transfers leadership.
 *
 * <p>A request consists of one byte for the {@code force} flag, followed by the encoded {@link
 * MemberListChange}.
 */
final class MemberChangeClient {
  private static final String SUBJECT = "ssyncd-members";
  private static final Duration APPLY_TIMEOUT = Duration.ofSeconds(6);
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(9);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  private final LocalRaftMember member;

  MemberChangeClient(LocalRaftMember member) {
    this.member = member;
  }

  /** Starts handling membership change requests from other members. */
  void start() {
    member.transport.registerHandler(
        SUBJECT,
        (from, bytes) -> {
          FieldReader request =
              new FieldReader(
                  "the membership change request", bytes, 1 + MemberListChange.MAX_BYTES);
          boolean force = request.readBoolean();
          return validateAndPropose(MemberListChange.decode(request.readRemaining()), force)
              .thenApply(MemberChangeResult::encode);
        });
  }

  void stop() {
    member.transport.unregisterHandler(SUBJECT);
  }

  /**
   * Asks the leader for a membership change, and completes when the change is committed. Fails with
   * {@link LogUnavailableException} after a timeout or while another change is in progress, and
   * with {@link IllegalArgumentException} if the change is invalid.
   */
  CompletableFuture<Void> requestChange(MemberListChange change, boolean force) {
    PendingChange pending = new PendingChange(change, force);
    pending.sendToLeader("no leader is known");
    return pending.done;
  }

  static byte[] encode(MemberListChange change, boolean force) {
    return new FieldWriter().writeBoolean(force).writeBytes(change.encode()).toByteArray();
  }

  private final class PendingChange {
    final CompletableFuture<Void> done = new CompletableFuture<>();
    private final long deadlineNanos = System.nanoTime() + REQUEST_TIMEOUT.toNanos();
    private final MemberListChange change;
    private final boolean force;
    private volatile boolean outcomeUnknown;

    PendingChange(MemberListChange change, boolean force) {
      this.change = change;
      this.force = force;
    }

    void sendToLeader(String lastError) {
      if (outcomeUnknown
          && change instanceof MemberListChange.RemoveMember remove
          && remove.name().equals(member.config.member())
          && member.cluster.describeWhyNotInCluster() != null) {
        // This member asked to be removed and got no response, but is no longer part of the
        // cluster. Report success: the leader disconnected this member before the response arrived.
        done.complete(null);
        return;
      }
      if (System.nanoTime() - deadlineNanos >= 0 || member.isStopped()) {
        done.completeExceptionally(new LogUnavailableException(lastError));
        return;
      }
      String leader = member.raftServer.roleLeaderAndTerm().leader();
      CompletableFuture<MemberChangeResult> response;
      if (leader == null) {
        response =
            CompletableFuture.completedFuture(
                MemberChangeResult.notLeader("the membership cannot be changed without a quorum"));
      } else if (change instanceof MemberListChange.RemoveMember remove
          && remove.name().equals(leader)) {
        response = transferLeadershipBeforeRemoving(leader);
      } else if (leader.equals(member.config.member())) {
        response = validateAndPropose(change, force);
      } else {
        byte[] request = encode(change, force);
        response =
            member
                .transport
                .sendRequest(leader, SUBJECT, request, REQUEST_TIMEOUT)
                .thenApply(MemberChangeResult::decode);
      }
      var unused = response.whenComplete(this::onResponse);
    }

    private void onResponse(@Nullable MemberChangeResult result, @Nullable Throwable error) {
      if (result == null) {
        outcomeUnknown = true;
        scheduleRetry(
            "the leader did not respond: " + FailureCause.messageOf(FailureCause.unwrap(error)));
        return;
      }
      if (result.code() == MemberChangeResult.ResultCode.REFUSED
          && outcomeUnknown
          && change instanceof MemberListChange.RemoveMember remove
          && !member.isMember(remove.name())) {
        // Report success. An earlier attempt removed the member, but its response was lost, so the
        // leader rejected this retry.
        done.complete(null);
        return;
      }
      switch (result.code()) {
        case DONE -> done.complete(null);
        case REFUSED ->
            done.completeExceptionally(new IllegalArgumentException(result.failureReason()));
        case UNAVAILABLE ->
            done.completeExceptionally(new LogUnavailableException(result.failureReason()));
        case ELSEWHERE -> scheduleRetry(result.failureReason());
      }
    }

    private void scheduleRetry(String lastError) {
      if (member.probeThread.isShutdown()) {
        done.completeExceptionally(new LogUnavailableException(lastError));
        return;
      }
      var unused =
          member.probeThread.schedule(
              () -> sendToLeader(lastError), RETRY_DELAY.toMillis(), TimeUnit.MILLISECONDS);
    }
  }

  private CompletableFuture<MemberChangeResult> transferLeadershipBeforeRemoving(String leader) {
    LeadershipTransfer transfer = new LeadershipTransfer(member);
    String successor = transfer.rankSuccessors(leader).stream().findFirst().orElse(null);
    if (successor == null) {
      return CompletableFuture.completedFuture(
          member.members().size() == 1
              ? MemberChangeResult.ofInvalidChange(
                  leader + " is the last voter and cannot be removed")
              : MemberChangeResult.ofRetryableFailure(
                  leader
                      + " is the leader and cannot be removed, because no other voter is reachable"
                      + " to succeed it"));
    }
    return transfer
        .transferTo(successor, Duration.ofSeconds(5))
        .thenApply(done -> MemberChangeResult.notLeader(successor + " is now the leader"));
  }

  /**
   * Runs on the leader: validates the change, commits it, and waits until the Raft configuration
   * reflects it.
   */
  private CompletableFuture<MemberChangeResult> validateAndPropose(
      MemberListChange change, boolean force) {
    return member
        .raftServer
        .callOnRaftThread(
            () -> member.raftServer.reconfiguration.findReasonToRejectChange(change, force))
        .thenCompose(
            rejection -> {
              if (rejection.isPresent()) {
                return CompletableFuture.completedFuture(rejection.get());
              }
              return member
                  .raftServer
                  .reconfiguration
                  .propose(change)
                  .thenCompose(done -> awaitApplied(change));
            })
        .exceptionally(
            error ->
                MemberChangeResult.ofRetryableFailure(
                    "the membership change may or may not have been committed: " + error));
  }

  private CompletableFuture<MemberChangeResult> awaitApplied(MemberListChange change) {
    CompletableFuture<MemberChangeResult> applied = new CompletableFuture<>();
    pollUntilApplied(change, System.nanoTime() + APPLY_TIMEOUT.toNanos(), applied);
    return applied;
  }

  private void pollUntilApplied(
      MemberListChange change, long deadlineNanos, CompletableFuture<MemberChangeResult> applied) {
    var unused =
        member
            .raftServer
            .callOnRaftThread(
                () ->
                    member.raftServer.reconfiguration.hasTakenEffectInRaftConfiguration(change)
                        ? MemberChangeResult.DONE
                        : null)
            .whenComplete(
                (done, error) -> {
                  if (done != null && done.isPresent()) {
                    applied.complete(done.get());
                  } else if (System.nanoTime() - deadlineNanos >= 0
                      || member.probeThread.isShutdown()) {
                    applied.complete(
                        MemberChangeResult.ofRetryableFailure(
                            "the membership change is committed, but the leader has not finished"
                                + " updating the Raft configuration; the leader will finish without"
                                + " further action from you"));
                  } else {
                    var unusedTimer =
                        member.probeThread.schedule(
                            () -> pollUntilApplied(change, deadlineNanos, applied),
                            POLL_INTERVAL.toMillis(),
                            TimeUnit.MILLISECONDS);
                  }
                });
  }
}
