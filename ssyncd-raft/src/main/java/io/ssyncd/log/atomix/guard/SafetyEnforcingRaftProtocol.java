package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.CloseSessionRequest;
import io.atomix.protocols.raft.protocol.CloseSessionResponse;
import io.atomix.protocols.raft.protocol.CommandRequest;
import io.atomix.protocols.raft.protocol.CommandResponse;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.InstallRequest;
import io.atomix.protocols.raft.protocol.InstallResponse;
import io.atomix.protocols.raft.protocol.JoinRequest;
import io.atomix.protocols.raft.protocol.JoinResponse;
import io.atomix.protocols.raft.protocol.KeepAliveRequest;
import io.atomix.protocols.raft.protocol.KeepAliveResponse;
import io.atomix.protocols.raft.protocol.LeaveRequest;
import io.atomix.protocols.raft.protocol.LeaveResponse;
import io.atomix.protocols.raft.protocol.OpenSessionRequest;
import io.atomix.protocols.raft.protocol.OpenSessionResponse;
import io.atomix.protocols.raft.protocol.PollRequest;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.RaftServerProtocol;
import io.atomix.protocols.raft.protocol.ReconfigureRequest;
import io.atomix.protocols.raft.protocol.ReconfigureResponse;
import io.atomix.protocols.raft.protocol.TransferRequest;
import io.atomix.protocols.raft.protocol.TransferResponse;
import io.atomix.protocols.raft.protocol.VoteRequest;
import io.atomix.protocols.raft.protocol.VoteResponse;
import io.atomix.protocols.raft.session.RaftSession;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.server.RaftConfigurationReconciler;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.atomix.storage.LogSyncer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Intercepts all Raft messages to enforce rules that Atomix does not.
 *
 * <ul>
 *   <li>It blocks votes, joins and leadership transfers for which a member is not eligible.
 *   <li>It prevents gaps in a follower's log, through {@link FollowerLogGapDetector}.
 *   <li>It records the last contact with each member.
 *   <li>It registers the server's request handlers with {@link LocalRaftRequestHandlers}.
 * </ul>
 *
 * <p>It also ensures that an entry counts towards a quorum only once it is on disk (Raft paper,
 * Figure 2). A follower syncs its log before it responds to an append. The leader syncs its log
 * before it processes that response, because the leader always counts its own copy. Heartbeats are
 * treated the same way, because their responses acknowledge all earlier entries. The only exception
 * are {@link ExtraHeartbeats}.
 */
public final class SafetyEnforcingRaftProtocol extends ForwardingServerProtocol {
  /**
   * The error message for a host that tries to change the membership directly through Atomix's
   * protocol. Only ssyncd's {@link RaftConfigurationReconciler} may change the Raft configuration.
   */
  private static final String MEMBERSHIP_CHANGE_REFUSAL =
      "the Raft request to change the membership was refused, because only ssyncd's own requests"
          + " may add or remove a member";

  private static final Logger log = LoggerFactory.getLogger(SafetyEnforcingRaftProtocol.class);

  private final LocalRaftRequestHandlers local;
  private final LastContactTracker lastContact;
  private final LogSyncer syncer;
  private final FlushMonitor flushes;
  private final SpareFollowerPacer pacer = new SpareFollowerPacer(System.nanoTime());
  private volatile @Nullable ElectionEligibility eligibility;
  private volatile BooleanSupplier preVotesPaused = () -> false;
  private volatile Function<String, CompletableFuture<Void>> rollbackCheck =
      voter -> CompletableFuture.completedFuture(null);

  public SafetyEnforcingRaftProtocol(
      RaftServerProtocol delegate,
      LocalRaftRequestHandlers local,
      LastContactTracker lastContact,
      LogSyncer syncer,
      FlushMonitor flushes) {
    super(delegate);
    this.syncer = syncer;
    this.flushes = flushes;
    this.local = local;
    this.lastContact = lastContact;
  }

  /**
   * Sets the object that decides whether this member may vote or stand for election. Raft requests
   * that need such a check fail until this method is called.
   */
  public void setElectionEligibility(ElectionEligibility serverEligibility) {
    eligibility = serverEligibility;
  }

  /** Makes this member request no pre-votes while the condition holds on the Raft thread. */
  public void pausePreVotesWhile(BooleanSupplier condition) {
    preVotesPaused = condition;
  }

  /** Sets the exchange by which a candidate and a voter learn that either was rolled back. */
  public void setRollbackCheck(Function<String, CompletableFuture<Void>> check) {
    rollbackCheck = check;
  }

  /**
   * Sends an append request to a follower. The follower's response is passed to Atomix only after
   * the leader's own log is synced, because Atomix always counts the leader's copy towards the
   * quorum. Atomix calls this on the Raft thread.
   */
  @Override
  public CompletableFuture<AppendResponse> append(MemberId member, AppendRequest request) {
    requireElectionEligibility()
        .commitIndexNotifier()
        .recordSentCommitIndex(member, request.commitIndex());
    requireElectionEligibility().heartbeats().recordAppendSent(member);
    // Send first. The sync thread would otherwise compete for the CPU while the followers are idle.
    CompletableFuture<AppendResponse> sent = super.append(member, request);
    CompletableFuture<Void> syncCompleted = syncer.whenSynced();
    CompletableFuture<AppendResponse> responseFuture =
        sent.whenComplete(
                (raftResponse, error) -> {
                  // A response with a newer term deposes this leader, so it must not count as
                  // contact with a follower.
                  if (error == null
                      && isOk(raftResponse)
                      && raftResponse.term() == request.term()) {
                    lastContact.recordContact(member.id());
                  }
                })
            .thenCompose(
                raftResponse -> requireElectionEligibility().onAppendResponse(member, raftResponse))
            .thenCombine(syncCompleted, (raftResponse, synced) -> raftResponse);
    RaftContext context = requireElectionEligibility().raftContext();
    CompletableFuture<AppendResponse> paced =
        responseFuture.thenComposeAsync(
            response -> pacer.pace(context, member, request, response), context.getThreadContext());
    return passToAtomix(member, paced);
  }

  /** Completes on the Raft thread, unless the response is stale. */
  private <T> CompletableFuture<T> passToAtomix(MemberId member, CompletableFuture<T> response) {
    return requireElectionEligibility()
        .staleResponseFilter()
        .dropIfStale(member, response)
        .whenComplete(
            (value, error) -> {
              if (error != null) {
                reportContactsToAtomix();
              }
            });
  }

  /**
   * Updates Atomix's record of the followers' last responses. After a failed request, Atomix steps
   * down if no quorum has responded lately. It knows of neither extra heartbeats nor slow disks.
   */
  private void reportContactsToAtomix() {
    Duration excused = flushes.timers().peerAllowance();
    for (RaftMemberContext follower :
        requireElectionEligibility().raftContext().getCluster().getRemoteMemberStates()) {
      Duration silence = lastContact.timeSinceContact(follower.getMember().memberId().id());
      if (silence != null) {
        follower.setResponseTime(
            System.currentTimeMillis() - Math.max(0, silence.minus(excused).toMillis()));
      }
    }
  }

  private CompletableFuture<SuccessorCatchUpWaiter.Result> stepDownFor(MemberId successor) {
    pacer.exempt(successor, System.nanoTime());
    return requireElectionEligibility()
        .successorCatchUpWaiter()
        .stepDownAfterCatchUp(successor, flushes.timers().allowance());
  }

  private CompletableFuture<CommandResponse> expediteFollowerProposal(
      CommandRequest request, CompletableFuture<CommandResponse> response) {
    RaftSession session =
        requireElectionEligibility().raftContext().getSessions().getSession(request.session());
    if (session != null) {
      pacer.exempt(session.memberId(), System.nanoTime());
      requireElectionEligibility()
          .commitIndexNotifier()
          .onFollowerProposal(session.memberId(), response);
    }
    return response;
  }

  /**
   * Sends an append request whose response Atomix never sees. The response cannot affect commits,
   * so no sync is needed.
   */
  public CompletableFuture<AppendResponse> sendAppendWithoutLogSync(
      MemberId member, AppendRequest request) {
    return super.append(member, request);
  }

  @Override
  public CompletableFuture<ConfigureResponse> configure(MemberId member, ConfigureRequest request) {
    requireElectionEligibility().configurationTracker().persistConfiguration();
    return passToAtomix(member, super.configure(member, request));
  }

  @Override
  public CompletableFuture<PollResponse> poll(MemberId member, PollRequest request) {
    PollResponse refusal =
        PollResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(request.term())
            .withAccepted(false)
            .build();
    return preVotesPaused.getAsBoolean()
        ? CompletableFuture.completedFuture(refusal)
        : requestVote(member, () -> super.poll(member, request), refusal);
  }

  @Override
  public CompletableFuture<VoteResponse> vote(MemberId member, VoteRequest request) {
    return requestVote(
        member,
        () -> super.vote(member, request),
        VoteResponse.builder()
            .withStatus(RaftResponse.Status.OK)
            .withTerm(request.term())
            .withVoted(false)
            .build());
  }

  /**
   * Requests a vote or pre-vote if this member may stand for election. A failure counts as a
   * refusal, because Atomix would log a warning for each one for as long as there is no quorum.
   */
  private <T> CompletableFuture<T> requestVote(
      MemberId member, Supplier<CompletableFuture<T>> send, T refusal) {
    if (!requireElectionEligibility().mayStandForElection()) {
      return CompletableFuture.completedFuture(refusal);
    }
    // Both requests travel together, so that an election needs no further round trip.
    return rollbackCheck
        .apply(member.id())
        .thenCombine(
            send.get(),
            (checked, response) ->
                requireElectionEligibility().isVotingRestricted() ? refusal : response)
        .exceptionally(
            error -> {
              log.debug("The request for the vote of {} failed: {}", member, error.toString());
              return refusal;
            });
  }

  private static <T> CompletableFuture<T> rejectUnsafeRequest() {
    return CompletableFuture.failedFuture(
        new IllegalStateException(
            "ssyncd blocked a Raft request for one of three reasons: the request has an outdated"
                + " term, the election candidate is not a member, or the candidate may lack"
                + " committed log entries"));
  }

  private ElectionEligibility requireElectionEligibility() {
    ElectionEligibility currentEligibility = eligibility;
    if (currentEligibility == null) {
      throw new IllegalStateException("the Raft server is not running");
    }
    return currentEligibility;
  }

  @Override
  public CompletableFuture<InstallResponse> install(MemberId member, InstallRequest request) {
    return passToAtomix(
        member,
        super.install(member, request)
            .whenComplete(
                (raftResponse, error) -> {
                  if (error == null && isOk(raftResponse)) {
                    lastContact.recordContact(member.id());
                  }
                }));
  }

  @Override
  public void registerAppendHandler(
      Function<AppendRequest, CompletableFuture<AppendResponse>> handler) {
    super.registerAppendHandler(
        rejectRequestsUntilClusterJoined(
            request ->
                handleAppend(request, handler)
                    .thenCompose(
                        raftResponse ->
                            requireElectionEligibility()
                                .applyAppendedRaftConfigurations(request, raftResponse))
                    .thenCompose(raftResponse -> processAppendResponse(request, raftResponse))));
  }

  private CompletableFuture<AppendResponse> handleAppend(
      AppendRequest request, Function<AppendRequest, CompletableFuture<AppendResponse>> handler) {
    if (requireElectionEligibility().followerLogGapDetector().lacksEntriesPreceding(request)) {
      return handler
          .apply(FollowerLogGapDetector.toEmptyHeartbeat(request))
          .thenApply(FollowerLogGapDetector::toEmptyLogRejection);
    }
    int entriesToSkip =
        requireElectionEligibility().compactedEntrySkipper().countEntriesBeforeLogStart(request);
    return handler.apply(
        entriesToSkip == 0
            ? request
            : CompactedLogEntryFilter.dropLeadingEntries(request, entriesToSkip));
  }

  private <Q, A> Function<Q, CompletableFuture<A>> rejectRequestsUntilClusterJoined(
      Function<Q, CompletableFuture<A>> handler) {
    return request -> {
      // The eligibility field is null early in startup, when the port already accepts requests but
      // the Raft log is not open yet. Treat that state as not joined.
      ElectionEligibility currentEligibility = eligibility;
      return currentEligibility != null && currentEligibility.hasJoinedCluster()
          ? handler.apply(request)
          : CompletableFuture.failedFuture(
              new IllegalStateException("this member has not joined its cluster yet"));
    };
  }

  @Override
  public void registerConfigureHandler(
      Function<ConfigureRequest, CompletableFuture<ConfigureResponse>> handler) {
    super.registerConfigureHandler(
        rejectRequestsUntilClusterJoined(
            request ->
                requireElectionEligibility()
                    .stepDownForNewLeader(request.term())
                    .thenCompose(
                        termAccepted ->
                            termAccepted
                                ? handler
                                    .apply(request)
                                    .thenCompose(
                                        raftResponse ->
                                            requireElectionEligibility()
                                                .reconcileAndPersistRaftConfiguration(
                                                    request, raftResponse))
                                : rejectUnsafeRequest())));
  }

  @Override
  public void registerPollHandler(Function<PollRequest, CompletableFuture<PollResponse>> handler) {
    super.registerPollHandler(
        rejectRequestsUntilClusterJoined(
            request ->
                requireElectionEligibility()
                    .rejectPreVoteIfLeaderIsAlive()
                    .thenCompose(
                        rejection ->
                            rejection
                                .map(CompletableFuture::completedFuture)
                                .orElseGet(() -> handlePreVote(request, handler)))));
  }

  private CompletableFuture<PollResponse> handlePreVote(
      PollRequest request, Function<PollRequest, CompletableFuture<PollResponse>> handler) {
    return requireElectionEligibility()
        .mayVoteFor(new LastLogPosition(request.lastLogTerm(), request.lastLogIndex()))
        .thenCompose(
            allowed ->
                allowed
                    ? new OutdatedVoter(requireElectionEligibility()).onPreVote(request, handler)
                    : rejectUnsafeRequest());
  }

  @Override
  public void registerVoteHandler(Function<VoteRequest, CompletableFuture<VoteResponse>> handler) {
    super.registerVoteHandler(
        rejectRequestsUntilClusterJoined(
            request ->
                requireElectionEligibility()
                    .mayVoteFor(new LastLogPosition(request.lastLogTerm(), request.lastLogIndex()))
                    .thenCompose(
                        allowed ->
                            allowed
                                ? new OutdatedVoter(requireElectionEligibility())
                                    .onVote(request, handler)
                                : rejectUnsafeRequest())));
  }

  @Override
  public void registerTransferHandler(
      Function<TransferRequest, CompletableFuture<TransferResponse>> handler) {
    super.registerTransferHandler(
        rejectRequestsUntilClusterJoined(
            request ->
                stepDownFor(request.member())
                    .thenCompose(
                        result ->
                            switch (result) {
                              case STEPPED_DOWN ->
                                  CompletableFuture.completedFuture(
                                      TransferResponse.builder()
                                          .withStatus(RaftResponse.Status.OK)
                                          .build());
                              case TIMED_OUT ->
                                  errorResponse(
                                      TransferResponse.builder(),
                                      "the member chosen as the next leader has not caught up with"
                                          + " the leader's log");
                              case NOT_APPLICABLE -> handler.apply(request);
                            })));
  }

  /**
   * Keeps the log from growing at the end of a leadership transfer. Atomix uses the same error type
   * for a request that it has not appended, so the clients of all releases retry.
   */
  private <Q, A extends RaftResponse> Function<Q, CompletableFuture<A>> rejectDuringTransfer(
      Function<Q, CompletableFuture<A>> handler, Supplier<RaftResponse.Builder<?, A>> response) {
    return request -> {
      ElectionEligibility currentEligibility = eligibility;
      return currentEligibility != null
              && currentEligibility.successorCatchUpWaiter().rejectsClientRequests()
          ? errorResponse(response.get(), "a leadership transfer is in progress")
          : handler.apply(request);
    };
  }

  private CompletableFuture<AppendResponse> processAppendResponse(
      AppendRequest request, AppendResponse raftResponse) {
    CompletableFuture<Void> logSynced = syncer.whenSynced();
    if (isOk(raftResponse) && raftResponse.term() == request.term()) {
      lastContact.recordContact(request.leader().id());
      boolean nothingPending =
          request.prevLogTerm() == request.term()
              && request.prevLogIndex() <= request.commitIndex();
      // Progress counts only after the sync, so that a follower with a hung disk reports no quorum.
      logSynced =
          logSynced.thenRun(
              () ->
                  lastContact.recordLeaderCommitIndex(
                      request.term(), request.commitIndex(), nothingPending));
    }
    return ExtraHeartbeats.acknowledgesNothing(request) && !flushes.isHung()
        ? CompletableFuture.completedFuture(raftResponse)
        : logSynced.thenApply(synced -> raftResponse);
  }

  @Override
  public void registerInstallHandler(
      Function<InstallRequest, CompletableFuture<InstallResponse>> handler) {
    super.registerInstallHandler(
        rejectRequestsUntilClusterJoined(
            request ->
                requireElectionEligibility()
                    .stepDownForNewLeader(request.term())
                    .thenCompose(
                        termAccepted ->
                            termAccepted ? handler.apply(request) : rejectUnsafeRequest())
                    .whenComplete(
                        (raftResponse, error) -> {
                          if (error == null && isOk(raftResponse)) {
                            lastContact.recordContact(request.leader().id());
                          }
                        })));
  }

  @Override
  public void registerJoinHandler(Function<JoinRequest, CompletableFuture<JoinResponse>> handler) {
    local.join = handler;
    super.registerJoinHandler(
        request -> {
          log.warn(
              "Refused a Raft join request from {}. Only a current member can add another one.",
              request.member().memberId());
          return errorResponse(JoinResponse.builder(), MEMBERSHIP_CHANGE_REFUSAL);
        });
  }

  @Override
  public void registerLeaveHandler(
      Function<LeaveRequest, CompletableFuture<LeaveResponse>> handler) {
    local.leave = handler;
    super.registerLeaveHandler(
        request -> errorResponse(LeaveResponse.builder(), MEMBERSHIP_CHANGE_REFUSAL));
  }

  @Override
  public void registerReconfigureHandler(
      Function<ReconfigureRequest, CompletableFuture<ReconfigureResponse>> handler) {
    local.reconfigure = handler;
    super.registerReconfigureHandler(
        request -> errorResponse(ReconfigureResponse.builder(), MEMBERSHIP_CHANGE_REFUSAL));
  }

  private static <T extends RaftResponse> CompletableFuture<T> errorResponse(
      RaftResponse.Builder<?, T> responseBuilder, String reason) {
    return CompletableFuture.completedFuture(
        responseBuilder
            .withStatus(RaftResponse.Status.ERROR)
            .withError(RaftError.Type.ILLEGAL_MEMBER_STATE, reason)
            .build());
  }

  @Override
  public void registerOpenSessionHandler(
      Function<OpenSessionRequest, CompletableFuture<OpenSessionResponse>> handler) {
    local.open = rejectDuringTransfer(handler, OpenSessionResponse::builder);
    super.registerOpenSessionHandler(
        request ->
            StateMachineServiceType.isValidAtomixOpenSessionRequest(request)
                ? local.open.apply(request)
                : errorResponse(
                    OpenSessionResponse.builder(), "the requested Raft service does not exist"));
  }

  @Override
  public void registerCloseSessionHandler(
      Function<CloseSessionRequest, CompletableFuture<CloseSessionResponse>> handler) {
    local.close = rejectDuringTransfer(handler, CloseSessionResponse::builder);
    super.registerCloseSessionHandler(local.close);
  }

  @Override
  public void registerKeepAliveHandler(
      Function<KeepAliveRequest, CompletableFuture<KeepAliveResponse>> handler) {
    local.keepAlive = rejectDuringTransfer(handler, KeepAliveResponse::builder);
    super.registerKeepAliveHandler(local.keepAlive);
  }

  @Override
  public void registerCommandHandler(
      Function<CommandRequest, CompletableFuture<CommandResponse>> handler) {
    Function<CommandRequest, CompletableFuture<CommandResponse>> guarded =
        rejectDuringTransfer(
            request -> handler.apply(request).thenCompose(this::awaitLogSyncIfSoleVoter),
            CommandResponse::builder);
    local.command = guarded;
    super.registerCommandHandler(
        rejectRequestsUntilClusterJoined(
            request -> expediteFollowerProposal(request, guarded.apply(request))));
  }

  /**
   * Delays the response to a command until the log is synced, if this member is the only voter. A
   * leader normally syncs its log when a follower responds to an append request. A sole voter
   * commits without waiting for any follower, so it needs this extra sync.
   */
  private CompletableFuture<CommandResponse> awaitLogSyncIfSoleVoter(CommandResponse raftResponse) {
    if (!requireElectionEligibility().isSoleVoter()) {
      return CompletableFuture.completedFuture(raftResponse);
    }
    return syncer.whenSynced().thenApply(synced -> raftResponse);
  }

  private static boolean isOk(RaftResponse raftResponse) {
    return raftResponse.status() == RaftResponse.Status.OK;
  }
}
