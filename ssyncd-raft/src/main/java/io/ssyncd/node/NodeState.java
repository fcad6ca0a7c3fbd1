package io.ssyncd.node;

/**
 * The states through which a member passes during promotion to leader, in order. The ordinals are
 * exported as a metric, and the names are part of the {@code status -o json} contract.
 */
public enum NodeState {
  /** The member is not the leader, and only applies the replicated log. */
  FOLLOWER,
  /** The member was elected, and is proposing the log entry that opens its epoch. */
  ELECTED,
  /**
   * The new leader has applied the entry that opens its epoch, and therefore all earlier entries.
   */
  CAUGHT_UP,
  /**
   * The new leader is writing the replicated records to its proxy and kernel, in the configured
   * order.
   */
  WRITING,
  /** The new leader has finished writing the replicated records to its proxy and kernel. */
  VERIFIED,
  /** The leader is replicating changes from its local proxy and kernel. */
  INGESTING,
  /** The member has lost leadership, and is stopping the ingest of local changes. */
  DRAINING
}
