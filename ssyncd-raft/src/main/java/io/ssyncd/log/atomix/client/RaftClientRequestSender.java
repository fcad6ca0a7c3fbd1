package io.ssyncd.log.atomix.client;

import io.atomix.cluster.MemberId;
import io.atomix.primitive.operation.OperationId;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.ReadConsistency;
import io.atomix.protocols.raft.protocol.CloseSessionRequest;
import io.atomix.protocols.raft.protocol.CommandRequest;
import io.atomix.protocols.raft.protocol.KeepAliveRequest;
import io.atomix.protocols.raft.protocol.OpenSessionRequest;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Sends the four Raft client requests (open, keep-alive, command and close) to the local server,
 * and classifies the responses. Stateless. A client session's ID is the log index at which it was
 * opened. Its commands are numbered from 1, and the cluster applies each number once (Ongaro's
 * dissertation, section 6.3).
 */
public final class RaftClientRequestSender {
  private static final byte[] NONE = new byte[0];

  private final LocalRaftRequestHandlers server;
  private final MemberId member;
  private final StateMachineServiceType type;
  private final long timeoutMillis;

  public RaftClientRequestSender(
      LocalRaftRequestHandlers server,
      MemberId member,
      StateMachineServiceType type,
      Duration sessionTimeout) {
    this.server = server;
    this.member = member;
    this.type = type;
    this.timeoutMillis = sessionTimeout.toMillis();
  }

  /**
   * Opens a Raft client session. The response's {@link ProposalResponse.Success#index} is the
   * session ID.
   */
  CompletableFuture<ProposalResponse> openSession() {
    OpenSessionRequest request =
        OpenSessionRequest.builder()
            .withMemberId(member)
            .withServiceName(StateMachineServiceType.NAME)
            .withServiceType(type)
            .withServiceConfig(StateMachineServiceType.CONFIG)
            .withReadConsistency(ReadConsistency.LINEARIZABLE)
            .withMinTimeout(timeoutMillis)
            .withMaxTimeout(timeoutMillis)
            .build();
    return toProposalResponse(
        server.open.apply(request), done -> new ProposalResponse.Success(done.session(), NONE));
  }

  /**
   * Keeps a Raft client session alive. The request carries the sequence number of the last
   * completed command. From that number, the leader learns which command to expect next, and which
   * cached command results it can discard.
   *
   * @param lastCompletedSequenceNumber the sequence number of the last completed command
   */
  CompletableFuture<ProposalResponse> sendKeepAlive(
      long clientSessionId, long lastCompletedSequenceNumber) {
    KeepAliveRequest request =
        KeepAliveRequest.builder()
            .withSessionIds(new long[] {clientSessionId})
            .withCommandSequences(new long[] {lastCompletedSequenceNumber})
            .withEventIndexes(new long[] {clientSessionId})
            .build();
    return toProposalResponse(
        server.keepAlive.apply(request),
        keepAliveResponse ->
            Arrays.stream(keepAliveResponse.sessionIds()).anyMatch(id -> id == clientSessionId)
                ? new ProposalResponse.Success(clientSessionId, NONE)
                : new ProposalResponse.ClientSessionExpired(
                    "Raft client session " + clientSessionId + " has expired"));
  }

  /** Closes a Raft client session. None of its commands is applied afterwards. */
  CompletableFuture<ProposalResponse> closeSession(long clientSessionId) {
    CloseSessionRequest request =
        CloseSessionRequest.builder().withSession(clientSessionId).withDelete(false).build();
    return toProposalResponse(
        server.close.apply(request), closed -> new ProposalResponse.Success(clientSessionId, NONE));
  }

  CompletableFuture<ProposalResponse> sendCommand(
      long clientSessionId, long sequence, OperationId operationId, byte[] bytes) {
    CommandRequest request =
        CommandRequest.builder()
            .withSession(clientSessionId)
            .withSequence(sequence)
            .withOperation(PrimitiveOperation.operation(operationId, bytes))
            .build();
    return toProposalResponse(
        server.command.apply(request),
        done -> {
          byte[] result = done.result();
          return new ProposalResponse.Success(done.index(), result == null ? NONE : result);
        });
  }

  private static <R extends RaftResponse> CompletableFuture<ProposalResponse> toProposalResponse(
      CompletableFuture<R> response, Function<R, ProposalResponse> onOk) {
    return response.handle(
        (raftResponse, error) -> {
          if (error != null) {
            return ProposalResponse.Retryable.withUnknownOutcome(String.valueOf(error));
          }
          return raftResponse.status() == RaftResponse.Status.OK
              ? onOk.apply(raftResponse)
              : classifyError(raftResponse.error());
        });
  }

  private static ProposalResponse classifyError(RaftError error) {
    if (error == null) {
      return ProposalResponse.Retryable.withUnknownOutcome(
          "the Raft server refused the request without a reason");
    }
    return switch (error.type()) {
      case ILLEGAL_MEMBER_STATE ->
          ProposalResponse.Retryable.rejectedBeforeAppend(error.toString());
      case UNKNOWN_CLIENT, UNKNOWN_SESSION, UNKNOWN_SERVICE, CLOSED_SESSION ->
          new ProposalResponse.ClientSessionExpired(error.toString());
      case PROTOCOL_ERROR, APPLICATION_ERROR -> new ProposalResponse.Failure(error.toString());
      // Treat all remaining errors as having an unknown outcome. They include NO_LEADER, which
      // Atomix also reports when the leader received the request but did not respond.
      default -> ProposalResponse.Retryable.withUnknownOutcome(error.toString());
    };
  }
}
