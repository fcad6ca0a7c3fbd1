package io.ssyncd.log;

import org.jspecify.annotations.Nullable;

/**
 * The Raft state of the local member.
 *
 * @param role this member's role
 * @param leader the leader's name, or null if unknown
 * @param term the current term
 * @param commitIndex the highest index that this member knows to be committed
 * @param appliedIndex the highest index applied to the local state machine
 * @param quorum whether the cluster is making progress: the leader has no pending entries or has
 *     recently committed one in this term, and within two election timeouts this member had contact
 *     with a majority (as leader) or with the leader (as follower)
 */
public record LogStatus(
    Role role,
    @Nullable String leader,
    long term,
    long commitIndex,
    long appliedIndex,
    boolean quorum) {
  /**
   * @hidden
   */
  public LogStatus {}
}
