package io.ssyncd.node;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.VipWatch;
import java.util.List;

/** Gives the simulation access to the constructor that takes a runtime. */
public final class SimulatedNodes {
  private SimulatedNodes() {}

  /** Creates a member with the production timers. */
  public static SyncNode create(
      MemberRuntime runtime,
      NodeConfig config,
      ReplicatedLog log,
      List<EndpointFactory> endpoints,
      VipWatch.HostNetworkState host) {
    return new SyncNode(runtime, config, log, endpoints, List.of(), NodeTuning.defaults(), host);
  }
}
