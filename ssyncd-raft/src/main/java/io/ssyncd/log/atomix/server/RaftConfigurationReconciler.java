package io.ssyncd.log.atomix.server;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.JoinRequest;
import io.atomix.protocols.raft.protocol.LeaveRequest;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.ReconfigureRequest;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.client.PendingOperation;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.roster.Membership;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs on the leader and reconciles the Raft configuration with the desired {@link MemberList}, one
 * member at a time (Ongaro's dissertation, section 4.1). The configuration and the list are both in
 * the Raft log, so a new leader continues where its predecessor stopped. A new member votes only
 * after it has nearly caught up, so that adding it cannot stall commits (section 4.2.1).
 *
 * <p>A member is removed with a leave request. Atomix's own removal would keep the member in the
 * configuration as inactive, and the member could never be added again.
 *
 * <p>Runs on the Raft thread.
 */
public final class RaftConfigurationReconciler {
  private static final Logger log = LoggerFactory.getLogger(RaftConfigurationReconciler.class);

  /**
   * The maximum number of committed entries that a new member may lack when it is promoted to a
   * voter.
   */
  private static final long MAX_PROMOTION_LAG_ENTRIES = 256;

  /**
   * The timeout of one reconfiguration step, needed because Atomix may never complete a request.
   */
  private static final Duration STEP_TIMEOUT = Duration.ofSeconds(5);

  private final LogConfig config;
  private final RaftContext context;
  private final Membership membership;
  private final LocalRaftRequestHandlers local;
  private final LastContactTracker lastContact;
  private final Function<PendingOperation, CompletableFuture<ProposalResponse.Success>>
      submitOperation;
  private long readyTerm;
  private boolean stepInProgress;
  private long retryAtNanos = System.nanoTime();

  /**
   * Creates a reconciler.
   *
   * @param submitOperation proposes a membership change or a read barrier to the Raft log on behalf
   *     of this member
   */
  public RaftConfigurationReconciler(
      LogConfig config,
      RaftContext context,
      Membership membership,
      LocalRaftRequestHandlers local,
      LastContactTracker lastContact,
      Function<PendingOperation, CompletableFuture<ProposalResponse.Success>> submitOperation) {
    this.config = config;
    this.context = context;
    this.membership = membership;
    this.local = local;
    this.lastContact = lastContact;
    this.submitOperation = submitOperation;
  }

  /** Starts the next reconfiguration step if this member is the leader and no step is running. */
  public void advanceReconfigurationIfLeader() {
    if (context.getRole() != RaftServer.Role.LEADER
        || stepInProgress
        || System.nanoTime() < retryAtNanos) {
      return;
    }
    if (readyTerm != context.getTerm()) {
      // A new leader must first apply the entries of earlier terms, so that its member list is
      // current.
      long term = context.getTerm();
      trackReconfigurationStep(
          submitOperation
              .apply(PendingOperation.forReadBarrier(STEP_TIMEOUT))
              .thenRun(() -> runOnRaftThread(() -> readyTerm = term)),
          "apply the log entries of earlier leaders");
    } else {
      startNextReconfigurationStep();
    }
  }

  /**
   * Returns whether this member is the leader and has applied all entries committed in earlier
   * terms.
   */
  boolean isLeaderWithUpToDateState() {
    return context.getRole() == RaftServer.Role.LEADER && readyTerm == context.getTerm();
  }

  private void startNextReconfigurationStep() {
    MemberList memberList = membership.memberList();
    if (memberList.index() == 0) {
      trackReconfigurationStep(
          propose(new MemberListChange.Initialize(memberList.members())),
          "record the initial member list");
      return;
    }
    Map<String, RaftMember> configured = raftMembersByName();
    for (RaftMember member : configured.values()) {
      String name = member.memberId().id();
      if (!memberList.contains(name) && !name.equals(config.member())) {
        LeaveRequest request = LeaveRequest.builder().withMember(member).build();
        trackReconfigurationStep(
            failUnlessResponseIsOk(local.leave.apply(request)), "remove member " + name);
        return;
      }
    }
    for (String name : memberList.members().keySet()) {
      RaftMember member = configured.get(name);
      if (member == null) {
        JoinRequest request =
            JoinRequest.builder()
                .withMember(newRaftMember(name, RaftMember.Type.PROMOTABLE))
                .build();
        trackReconfigurationStep(
            failUnlessResponseIsOk(local.join.apply(request)), "add member " + name);
        return;
      }
      if (member.getType() != RaftMember.Type.ACTIVE && hasCaughtUpEnoughToBecomeVoter(name)) {
        trackReconfigurationStep(
            failUnlessResponseIsOk(local.reconfigure.apply(buildPromoteToVoterRequest(name))),
            "make " + name + " a voter");
        return;
      }
    }
  }

  private ReconfigureRequest buildPromoteToVoterRequest(String name) {
    Configuration now = context.getCluster().getConfiguration();
    return ReconfigureRequest.builder()
        .withIndex(now.index())
        .withTerm(now.term())
        .withMember(newRaftMember(name, RaftMember.Type.ACTIVE))
        .build();
  }

  private static RaftMember newRaftMember(String name, RaftMember.Type type) {
    return new DefaultRaftMember(MemberId.from(name), type, Instant.now());
  }

  Map<String, RaftMember> raftMembersByName() {
    Map<String, RaftMember> members = new TreeMap<>();
    context
        .getCluster()
        .getMembers()
        .forEach(member -> members.put(member.memberId().id(), member));
    return members;
  }

  private boolean hasCaughtUpEnoughToBecomeVoter(String memberName) {
    RaftMemberContext state = context.getCluster().getMemberState(MemberId.from(memberName));
    return state != null
        && state.getFailureCount() == 0
        && state.getMatchIndex() > 0
        && state.getMatchIndex() + MAX_PROMOTION_LAG_ENTRIES >= context.getCommitIndex()
        && lastContact.hadContactWithin(memberName, config.electionTimeout());
  }

  public CompletableFuture<Void> propose(MemberListChange change) {
    return submitOperation
        .apply(PendingOperation.forMembershipChange(change, STEP_TIMEOUT))
        .thenAccept(done -> {});
  }

  private static <R extends RaftResponse> CompletableFuture<Void> failUnlessResponseIsOk(
      CompletableFuture<R> response) {
    return response.thenAccept(
        raftResponse -> {
          if (raftResponse.status() != RaftResponse.Status.OK) {
            throw new IllegalStateException("refused: " + raftResponse.error());
          }
        });
  }

  private void trackReconfigurationStep(CompletableFuture<Void> step, String description) {
    stepInProgress = true;
    var unused =
        step.orTimeout(STEP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .whenComplete(
                (done, error) -> runOnRaftThread(() -> onStepCompleted(description, error)));
  }

  private void onStepCompleted(String description, @Nullable Throwable error) {
    stepInProgress = false;
    if (error == null) {
      log.info("The leader completed the membership task \"{}\".", description);
    } else {
      log.info("The leader could not {} and will retry: {}", description, error.toString());
      retryAtNanos = System.nanoTime() + config.electionTimeout().toNanos();
    }
  }

  private void runOnRaftThread(Runnable task) {
    context.getThreadContext().execute(task);
  }
}
