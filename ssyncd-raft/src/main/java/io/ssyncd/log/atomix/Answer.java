package io.ssyncd.log.atomix;

/** The Raft server's response to a request from {@link SessionLine}. */
sealed interface Answer {
  /**
   * The request was committed and applied.
   *
   * @param index the entry's log index, which is also the ID of a newly opened client session
   * @param result the state machine's result
   */
  record Done(long index, byte[] result) implements Answer {}

  /**
   * The request failed temporarily, because there is no leader, the leader stepped down, or the
   * server is not ready.
   *
   * @param why a description for log messages
   * @param perhapsTaken whether the request may nevertheless have been appended to a log
   */
  record Later(String why, boolean perhapsTaken) implements Answer {
    /** The request may have been appended to a log despite the failure. */
    static Later outcomeUnknown(String why) {
      return new Later(why, /* perhapsTaken= */ true);
    }

    /** The server rejected the request before appending it. */
    static Later notAppended(String why) {
      return new Later(why, /* perhapsTaken= */ false);
    }
  }

  /** The request had no effect, because the cluster does not know its Raft client session. */
  record Gone(String why) implements Answer {}

  /**
   * The request cannot succeed in the current Raft client session, although it may have been
   * applied.
   */
  record Broken(String why) implements Answer {}
}
