package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.cluster.messaging.ClusterCommunicationService;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.partition.impl.RaftServerCommunicator;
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
import io.atomix.protocols.raft.protocol.ReconfigureRequest;
import io.atomix.protocols.raft.protocol.ReconfigureResponse;
import io.atomix.protocols.raft.protocol.TransferRequest;
import io.atomix.protocols.raft.protocol.TransferResponse;
import io.atomix.protocols.raft.protocol.VoteRequest;
import io.atomix.protocols.raft.protocol.VoteResponse;
import io.atomix.protocols.raft.session.RaftSession;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LastContactTracker;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.catchup.FollowerCatchUp;
import io.ssyncd.log.atomix.catchup.SnapshotReceiver;
import io.ssyncd.log.atomix.codec.FlushedAppend;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.server.RaftConfigurationReconciler;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.atomix.storage.DurabilityGate;
import io.ssyncd.log.atomix.storage.LogFiles;
import java.time.Duration;
import java.util.Objects;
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
 *   <li>It passes a follower's acknowledgements through the {@link DurabilityGate}. That includes
 *       heartbeats, whose responses acknowledge all earlier entries, but not {@link
 *       ExtraHeartbeats}.
 * </ul>
 */
public final class SafetyEnforcingRaftProtocol extends RaftServerCommunicator {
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
  private final DurabilityGate durability;
  private final FlushMonitor flushes;
  private final SpareFollowerPacer pacer = new SpareFollowerPacer(System.nanoTime());
  private volatile @Nullable ElectionEligibility eligibility;
  private volatile @Nullable FollowerCatchUp catchUp;
  private volatile @Nullable SnapshotReceiver snapshotReceiver;
  private volatile BooleanSupplier logPaused = () -> false;
  private volatile BooleanSupplier preVotesPaused = () -> false;
  private volatile Function<String, CompletableFuture<Void>> rollbackCheck =
      voter -> CompletableFuture.completedFuture(null);

  public SafetyEnforcingRaftProtocol(
      Serializer serializer,
      ClusterCommunicationService messaging,
      LocalRaftRequestHandlers local,
      LastContactTracker lastContact,
      DurabilityGate durability,
      FlushMonitor flushes) {
    super(LogFiles.PREFIX, serializer, messaging);
    this.durability = durability;
    this.flushes = flushes;
    this.local = local;
    this.lastContact = lastContact;
  }

  /**
   * Sets the object that decides whether this member may vote or stand for election. Raft requests
   * that need such a check fail until this method is called.
   */
  public void setElectionEligibility(ElectionEligibility serverEligibility) {
    serverEligibility.heartbeats.setDirectSender(this::sendDirectHeartbeat);
    eligibility = serverEligibility;
  }

  /** Call it before {@link #setElectionEligibility}. */
  public void setCatchUp(FollowerCatchUp asLeader, SnapshotReceiver asFollower) {
    catchUp = asLeader;
    snapshotReceiver = asFollower;
  }

  /** Makes this member request no pre-votes while the condition holds on the Raft thread. */
  public void pausePreVotesWhile(BooleanSupplier condition) {
    preVotesPaused = condition;
  }

  /** Makes this member reject the requests of leaders and candidates while the condition holds. */
  public void rejectRequestsWhile(BooleanSupplier condition) {
    logPaused = condition;
  }

  /** Sets the exchange by which a candidate and a voter learn that either was rolled back. */
  public void setRollbackCheck(Function<String, CompletableFuture<Void>> check) {
    rollbackCheck = check;
  }

  /** Sends an append request to a follower. Atomix calls this on the Raft thread. */
  @Override
  public CompletableFuture<AppendResponse> append(MemberId member, AppendRequest request) {
    ElectionEligibility guards = requireElectionEligibility();
    RaftContext context = guards.context;
    CommitIndexNotifier notifier = guards.commitNotifier;
    boolean followerCommits =
        CommitInference.isPossible(context, member, request)
            && notifier.prefersInference(System.nanoTime())
            && flushes.timers().peerAllowance().isZero()
            && durability.flushBeforeSending(request.prevLogIndex() + 1);
    notifier.recordSentCommitIndex(member, request.commitIndex() + (followerCommits ? 1 : 0));
    guards.heartbeats.recordAppendSent(member);
    // Send an ordinary request before starting its flush, because both compete for the CPU.
    CompletableFuture<AppendResponse> sent =
        Objects.requireNonNull(catchUp)
            .append(member, followerCommits ? new FlushedAppend.Request(request) : request);
    CompletableFuture<Void> flushed = durability.startFlush();
    CompletableFuture<AppendResponse> paced =
        sent.thenCompose(
            response -> {
              if (followerCommits && !(response instanceof FlushedAppend.Response)) {
                notifier.onInferenceDeclined(member, request.commitIndex());
              }
              return pacer.pace(context, member, request, response);
            });
    if (flushes.isHung()) {
      // Without the response, Atomix sends no heartbeats, so the followers replace this leader.
      paced = paced.thenCombine(flushed, (response, done) -> response);
    }
    return passToAtomix(member, paced);
  }

  private @Nullable CompletableFuture<Boolean> sendDirectHeartbeat(
      MemberId member, AppendRequest request) {
    if (flushes.isHung()) {
      return null;
    }
    CompletableFuture<AppendResponse> sent = super.append(member, request);
    // An occasional flush of the unchanged log shows whether an idle leader's disk hangs.
    var unused = durability.startFlush();
    return sent.thenApply(
        response -> {
          boolean accepted =
              isOk(response) && response.succeeded() && response.term() == request.term();
          if (accepted) {
            lastContact.recordContact(member.id());
          }
          return accepted;
        });
  }

  /** Completes on the Raft thread, unless the response is stale. */
  private <T> CompletableFuture<T> passToAtomix(MemberId member, CompletableFuture<T> response) {
    return requireElectionEligibility()
        .staleResponses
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
        requireElectionEligibility().context.getCluster().getRemoteMemberStates()) {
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
        .transferCatchUp
        .stepDownAfterCatchUp(successor, flushes.timers().allowance());
  }

  private CompletableFuture<CommandResponse> expediteFollowerProposal(
      CommandRequest request, CompletableFuture<CommandResponse> response) {
    RaftSession session =
        requireElectionEligibility().context.getSessions().getSession(request.session());
    if (session != null) {
      pacer.exempt(session.memberId(), System.nanoTime());
      requireElectionEligibility().commitNotifier.onFollowerProposal(session.memberId(), response);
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
    requireElectionEligibility().configurations.persistConfiguration();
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
  public void registerAppendHandler(
      Function<AppendRequest, CompletableFuture<AppendResponse>> handler) {
    super.registerInstallHandler(
        rejectUnlessParticipating(chunk -> receiveSnapshotChunk(chunk, handler)));
    super.registerAppendHandler(
        rejectUnlessParticipating(
            request ->
                FollowerLogGapDetector.append(
                        requireElectionEligibility().context, request, handler)
                    .thenCompose(
                        raftResponse ->
                            requireElectionEligibility()
                                .applyAppendedRaftConfigurations(request, raftResponse))
                    .thenCompose(raftResponse -> processAppendResponse(request, raftResponse))));
  }

  private <Q, A> Function<Q, CompletableFuture<A>> rejectUnlessParticipating(
      Function<Q, CompletableFuture<A>> handler) {
    return request -> {
      if (logPaused.getAsBoolean()) {
        return CompletableFuture.failedFuture(
            new IllegalStateException("this member's disk is full"));
      }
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
        rejectUnlessParticipating(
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
        rejectUnlessParticipating(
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
        rejectUnlessParticipating(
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
        rejectUnlessParticipating(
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
   * for a request that it has not appended, so the client retries.
   */
  private <Q, A extends RaftResponse> Function<Q, CompletableFuture<A>> rejectDuringTransfer(
      Function<Q, CompletableFuture<A>> handler, Supplier<RaftResponse.Builder<?, A>> response) {
    return request -> {
      ElectionEligibility currentEligibility = eligibility;
      return currentEligibility != null
              && currentEligibility.transferCatchUp.rejectsClientRequests()
          ? errorResponse(response.get(), "a leadership transfer is in progress")
          : handler.apply(request);
    };
  }

  private CompletableFuture<AppendResponse> processAppendResponse(
      AppendRequest request, AppendResponse raftResponse) {
    CompletableFuture<Void> logSynced = durability.acknowledge();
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
        : logSynced.thenApply(
            synced ->
                CommitInference.onFlushed(
                    requireElectionEligibility().context, request, raftResponse));
  }

  /**
   * Does nothing, because {@link #registerAppendHandler} registers a replacement for this handler.
   */
  @Override
  public void registerInstallHandler(
      Function<InstallRequest, CompletableFuture<InstallResponse>> handler) {}

  /** Atomix sees each chunk as a heartbeat, so that it checks the term and resets its timer. */
  private CompletableFuture<InstallResponse> receiveSnapshotChunk(
      InstallRequest chunk,
      Function<AppendRequest, CompletableFuture<AppendResponse>> appendHandler) {
    return appendHandler
        .apply(FollowerLogGapDetector.heartbeat(chunk.term(), chunk.leader()))
        .thenCompose(
            response -> {
              if (!response.succeeded()) {
                return CompletableFuture.completedFuture(
                    SnapshotReceiver.refusal("the sender is no longer its leader"));
              }
              lastContact.recordContact(chunk.leader().id());
              return Objects.requireNonNull(snapshotReceiver).receive(chunk);
            });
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
        rejectDuringTransfer(handler, CommandResponse::builder);
    local.command = guarded;
    super.registerCommandHandler(
        rejectUnlessParticipating(
            request -> expediteFollowerProposal(request, guarded.apply(request))));
  }

  private static boolean isOk(RaftResponse raftResponse) {
    return raftResponse.status() == RaftResponse.Status.OK;
  }
}
