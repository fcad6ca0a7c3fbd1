package io.ssyncd.log.atomix.peers;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportRequestHandler;
import io.ssyncd.log.concurrent.FailureCause;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Carries requests between members that bypass the Raft log, see {@link ReplicatedLog#ask}.
 * Thread-safe.
 */
public final class MemberToMemberRpc {
  private static final String SUBJECT = "ssyncd-talk";
  private static final String MESSAGE_SUBJECT = "ssyncd-message";
  private static final CompletableFuture<byte[]> NO_RESPONSE =
      CompletableFuture.completedFuture(new byte[0]);
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(10);

  private final Transport transport;

  public MemberToMemberRpc(Transport transport) {
    this.transport = transport;
  }

  /** Starts passing direct requests from other members to the handler. */
  public void registerHandler(ReplicatedLog.Questions handler) {
    transport.registerHandler(
        MESSAGE_SUBJECT,
        new TransportRequestHandler() {
          @Override
          public CompletableFuture<byte[]> handle(String from, byte[] message) {
            requireWithinMessageSizeLimit("the message", message);
            handler.receive(from, message);
            return NO_RESPONSE;
          }

          @Override
          public CompletableFuture<byte[]> handleOvertaken(String from, byte[] message) {
            return NO_RESPONSE;
          }
        });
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

  public void send(String member, byte[] message) {
    requireWithinMessageSizeLimit("the message", message);
    transport.sendOneWay(member, MESSAGE_SUBJECT, message);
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
