package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.PollRequest;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one round of pre-votes (Ongaro's dissertation, section 9.6) for {@link
 * StaggeredElectionTimer} or {@link RaftStallWatchdog}. Runs on the Raft thread.
 */
final class PreVote {
  private static final Logger log = LoggerFactory.getLogger(PreVote.class);

  private final RaftContext context;
  private final Runnable onMajority;
  private final long term;
  private int granted;

  /**
   * Prepares one round of pre-votes in the current term.
   *
   * @param onMajority runs at most once, when a majority would vote for this member
   */
  PreVote(RaftContext context, Runnable onMajority) {
    this.context = context;
    this.onMajority = onMajority;
    this.term = context.getTerm();
  }

  void start() {
    LastLogPosition last = LastLogPosition.of(context);
    PollRequest request =
        PollRequest.builder()
            .withTerm(term)
            .withCandidate(context.getCluster().getMember().memberId())
            .withLastLogIndex(last.index())
            .withLastLogTerm(last.term())
            .build();
    for (RaftMemberContext voter : context.getCluster().getActiveMemberStates()) {
      var unused =
          context
              .getProtocol()
              .poll(voter.getMember().memberId(), request)
              .whenCompleteAsync(this::onResponse, context.getThreadContext());
    }
    countGrantedVote(); // Count this member's own pre-vote towards the majority.
  }

  private void onResponse(@Nullable PollResponse response, @Nullable Throwable error) {
    if (response == null || response.status() != RaftResponse.Status.OK) {
      log.debug("A pre-vote request failed: {}", response, error);
    } else if (response.term() > context.getTerm()) {
      context.setTerm(response.term());
    } else if (response.accepted()) {
      countGrantedVote();
    }
  }

  private void countGrantedVote() {
    if (++granted == context.getCluster().getQuorum() && context.getTerm() == term) {
      onMajority.run();
    }
  }
}
