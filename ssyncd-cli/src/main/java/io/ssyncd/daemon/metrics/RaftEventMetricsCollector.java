package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Exports the event counters of the Raft log and its transport, such as exceeded limits,
 * unauthenticated peers and rejected certificates.
 */
final class RaftEventMetricsCollector implements MultiCollector {
  private final Supplier<Map<String, Long>> counts;

  RaftEventMetricsCollector(Supplier<Map<String, Long>> counts) {
    this.counts = counts;
  }

  @Override
  public MetricSnapshots collect() {
    return new MetricsBuilder()
        .counter(
            "ssyncd_log_events",
            "Events in the Raft log (log_*) and on the connections between members (net_*), by"
                + " type.",
            counts.get().entrySet().stream()
                .map(count -> new Point(count.getValue(), Labels.of("event", count.getKey()))))
        .build();
  }
}
