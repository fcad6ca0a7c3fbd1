package io.ssyncd.log.atomix;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.atomix.net.Transport;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Carries requests between members that bypass the Raft log, see {@link ReplicatedLog#ask}.
 * Thread-safe.
 */
final class MemberQuestions {
  private static final String SUBJECT = "ssyncd-talk";
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private final Transport transport;

  MemberQuestions(Transport transport) {
    this.transport = transport;
  }

  /** Starts passing direct requests from other members to the handler. */
  void answer(ReplicatedLog.Questions by) {
    transport.handle(
        SUBJECT,
        (from, question) -> {
          checkSize("the request", question);
          return by.answer(from, question)
              .thenApply(
                  answer -> {
                    checkSize("the response", answer);
                    return answer;
                  });
        });
  }

  CompletableFuture<byte[]> ask(String member, byte[] question) {
    checkSize("the request", question);
    return transport
        .ask(member, SUBJECT, question, PATIENCE)
        .exceptionallyCompose(error -> CompletableFuture.failedFuture(unavailable(member, error)));
  }

  private static LogUnavailableException unavailable(String member, Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    String text = cause.getMessage() == null ? cause.toString() : cause.getMessage();
    return new LogUnavailableException(member + ": " + text, cause);
  }

  private static void checkSize(String what, byte[] bytes) {
    if (bytes.length > ReplicatedLog.MAX_TALK_BYTES) {
      throw new IllegalArgumentException(
          what
              + " has "
              + bytes.length
              + " bytes, but the limit is "
              + ReplicatedLog.MAX_TALK_BYTES);
    }
  }
}
