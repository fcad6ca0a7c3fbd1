package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.impl.RaftContext;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the local member has joined a cluster, performs the join, and reports the cluster
 * state to members without a log.
 */
final class Place {
  private final RaftContext context;
  private final ServerThread thread;
  private final Configurations configurations;
  private final LostLogGuard lostLog;
  private final Standing standing;
  private final Membership membership;
  private final Runnable taken;

  /**
   * @param taken called on the Raft thread after this member has joined a cluster
   */
  Place(
      RaftContext context,
      ServerThread thread,
      Configurations configurations,
      LostLogGuard lostLog,
      Standing standing,
      Membership membership,
      Runnable taken) {
    this.context = context;
    this.thread = thread;
    this.configurations = configurations;
    this.lostLog = lostLog;
    this.standing = standing;
    this.membership = membership;
    this.taken = taken;
  }

  /**
   * Returns whether this member has ever joined a cluster, and therefore has a Raft configuration.
   */
  boolean formed() {
    return configurations.present();
  }

  /**
   * Joins an existing cluster or forms a new one, as {@link Admission} decided.
   *
   * @param voters the existing Raft configuration, or null to form a new cluster from the
   *     configured members
   * @param owed the log position that this member must reach before it votes normally
   * @param term the highest known term
   */
  void form(ClusterInfo.@Nullable Voters voters, LastEntry owed, long term) {
    thread.execute(
        () -> {
          if (formed()) {
            return;
          }
          if (!owed.equals(LastEntry.EMPTY)) {
            lostLog.owe(owed);
          }
          context.setTerm(term);
          configurations.takeUp(voters == null ? configurations.first() : voters.toConfiguration());
          context.transition(context.getCluster().getMember().getType());
          taken.run();
        });
  }

  /** Returns the cluster state to report to a member that has no Raft log. */
  CompletableFuture<ClusterInfo> clusterInfo() {
    return standing.onServer(
        () -> {
          LastEntry end = standing.end();
          boolean any = end.index() > 0 || context.getSnapshotStore().getCurrentSnapshot() != null;
          return new ClusterInfo(
              any && formed(),
              context.getTerm(),
              end,
              formed()
                  ? ClusterInfo.Voters.of(context.getCluster().getConfiguration())
                  : ClusterInfo.Voters.NONE,
              membership.roster());
        });
  }
}
