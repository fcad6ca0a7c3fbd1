package io.ssyncd.log.atomix.server;

import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.atomix.base.RaftThreadExecutor;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.guard.ElectionEligibility;
import io.ssyncd.log.atomix.guard.RaftConfigurationTracker;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the local member has joined a cluster, performs the join, and reports the cluster
 * state to members without a log.
 */
public final class ClusterJoiner {
  private final RaftContext context;
  private final RaftThreadExecutor thread;
  private final RaftConfigurationTracker configurations;
  private final VotingRestrictionAfterLogLoss lostLog;
  private final ElectionEligibility eligibility;
  private final Membership membership;
  private final Runnable onJoined;

  /**
   * @param onJoined called on the Raft thread after this member has joined a cluster
   */
  public ClusterJoiner(
      RaftContext context,
      RaftThreadExecutor thread,
      RaftConfigurationTracker configurations,
      VotingRestrictionAfterLogLoss lostLog,
      ElectionEligibility eligibility,
      Membership membership,
      Runnable onJoined) {
    this.context = context;
    this.thread = thread;
    this.configurations = configurations;
    this.lostLog = lostLog;
    this.eligibility = eligibility;
    this.membership = membership;
    this.onJoined = onJoined;
  }

  /**
   * Returns whether this member has ever joined a cluster, and therefore has a Raft configuration.
   */
  public boolean hasJoined() {
    return configurations.hasConfiguration();
  }

  /**
   * Joins an existing cluster or forms a new one. {@code ClusterBootstrap} decides which of the two
   * applies.
   *
   * @param existingConfiguration the existing Raft configuration, or null to form a new cluster
   *     from the configured members
   * @param catchUpTarget the last log entry that the other members reported. Until its own log
   *     contains that entry, this member does not stand for election, and votes only for candidates
   *     whose logs contain the entry.
   * @param term the highest known term
   */
  public void joinOrFormCluster(
      ClusterStateResponse.@Nullable RaftConfiguration existingConfiguration,
      LastLogPosition catchUpTarget,
      long term) {
    thread.execute(
        () -> {
          if (hasJoined()) {
            return;
          }
          if (!catchUpTarget.equals(LastLogPosition.EMPTY)) {
            lostLog.persistCatchUpTarget(catchUpTarget);
          }
          context.setTerm(term);
          configurations.applyAndPersistConfiguration(
              existingConfiguration == null
                  ? configurations.initialConfiguration()
                  : existingConfiguration.toConfiguration());
          context.transition(context.getCluster().getMember().getType());
          onJoined.run();
        });
  }

  /** Returns the cluster state to report to a member that has no Raft log. */
  public CompletableFuture<ClusterStateResponse> clusterInfo() {
    return eligibility.callOnRaftThread(
        () -> {
          LastLogPosition end = eligibility.lastLogEntry();
          boolean hasData =
              end.index() > 0 || context.getSnapshotStore().getCurrentSnapshot() != null;
          return new ClusterStateResponse(
              hasData && hasJoined(),
              context.getTerm(),
              end,
              hasJoined()
                  ? ClusterStateResponse.RaftConfiguration.of(
                      context.getCluster().getConfiguration())
                  : ClusterStateResponse.RaftConfiguration.NONE,
              membership.memberList());
        });
  }
}
