package io.ssyncd.node;

/**
 * The stages of a member's promotion and step-down, in order. A member starts as a follower,
 * becomes a leader that serves clients, and finally steps down. The ordinals are exported as a
 * metric, and the names appear in {@code status -o json}, so both must stay stable.
 */
public enum NodeState {
  /** The member is not the leader, and only applies the replicated log. */
  FOLLOWER,
  /**
   * The member was elected, and is proposing its first log entry as leader (Raft paper, section 8).
   */
  ELECTED,
  /**
   * The new leader has applied its own first log entry, and therefore all entries of earlier terms
   * (Raft paper, section 5.4.2).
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
  /**
   * The member has lost leadership, and is stopping the replication of changes from its local proxy
   * and kernel.
   */
  DRAINING
}
