package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.log.LogFigures;
import java.util.function.Supplier;

/** Exports metrics on the disk usage of the Raft log and its snapshots. */
final class RaftStorageMetricsCollector implements MultiCollector {
  private final Supplier<LogFigures> stats;

  RaftStorageMetricsCollector(Supplier<LogFigures> stats) {
    this.stats = stats;
  }

  @Override
  public MetricSnapshots collect() {
    LogFigures now = stats.get();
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
}
