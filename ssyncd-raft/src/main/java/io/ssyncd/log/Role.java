package io.ssyncd.log;

/** A member's current Raft role. */
public enum Role {
  /**
   * The member appends all proposals to the log and replicates them to the followers. Each term has
   * at most one leader (Raft paper, section 5.2).
   */
  LEADER,
  /** The member replicates the leader's entries. */
  FOLLOWER,
  /** The member knows of no leader, and is running or waiting for an election. */
  CANDIDATE,
  /** The member does not take part in Raft because it is starting, stopping or halted. */
  INACTIVE
}
