package io.ssyncd.log.atomix.peers;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.concurrent.FailureCause;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Carries requests between members that bypass the Raft log, see {@link ReplicatedLog#ask}.
 * Thread-safe.
 */
public final class MemberToMemberRpc {
  private static final String SUBJECT = "ssyncd-talk";
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(10);

  private final Transport transport;

  public MemberToMemberRpc(Transport transport) {
    this.transport = transport;
  }

  /** Starts passing direct requests from other members to the handler. */
  public void registerHandler(ReplicatedLog.Questions handler) {
    transport.registerHandler(
        SUBJECT,
        (from, request) -> {
          requireWithinMessageSizeLimit("the request", request);
          return handler
              .answer(from, request)
              .thenApply(
                  response -> {
                    requireWithinMessageSizeLimit("the response", response);
                    return response;
                  });
        });
  }

  public CompletableFuture<byte[]> sendRequest(String member, byte[] request) {
    requireWithinMessageSizeLimit("the request", request);
    return transport
        .sendRequest(member, SUBJECT, request, REQUEST_TIMEOUT)
        .exceptionallyCompose(
            error -> CompletableFuture.failedFuture(toUnavailableException(member, error)));
  }

  private static LogUnavailableException toUnavailableException(String member, Throwable error) {
    Throwable cause = FailureCause.unwrap(error);

    return new LogUnavailableException(member + ": " + FailureCause.messageOf(cause), cause);
  }

  private static void requireWithinMessageSizeLimit(String description, byte[] bytes) {
    if (bytes.length > ReplicatedLog.MAX_TALK_BYTES) {
      throw new IllegalArgumentException(
          description
              + " has "
              + bytes.length
              + " bytes, but the limit is "
              + ReplicatedLog.MAX_TALK_BYTES);
    }
  }
}
