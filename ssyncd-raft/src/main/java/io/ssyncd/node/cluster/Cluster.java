package io.ssyncd.node.cluster;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.LastKnownReplica;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.base.ReplicaFreshness;
import io.ssyncd.node.base.StartupBarrier;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.OutvotedFlag;
import io.ssyncd.node.members.ReplicaConsistencyChecker;
import io.ssyncd.node.members.RollingUpgradeGate;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.vip.LocalVipMonitor;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.table.SessionTable;
import java.util.Set;

/** Wires the components that tell the other parts about the cluster and the local replica. */
public final class Cluster {
  public final ClusterServiceRegistry services;
  public final StartupBarrier startup;
  public final LastKnownReplica lastKnown;
  public final ReplicaFreshness freshness;
  public final LocalVipMonitor vipMonitor;
  public final ClusterMemberView members;
  public final RollingUpgradeGate gate;
  public final Proposer proposer;
  public final OutvotedFlag outvoted;
  public final ReplicaConsistencyChecker digests;

  /**
   * @param onVipMoved may be called on any thread
   */
  public Cluster(
      MemberContext context,
      ClusterServiceRegistry services,
      VipWatch.HostNetworkState host,
      Runnable onVipMoved) {
    MemberRuntime runtime = context.runtime();
    NodeConfig config = context.config();
    ReplicatedLog raft = context.raft();
    SessionTable table = context.table();
    Set<Integer> serviceCodes = services.servicesByCode().keySet();
    this.services = services;
    startup = new StartupBarrier(runtime, raft, context.loop());
    lastKnown = new LastKnownReplica(raft, table, serviceCodes, startup::isCaughtUp);
    freshness = new ReplicaFreshness(runtime, context.directory());
    vipMonitor =
        new LocalVipMonitor(runtime, config, host, context.threads().vipPoller(), onVipMoved);
    members =
        new ClusterMemberView(
            runtime,
            raft,
            config.name(),
            context.tuning().memberStatusMaxAge(),
            config.clockLimit());
    gate = new RollingUpgradeGate(runtime, members, table, serviceCodes);
    proposer = new Proposer(runtime, raft, table, gate, context.loop(), context.tuning());
    outvoted =
        new OutvotedFlag(
            config.log().directory(), context.threads().persistence(), services::setOutvoted);
    digests = new ReplicaConsistencyChecker(context, proposer, members, outvoted);
  }
}
