package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer.Role;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.PollRequest;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse.Status;
import io.atomix.protocols.raft.protocol.VoteRequest;
import io.atomix.protocols.raft.protocol.VoteResponse;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Votes for a member that missed the candidate's addition or its own promotion. Atomix refuses
 * both, although only the candidate's configuration decides whose votes count (Ongaro's
 * dissertation, section 4.1). All other requests go to Atomix. Thread-safe.
 */
@SuppressWarnings("FutureReturnValueIgnored") // Each nested future is unwrapped and returned.
final class OutdatedVoter {
  private final ElectionEligibility eligibility;
  private final RaftContext context;

  OutdatedVoter(ElectionEligibility eligibility) {
    this.eligibility = eligibility;
    this.context = eligibility.context;
  }

  CompletableFuture<PollResponse> onPreVote(
      PollRequest request, Function<PollRequest, CompletableFuture<PollResponse>> atomix) {
    return eligibility
        .callOnRaftThread(
            () ->
                isLearner()
                    ? CompletableFuture.completedFuture(preVote(request))
                    : atomix.apply(request))
        .thenCompose(response -> response);
  }

  CompletableFuture<VoteResponse> onVote(
      VoteRequest request, Function<VoteRequest, CompletableFuture<VoteResponse>> atomix) {
    return eligibility
        .callOnRaftThread(
            () ->
                isLearner() || isFromUnknownCandidate(request)
                    ? CompletableFuture.completedFuture(vote(request))
                    : atomix.apply(request))
        .thenCompose(response -> response);
  }

  private boolean isLearner() {
    return context.getRole() == Role.PROMOTABLE;
  }

  private boolean isFromUnknownCandidate(VoteRequest request) {
    return context.getRole().active()
        && context.getCluster().getMember(request.candidate()) == null;
  }

  private PollResponse preVote(PollRequest request) {
    boolean granted =
        isUpToDate(request.lastLogTerm(), request.lastLogIndex()) && enterTerm(request.term());
    return PollResponse.builder()
        .withStatus(Status.OK)
        .withTerm(context.getTerm())
        .withAccepted(granted)
        .build();
  }

  private VoteResponse vote(VoteRequest request) {
    // The log is compared first, so that a removed member cannot raise the term.
    boolean granted =
        isUpToDate(request.lastLogTerm(), request.lastLogIndex())
            && enterTerm(request.term())
            && context.getLeader() == null
            && context.getLastVotedFor() == null;
    if (granted) {
      context.setLastVotedFor(request.candidate());
    }
    return VoteResponse.builder()
        .withStatus(Status.OK)
        .withTerm(context.getTerm())
        .withVoted(granted)
        .build();
  }

  /** Returns false if the term is outdated. */
  private boolean enterTerm(long term) {
    if (term > context.getTerm()) {
      context.setTerm(term);
      if (!isLearner()) {
        context.transition(Role.FOLLOWER);
      }
    }
    return term == context.getTerm();
  }

  private boolean isUpToDate(long lastTerm, long lastIndex) {
    LastLogPosition candidate = new LastLogPosition(lastTerm, lastIndex);
    LastLogPosition own = LastLogPosition.of(context);
    Configuration added = context.getCluster().getConfiguration();
    // A learner may have replaced a voter of the same name, whose entries it lacks. It must not
    // vote for a candidate that still means that voter.
    boolean mayBePromoted =
        own.index() > 0
            && candidate.isAtLeastAsUpToDateAs(new LastLogPosition(added.term(), added.index()));
    return candidate.isAtLeastAsUpToDateAs(own) && (!isLearner() || mayBePromoted);
  }
}
