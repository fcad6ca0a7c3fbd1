package io.ssyncd.log.atomix.base;

import io.ssyncd.log.atomix.client.ProposalPipeline;

/** The Raft server's response to a request from {@link ProposalPipeline}. */
public sealed interface ProposalResponse {
  /**
   * The request was committed and applied.
   *
   * @param index the entry's log index, which is also the ID of a newly opened client session
   * @param result the state machine's result
   */
  record Success(long index, byte[] result) implements ProposalResponse {}

  /**
   * The request failed temporarily, because there is no leader, the leader stepped down, or the
   * server is not ready.
   *
   * @param reason a description for log messages
   * @param mayBeAppended whether the request may nevertheless have been appended to a log
   */
  record Retryable(String reason, boolean mayBeAppended) implements ProposalResponse {
    /** The request may have been appended to a log despite the failure. */
    public static Retryable outcomeUnknown(String reason) {
      return new Retryable(reason, /* mayBeAppended= */ true);
    }

    /** The server rejected the request before appending it. */
    public static Retryable notAppended(String reason) {
      return new Retryable(reason, /* mayBeAppended= */ false);
    }
  }

  /** The request had no effect, because the cluster does not know its Raft client session. */
  record ClientSessionExpired(String reason) implements ProposalResponse {}

  /**
   * The request cannot succeed in the current Raft client session, although it may have been
   * applied.
   */
  record Failure(String reason) implements ProposalResponse {}
}
