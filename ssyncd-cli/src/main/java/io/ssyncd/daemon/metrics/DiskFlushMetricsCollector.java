package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.time.Duration;
import java.util.function.Supplier;

/** Exports the flush time of the Raft log's disk. */
public final class DiskFlushMetricsCollector implements MultiCollector {
  private final Supplier<Duration> longestFlush;

  public DiskFlushMetricsCollector(Supplier<Duration> longestFlush) {
    this.longestFlush = longestFlush;
  }

  @Override
  public MetricSnapshots collect() {
    return new MetricsBuilder()
        .gauge(
            "ssyncd_log_flush_max_seconds",
            "Longest flush of the Raft log's disk in the last 15 s, including a running one.",
            longestFlush.get().toNanos() / 1e9)
        .build();
  }
}
