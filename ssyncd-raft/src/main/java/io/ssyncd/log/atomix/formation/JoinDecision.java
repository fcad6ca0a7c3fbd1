package io.ssyncd.log.atomix.formation;

import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;

/** What a member without a Raft log does next. {@link JoinPolicy} decides it. */
public sealed interface JoinDecision {
  /**
   * Polls the other members again.
   *
   * @param reason why this member cannot join, or null if it only waits for a majority to start
   * @param cluster a member of the cluster that this member will join, if that is known
   */
  record Wait(@Nullable String reason, @Nullable PeerState cluster) implements JoinDecision {}

  /** Runs a {@link FormationBallot} among these members, which include the local one. */
  record Form(SortedSet<String> founders) implements JoinDecision {}

  /**
   * Starts to take part in Raft.
   *
   * @param identity null if the cluster's stored data has none yet
   * @param existing the state of the member with the newest Raft configuration, or null if all
   *     configured members vote because the cluster is new
   * @param catchUpTarget the entry that this member must reach before it votes freely
   * @param term the highest known term
   */
  record Join(
      @Nullable ClusterIdentity identity,
      @Nullable ClusterStateResponse existing,
      LastLogPosition catchUpTarget,
      long term)
      implements JoinDecision {
    public static Join newCluster(@Nullable ClusterIdentity identity) {
      return new Join(identity, null, LastLogPosition.EMPTY, 0);
    }
  }
}
