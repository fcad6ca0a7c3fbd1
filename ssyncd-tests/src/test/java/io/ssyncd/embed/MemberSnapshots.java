package io.ssyncd.embed;

/** Lets system tests take a Raft snapshot, which the public API does only in a slow purge. */
public final class MemberSnapshots {
  private MemberSnapshots() {}

  /** Waits until the member has saved a snapshot, and returns its log index. */
  public static long take(ClusterMember member) {
    member.raft.snapshot().join();
    return member.node().logFigures().snapshotIndex();
  }
}
