package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.node.FollowedSinks;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** Exports metrics on standby sync, a follower's continuous writes to its Pound and kernel. */
public final class StandbySyncMetricsCollector implements MultiCollector {
  private final Supplier<FollowedSinks> status;

  public StandbySyncMetricsCollector(Supplier<FollowedSinks> status) {
    this.status = status;
  }

  @Override
  public MetricSnapshots collect() {
    FollowedSinks now = status.get();
    return new MetricsBuilder()
        .gauge(
            "ssyncd_materialise_cpu_ratio",
            "CPU used during the last minute by standby sync (a follower's writes to its proxy or"
                + " kernel), as a fraction of one core.",
            now.cpuShare())
        .gauge(
            "ssyncd_materialise_cpu_bound_ratio",
            "CPU limit for a follower's writes to its proxy or kernel, as a fraction of one core."
                + " The setting is follower.cpu-percent.",
            now.cpuBound())
        .gauge(
            "ssyncd_materialise_lag_entries",
            "Raft log entries that this follower has not yet written to its proxy or kernel.",
            toDataPoints(now, FollowedSinks.Sink::lagEntries))
        .gauge(
            "ssyncd_materialise_paused",
            "1 while standby sync (a follower's writes to its proxy or kernel) is paused for this"
                + " farm or record kind.",
            toDataPoints(now, sink -> sink.paused() == null ? 0 : 1))
        .counter(
            "ssyncd_materialise_writes",
            "Writes of replicated records to the local proxy or kernel (standby sync) since this"
                + " member became a follower.",
            toDataPoints(now, FollowedSinks.Sink::writes))
        .counter(
            "ssyncd_materialise_records",
            "Records that this member has written to or deleted from its proxy or kernel since it"
                + " became a follower.",
            toDataPoints(now, FollowedSinks.Sink::records))
        .build();
  }

  private static Stream<Point> toDataPoints(
      FollowedSinks standbySyncStatus, ToDoubleFunction<FollowedSinks.Sink> metricValue) {
    return standbySyncStatus.sinks().stream()
        .map(sink -> new Point(metricValue.applyAsDouble(sink), sink.feed()));
  }
}
