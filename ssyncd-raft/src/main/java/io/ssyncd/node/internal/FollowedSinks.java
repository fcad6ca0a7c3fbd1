package io.ssyncd.node.internal;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.session.Feed;
import java.util.List;

/**
 * The status of a follower's continuous writes of replicated records to its own proxy and kernel
 * (its "sinks"). This feature is called standby sync.
 *
 * @param cpuShare the fraction of one CPU core that the writes used in the last minute
 * @param cpuBound the configured limit for that fraction. It does not cover the record kinds in
 *     {@link NodeConfig.Materialise#exemptFromCpuLimit}, so {@code cpuShare} can exceed it.
 * @param sinks the status of the writes to each farm, or group of tables or maps; empty while this
 *     member is the leader
 */
public record FollowedSinks(double cpuShare, double cpuBound, List<Sink> sinks) {
  public FollowedSinks {
    sinks = List.copyOf(sinks);
  }

  /**
   * The status of a follower's continuous writes (standby sync) to one sink, which is a local proxy
   * or a group of kernel tables or maps.
   *
   * @param feed the farm or group of tables or maps that the sink writes
   * @param lagEntries the number of relevant log entries that are not written to the sink yet
   * @param writes the number of completed writes since this member became a follower
   * @param records the number of records that those writes stored or deleted
   */
  public record Sink(Feed feed, long lagEntries, long writes, long records) {}
}
