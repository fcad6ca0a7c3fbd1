package io.ssyncd.log.atomix;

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
final class LineRequests {
  private static final byte[] NONE = new byte[0];

  private final LocalServer server;
  private final MemberId member;
  private final TableType type;
  private final long timeoutMillis;

  LineRequests(LocalServer server, MemberId member, TableType type, Duration sessionTimeout) {
    this.server = server;
    this.member = member;
    this.type = type;
    this.timeoutMillis = sessionTimeout.toMillis();
  }

  /** Opens a Raft client session. The response's {@link Answer.Done#index} is the session ID. */
  CompletableFuture<Answer> open() {
    OpenSessionRequest request =
        OpenSessionRequest.builder()
            .withMemberId(member)
            .withServiceName(TableType.NAME)
            .withServiceType(type)
            .withServiceConfig(TableType.CONFIG)
            .withReadConsistency(ReadConsistency.LINEARIZABLE)
            .withMinTimeout(timeoutMillis)
            .withMaxTimeout(timeoutMillis)
            .build();
    return answer(server.open.apply(request), done -> new Answer.Done(done.session(), NONE));
  }

  /**
   * Keeps a Raft client session alive. The request also tells the leader the next command sequence
   * number, and releases the cached results of earlier commands.
   *
   * @param done the sequence number of the last completed command
   */
  CompletableFuture<Answer> keepAlive(long session, long done) {
    KeepAliveRequest request =
        KeepAliveRequest.builder()
            .withSessionIds(new long[] {session})
            .withCommandSequences(new long[] {done})
            .withEventIndexes(new long[] {session})
            .build();
    return answer(
        server.keepAlive.apply(request),
        kept ->
            Arrays.stream(kept.sessionIds()).anyMatch(id -> id == session)
                ? new Answer.Done(session, NONE)
                : new Answer.Gone("Raft client session " + session + " has expired"));
  }

  /** Closes a Raft client session. None of its commands is applied afterwards. */
  CompletableFuture<Answer> close(long session) {
    CloseSessionRequest request =
        CloseSessionRequest.builder().withSession(session).withDelete(false).build();
    return answer(server.close.apply(request), closed -> new Answer.Done(session, NONE));
  }

  CompletableFuture<Answer> command(long session, long number, OperationId what, byte[] bytes) {
    CommandRequest request =
        CommandRequest.builder()
            .withSession(session)
            .withSequence(number)
            .withOperation(PrimitiveOperation.operation(what, bytes))
            .build();
    return answer(
        server.command.apply(request),
        done -> {
          byte[] result = done.result();
          return new Answer.Done(done.index(), result == null ? NONE : result);
        });
  }

  private static <R extends RaftResponse> CompletableFuture<Answer> answer(
      CompletableFuture<R> response, Function<R, Answer> onOk) {
    return response.handle(
        (answer, error) -> {
          if (error != null) {
            return Answer.Later.outcomeUnknown(String.valueOf(error));
          }
          return answer.status() == RaftResponse.Status.OK
              ? onOk.apply(answer)
              : refusal(answer.error());
        });
  }

  private static Answer refusal(RaftError error) {
    if (error == null) {
      return Answer.Later.outcomeUnknown("the Raft server refused the request without a reason");
    }
    return switch (error.type()) {
      case ILLEGAL_MEMBER_STATE -> Answer.Later.notAppended(error.toString());
      case UNKNOWN_CLIENT, UNKNOWN_SESSION, UNKNOWN_SERVICE, CLOSED_SESSION ->
          new Answer.Gone(error.toString());
      case PROTOCOL_ERROR, APPLICATION_ERROR -> new Answer.Broken(error.toString());
      // Atomix also reports NO_LEADER when the leader received the request but did not respond, so
      // the request may have been appended.
      default -> Answer.Later.outcomeUnknown(error.toString());
    };
  }
}
