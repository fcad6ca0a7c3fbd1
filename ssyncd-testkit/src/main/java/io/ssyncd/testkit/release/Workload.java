package io.ssyncd.testkit.release;

import io.ssyncd.testkit.TestClusterMember;

/** Changes one kind of replicated state and remembers what the cluster has acknowledged. */
interface Workload {
  /**
   * Makes a change on the leader and waits until the cluster has acknowledged it.
   *
   * @param round starts at 1 and increases with each call
   */
  void applyChangeAndAwaitCommit(TestClusterMember leader, int round);

  /**
   * Checks that every member holds all acknowledged changes. All members must be running.
   *
   * @throws AssertionError if anything is missing or differs
   */
  void verifyAcknowledgedChangesAreOnAllMembers(TestClusterMember leader);

  /** Describes how many changes the cluster has acknowledged, such as {@code 3 file versions}. */
  String summary();
}
