package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.data.DatasetStatus;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Exports dataset metrics. Unknown values are omitted, because reporting zero would be misleading.
 */
public final class DatasetMetricsCollector implements MultiCollector {
  private final Supplier<List<DatasetStatus>> sets;

  public DatasetMetricsCollector(Supplier<List<DatasetStatus>> sets) {
    this.sets = sets;
  }

  @Override
  public MetricSnapshots collect() {
    List<DatasetStatus> now = sets.get();
    return new MetricsBuilder()
        .gauge(
            "ssyncd_data_age_seconds",
            "Age of the member's replica of the dataset. A failover to that member loses at most"
                + " this many seconds of writes.",
            now.stream().flatMap(DatasetMetricsCollector::replicaStalenessSeconds))
        .gauge(
            "ssyncd_data_free_bytes",
            "Free space in the dataset's pool on this host.",
            now.stream()
                .filter(set -> set.freeBytes() >= 0)
                .map(set -> dataPointFor(set, set.freeBytes())))
        .counter(
            "ssyncd_data_bytes",
            "Bytes of the dataset that this member has pulled from other members.",
            now.stream().map(set -> dataPointFor(set, set.pulledBytes())))
        .counter(
            "ssyncd_data_failures",
            "Dataset operations that failed on this member.",
            now.stream().map(set -> dataPointFor(set, set.failures())))
        .build();
  }

  private static Stream<Point> replicaStalenessSeconds(DatasetStatus dataset) {
    Stream.Builder<Point> ages = Stream.builder();
    for (DatasetStatus.Replica copy : dataset.replicas()) {
      if (copy.timeSinceInSync() != null) {
        Labels labels = Labels.of("set", dataset.name(), "member", copy.member());
        ages.add(new Point(copy.timeSinceInSync().toMillis() / 1e3, labels));
      }
    }
    return ages.build();
  }

  private static Point dataPointFor(DatasetStatus dataset, long value) {
    return new Point((double) value, Labels.of("set", dataset.name()));
  }
}
