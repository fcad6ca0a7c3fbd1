package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftError;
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
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Intercepts all Raft messages to enforce rules that Atomix does not. It blocks ineligible votes,
 * joins and leadership transfers, prevents log gaps through {@link Gaps}, and records the last
 * contact with each member. It also registers the server's handlers with {@link LocalServer}.
 *
 * <p>An entry counts towards a quorum only once it is on disk (Raft paper, Figure 2). A follower
 * therefore syncs before it responds. A leader always counts its own copy, so it syncs before it
 * processes a follower's response. This also applies to empty appends, because their responses
 * acknowledge all earlier entries.
 */
final class GuardedProtocol extends ForwardingServerProtocol {
  /**
   * The error message for a remote Atomix membership request. Only {@link Reconfiguration} may
   * change the Raft configuration.
   */
  private static final String OPERATOR =
      "the Raft request to change the membership was refused; use `ssyncdctl member add` or"
          + " `ssyncdctl member remove`";

  private static final Logger log = LoggerFactory.getLogger(GuardedProtocol.class);

  private final LocalServer local;
  private final HeardTimes heard;
  private final Syncer syncer;
  private volatile @Nullable Standing standing;

  GuardedProtocol(RaftServerProtocol to, LocalServer local, HeardTimes heard, Syncer syncer) {
    super(to);
    this.syncer = syncer;
    this.local = local;
    this.heard = heard;
  }

  /**
   * Supplies the object that decides which Raft messages are allowed. Guarded requests fail until
   * this is called.
   */
  void serve(Standing whose) {
    standing = whose;
  }

  /**
   * Sends an append request, and delays the response until the leader's own log is synced. Atomix
   * calls this on the Raft thread.
   */
  @Override
  public CompletableFuture<AppendResponse> append(MemberId member, AppendRequest request) {
    standing().news().told(member, request.commitIndex());
    CompletableFuture<Void> kept = syncer.kept();
    CompletableFuture<AppendResponse> answered =
        super.append(member, request)
            .whenComplete(
                (answer, error) -> {
                  // A response with a newer term deposes this leader, so it must not count as
                  // contact with a follower.
                  if (error == null && ok(answer) && answer.term() == request.term()) {
                    heard.hear(member.id());
                  }
                })
            .thenCompose(answer -> standing().answered(member, answer))
            .thenCombine(kept, (answer, synced) -> answer);
    return standing().late().withheld(member, answered);
  }

  /**
   * Sends an append request whose response Atomix never sees. The response cannot affect commits,
   * so no sync is needed.
   */
  CompletableFuture<AppendResponse> tell(MemberId member, AppendRequest request) {
    return super.append(member, request);
  }

  @Override
  public CompletableFuture<ConfigureResponse> configure(MemberId member, ConfigureRequest request) {
    standing().configurations().keep();
    return standing().late().withheld(member, super.configure(member, request));
  }

  @Override
  public CompletableFuture<PollResponse> poll(MemberId member, PollRequest request) {
    return standing().mayStand() ? super.poll(member, request) : barred();
  }

  @Override
  public CompletableFuture<VoteResponse> vote(MemberId member, VoteRequest request) {
    return standing().mayStand() ? super.vote(member, request) : barred();
  }

  private static <T> CompletableFuture<T> barred() {
    return CompletableFuture.failedFuture(
        new IllegalStateException(
            "ssyncd blocked a Raft request for one of three reasons: the request has an outdated"
                + " term, the election candidate is not a member, or the candidate may lack"
                + " committed log entries"));
  }

  private Standing standing() {
    Standing now = standing;
    if (now == null) {
      throw new IllegalStateException("the Raft server is not running");
    }
    return now;
  }

  @Override
  public CompletableFuture<InstallResponse> install(MemberId member, InstallRequest request) {
    return standing()
        .late()
        .withheld(
            member,
            super.install(member, request)
                .whenComplete(
                    (answer, error) -> {
                      if (error == null && ok(answer)) {
                        heard.hear(member.id());
                      }
                    }));
  }

  @Override
  public void registerAppendHandler(
      Function<AppendRequest, CompletableFuture<AppendResponse>> handler) {
    super.registerAppendHandler(
        member(
            request ->
                guarded(request, handler)
                    .thenCompose(answer -> standing().appended(request, answer))
                    .thenCompose(answer -> kept(request, answer))));
  }

  private CompletableFuture<AppendResponse> guarded(
      AppendRequest request, Function<AppendRequest, CompletableFuture<AppendResponse>> handler) {
    if (standing().gaps().before(request)) {
      return handler.apply(Gaps.withoutEntries(request)).thenApply(Gaps::nothing);
    }
    int known = standing().overlap().of(request);
    return handler.apply(known == 0 ? request : Overlap.without(request, known));
  }

  /** Wraps a request handler so that it fails while this member has not joined a cluster. */
  private <Q, A> Function<Q, CompletableFuture<A>> member(
      Function<Q, CompletableFuture<A>> handler) {
    return request -> {
      // The field can still be null, because the port accepts requests before the Raft log is open.
      Standing now = standing;
      return now != null && now.inPlace()
          ? handler.apply(request)
          : CompletableFuture.failedFuture(
              new IllegalStateException("this member has not joined its cluster yet"));
    };
  }

  @Override
  public void registerConfigureHandler(
      Function<ConfigureRequest, CompletableFuture<ConfigureResponse>> handler) {
    super.registerConfigureHandler(
        member(
            request ->
                standing()
                    .follows(request.term())
                    .thenCompose(
                        follows ->
                            follows
                                ? handler
                                    .apply(request)
                                    .thenCompose(answer -> standing().configured(request, answer))
                                : barred())));
  }

  @Override
  public void registerPollHandler(Function<PollRequest, CompletableFuture<PollResponse>> handler) {
    super.registerPollHandler(
        member(
            request ->
                standing()
                    .preVoteRejection()
                    .thenCompose(
                        rejection ->
                            rejection
                                .map(CompletableFuture::completedFuture)
                                .orElseGet(() -> preVote(request, handler)))));
  }

  private CompletableFuture<PollResponse> preVote(
      PollRequest request, Function<PollRequest, CompletableFuture<PollResponse>> handler) {
    return standing()
        .mayVote(new LastEntry(request.lastLogTerm(), request.lastLogIndex()))
        .thenCompose(may -> may ? handler.apply(request) : barred());
  }

  @Override
  public void registerVoteHandler(Function<VoteRequest, CompletableFuture<VoteResponse>> handler) {
    super.registerVoteHandler(
        member(
            request ->
                standing()
                    .mayVote(new LastEntry(request.lastLogTerm(), request.lastLogIndex()))
                    .thenCompose(may -> may ? handler.apply(request) : barred())));
  }

  @Override
  public void registerTransferHandler(
      Function<TransferRequest, CompletableFuture<TransferResponse>> handler) {
    super.registerTransferHandler(
        member(
            request ->
                standing()
                    .handover()
                    .mayGoTo(request.member())
                    .thenCompose(
                        may ->
                            may
                                ? handler.apply(request)
                                : refused(
                                    TransferResponse.builder(),
                                    "the member chosen as the next leader has not caught up with"
                                        + " the leader's log"))));
  }

  private CompletableFuture<AppendResponse> kept(AppendRequest request, AppendResponse answer) {
    if (ok(answer) && answer.term() == request.term()) {
      heard.hear(request.leader().id());
      boolean ofTerm =
          request.prevLogTerm() == request.term()
              && request.prevLogIndex() <= request.commitIndex();
      heard.committed(request.term(), request.commitIndex(), ofTerm);
    }
    return syncer.kept().thenApply(synced -> answer);
  }

  @Override
  public void registerInstallHandler(
      Function<InstallRequest, CompletableFuture<InstallResponse>> handler) {
    super.registerInstallHandler(
        member(
            request ->
                standing()
                    .follows(request.term())
                    .thenCompose(follows -> follows ? handler.apply(request) : barred())
                    .whenComplete(
                        (answer, error) -> {
                          if (error == null && ok(answer)) {
                            heard.hear(request.leader().id());
                          }
                        })));
  }

  @Override
  public void registerJoinHandler(Function<JoinRequest, CompletableFuture<JoinResponse>> handler) {
    local.join = handler;
    super.registerJoinHandler(
        request -> {
          log.warn(
              "Refused a Raft join request from {}. Only `ssyncdctl member add` can add a member.",
              request.member().memberId());
          return refused(JoinResponse.builder(), OPERATOR);
        });
  }

  @Override
  public void registerLeaveHandler(
      Function<LeaveRequest, CompletableFuture<LeaveResponse>> handler) {
    local.leave = handler;
    super.registerLeaveHandler(request -> refused(LeaveResponse.builder(), OPERATOR));
  }

  @Override
  public void registerReconfigureHandler(
      Function<ReconfigureRequest, CompletableFuture<ReconfigureResponse>> handler) {
    local.reconfigure = handler;
    super.registerReconfigureHandler(request -> refused(ReconfigureResponse.builder(), OPERATOR));
  }

  private static <T extends RaftResponse> CompletableFuture<T> refused(
      RaftResponse.Builder<?, T> response, String why) {
    return CompletableFuture.completedFuture(
        response
            .withStatus(RaftResponse.Status.ERROR)
            .withError(RaftError.Type.ILLEGAL_MEMBER_STATE, why)
            .build());
  }

  @Override
  public void registerOpenSessionHandler(
      Function<OpenSessionRequest, CompletableFuture<OpenSessionResponse>> handler) {
    local.open = handler;
    super.registerOpenSessionHandler(
        request ->
            TableType.has(request)
                ? handler.apply(request)
                : refused(
                    OpenSessionResponse.builder(), "the requested Raft service does not exist"));
  }

  @Override
  public void registerCloseSessionHandler(
      Function<CloseSessionRequest, CompletableFuture<CloseSessionResponse>> handler) {
    local.close = handler;
    super.registerCloseSessionHandler(handler);
  }

  @Override
  public void registerKeepAliveHandler(
      Function<KeepAliveRequest, CompletableFuture<KeepAliveResponse>> handler) {
    local.keepAlive = handler;
    super.registerKeepAliveHandler(handler);
  }

  @Override
  public void registerCommandHandler(
      Function<CommandRequest, CompletableFuture<CommandResponse>> handler) {
    Function<CommandRequest, CompletableFuture<CommandResponse>> guarded =
        request -> handler.apply(request).thenCompose(this::keptAlone);
    local.command = guarded;
    super.registerCommandHandler(guarded);
  }

  /**
   * Delays the response until the log is synced if this member is the only voter. A sole voter
   * commits without append responses, which normally trigger the sync.
   */
  private CompletableFuture<CommandResponse> keptAlone(CommandResponse answer) {
    if (!standing().votesAlone()) {
      return CompletableFuture.completedFuture(answer);
    }
    return syncer.kept().thenApply(synced -> answer);
  }

  private static boolean ok(RaftResponse answer) {
    return answer.status() == RaftResponse.Status.OK;
  }
}
