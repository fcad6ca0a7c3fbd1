package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.hooks.HookRunner;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.node.internal.FollowedSinks;
import java.time.Duration;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** Exports the metrics that do not come from the member's status. */
public final class DaemonMetrics {
  private DaemonMetrics() {}

  /**
   * Exports the event counters of the Raft log and its transport, such as exceeded limits,
   * unauthenticated peers and rejected certificates.
   */
  static MetricSnapshots ofLogEvents(Map<String, Long> counts) {
    return new MetricsBuilder()
        .counter(
            "ssyncd_log_events",
            "Events in the Raft log (log_*) and on the connections between members (net_*), by"
                + " type.",
            MetricsBuilder.pointsBy("event", counts))
        .build();
  }

  /** Exports metrics on the disk usage of the Raft log and its snapshots. */
  static MetricSnapshots ofLogStorage(LogFigures now) {
    return new MetricsBuilder()
        .gauge("ssyncd_log_bytes", "Disk space used by the Raft log segments.", now.logBytes())
        .gauge("ssyncd_log_segments", "Number of Raft log segments.", now.segments())
        .gauge("ssyncd_snapshot_bytes", "Size of the newest Raft snapshot.", now.snapshotBytes())
        .gauge(
            "ssyncd_snapshot_index",
            "Index of the last log entry in the newest Raft snapshot; 0 if there is no snapshot.",
            now.snapshotIndex())
        .gauge(
            "ssyncd_snapshot_timestamp_seconds",
            "Unix time at which the newest Raft snapshot was taken or received; 0 if there is no"
                + " snapshot.",
            now.snapshotAtMs() / 1e3)
        .build();
  }

  /** Exports the flush time of the Raft log's disk. */
  public static MetricSnapshots ofLogFlush(Duration longestFlush) {
    return new MetricsBuilder()
        .gauge(
            "ssyncd_log_flush_max_seconds",
            "Longest flush of the Raft log's disk in the last 15 s, including a running one.",
            longestFlush.toNanos() / 1e9)
        .build();
  }

  /**
   * Exports to Prometheus how often the operator's hook programs have run, by triggering event and
   * result.
   */
  public static MetricSnapshots ofHooks(Map<HookRunner.HookEventAndResult, Long> counts) {
    return new MetricsBuilder()
        .counter(
            "ssyncd_hook_runs",
            "Hook runs by result: ok, failed, timeout, not-started or skipped.",
            counts.entrySet().stream()
                .map(
                    run ->
                        new Point(
                            run.getValue(),
                            Labels.of(
                                "hook", run.getKey().event(), "result", run.getKey().result()))))
        .build();
  }

  /** Exports metrics on standby sync, a follower's continuous writes to its Pound and kernel. */
  public static MetricSnapshots ofStandbySync(FollowedSinks now) {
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
