package io.ssyncd.log;

/** How a member's replica relates to the cluster's state, which decides what local reads mean. */
public enum ReplicaState {
  /** The member has a quorum, and applies new entries as they are committed. */
  FOLLOWING,

  /** The member has lost its quorum. The replica may lack the latest entries. */
  CUT_OFF,

  /**
   * The member has not reached a leader since it started. The replica holds what it held when the
   * member stopped, and is empty on a new member.
   */
  RECOVERED,

  /**
   * The replica holds only committed entries, but may lack some that it held before the member
   * stopped. This follows a power failure, or the first start on stored data without a commit
   * index. It ends when the member catches up with a leader.
   */
  INCOMPLETE,

  /**
   * The member was removed, or the other members reject it as a non-member. The replica does not
   * change until the member is added again.
   */
  REMOVED
}
