package io.ssyncd.node.leader;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.health.Health;
import io.ssyncd.node.policy.PolicySettings;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.node.replication.Replication;
import io.ssyncd.node.runtime.MemberRuntime;

/** Wires and drives leadership. Call its methods on the node thread. */
public final class Leadership {
  public final PolicySettings settings;
  public final LeadershipController controller;
  public final HandoverPreparation preparation;
  public final PlannedHandovers plannedHandovers;
  public final HandoverTrials trials;
  public final HandoverCoordinator verifiedHandovers;
  private final MemberContext context;
  private final Cluster cluster;
  private final LeaderPromotion promotion;
  private final LeaderLeaseRenewer lease;
  private final LocalReplicaRestorer restorer;
  private boolean closing;

  /**
   * @param onTrialChanged called on any thread when a handover has changed this member's readiness
   */
  public Leadership(
      MemberContext context,
      Cluster cluster,
      Replication replication,
      Health health,
      LocalReplicaRestorer.ReplicaWriter writes,
      Runnable onTrialChanged) {
    MemberRuntime runtime = context.runtime();
    NodeConfig config = context.config();
    ReplicatedLog raft = context.raft();
    LocalFeedRegistry feeds = replication.feeds;
    this.context = context;
    this.cluster = cluster;
    promotion = replication.promotion;
    settings = PolicySettings.of(config, context.tuning());
    lease = new LeaderLeaseRenewer(runtime, raft, context.loop(), config.log().electionTimeout());
    restorer = new LocalReplicaRestorer(context, feeds, writes);
    preparation = new HandoverPreparation(context, feeds, promotion);
    FactCollector facts =
        new FactCollector(
            context,
            cluster,
            settings,
            promotion,
            feeds,
            restorer,
            health.track,
            health.readiness::localReadiness);
    controller =
        new LeadershipController(context, cluster, settings, facts, preparation, health.track);
    plannedHandovers =
        new PlannedHandovers(
            runtime,
            config,
            settings,
            context.loop(),
            raft,
            cluster.services,
            facts,
            controller,
            preparation);
    trials =
        new HandoverTrials(
            runtime,
            config,
            raft,
            cluster.members,
            cluster.vipMonitor,
            facts,
            health.servingRecord,
            onTrialChanged);
    verifiedHandovers =
        new HandoverCoordinator(
            runtime, plannedHandovers, trials, health.probes, feeds::hasRecentClientTraffic);
  }

  public void renewLease(LogStatus now) {
    lease.tick(now, promotion.leaderTerm());
  }

  /** Restores the local replica if this member may have to serve without a quorum. */
  public void restoreLocalReplicaIfNeeded(LogStatus now) {
    if (now.quorum() || context.mustNotServe()) {
      restorer.reset();
    } else if (!closing) {
      restorer.tick(cluster.vipMonitor.vipWatch().holdsVip(), cluster.startup.isCaughtUp());
    }
  }

  public void onRecordsRestoredWithoutQuorum() {
    restorer.setRestored(true);
    controller.tick();
  }

  public void onShutdown() {
    closing = true;
    controller.onShutdown();
  }
}
