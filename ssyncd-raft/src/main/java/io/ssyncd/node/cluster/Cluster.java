package io.ssyncd.node.cluster;

import io.ssyncd.node.base.LocalReplica;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.ReplicaConsistencyChecker;
import io.ssyncd.node.members.RollingUpgradeGate;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.node.vip.LocalVipMonitor;

/** Tells the other parts about the cluster and the local replica. Thread-safe. */
public interface Cluster {
  ClusterMemberView members();

  LocalVipMonitor vipMonitor();

  LocalReplica replica();

  Proposer proposer();

  RollingUpgradeGate gate();

  ClusterServiceRegistry services();

  ReplicaConsistencyChecker digests();

  boolean holdsVip();

  /** Returns false only if the VIP is known to be absent from this host. */
  boolean mayHoldVip();
}
