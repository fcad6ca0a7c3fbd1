package io.ssyncd.log.atomix.base;

import io.ssyncd.log.atomix.client.ProposalPipeline;

/** The Raft server's response to a request from {@link ProposalPipeline}. */
public sealed interface ProposalResponse {
  /**
   * The Raft client request was committed and applied.
   *
   * @param index the log index of the request's entry; for a request that opens a client session,
   *     this is also the session's ID
   * @param result the state machine's result
   */
  record Success(long index, byte[] result) implements ProposalResponse {}

  /**
   * The request failed temporarily, because there is no leader, the leader stepped down, or the
   * server is not ready.
   *
   * @param reason a description for log messages
   * @param mayBeAppended whether a leader may have appended the request to its Raft log despite the
   *     failure
   */
  record Retryable(String reason, boolean mayBeAppended) implements ProposalResponse {
    public static Retryable withUnknownOutcome(String reason) {
      return new Retryable(reason, /* mayBeAppended= */ true);
    }

    public static Retryable rejectedBeforeAppend(String reason) {
      return new Retryable(reason, /* mayBeAppended= */ false);
    }
  }

  /** The request had no effect, because the cluster does not know its Raft client session. */
  record ClientSessionExpired(String reason) implements ProposalResponse {}

  /**
   * A failure that a retry in the same Raft client session cannot fix. The outcome is unknown: the
   * state machine may have applied the request.
   */
  record Failure(String reason) implements ProposalResponse {}
}
