package io.ssyncd.embed;

import io.ssyncd.log.internal.LogMember;
import java.util.List;

/** Gives system tests access to a member's Raft log. */
public final class MemberInternals {
  private MemberInternals() {}

  /**
   * Waits until the member has saved a snapshot, and returns its log index. The public API does
   * that only in a slow purge.
   */
  public static long takeSnapshot(ClusterMember member) {
    member.raft.snapshot().join();
    return member.node().logFigures().snapshotIndex();
  }

  /**
   * Lets the followers infer commits, as those of a balancer with HAProxy do, until the node's next
   * tick.
   */
  public static void allowInferredCommits(ClusterMember member) {
    member.raft.setAnnounceEveryCommit(true);
  }

  /** Returns the member list, without the cost of a whole status. */
  public static List<LogMember> members(ClusterMember member) {
    return member.raft.members();
  }
}
