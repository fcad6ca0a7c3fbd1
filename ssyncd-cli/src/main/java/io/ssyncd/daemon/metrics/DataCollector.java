package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.Metrics.Point;
import io.ssyncd.data.DatasetStatus;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Datasets as metrics. What is not known is left out: a zero would be a wrong answer. */
public final class DataCollector implements MultiCollector {
  private final Supplier<List<DatasetStatus>> sets;

  /** Of these. */
  public DataCollector(Supplier<List<DatasetStatus>> sets) {
    this.sets = sets;
  }

  @Override
  public MetricSnapshots collect() {
    List<DatasetStatus> now = sets.get();
    return new Metrics()
        .gauge(
            "ssyncd_data_age_seconds",
            "How old the member's copy is: what a failover to it would lose at most.",
            now.stream().flatMap(DataCollector::ages))
        .gauge(
            "ssyncd_data_free_bytes",
            "What is free in the set's pool on this host.",
            now.stream().filter(set -> set.freeBytes() >= 0).map(set -> of(set, set.freeBytes())))
        .counter(
            "ssyncd_data_bytes",
            "What this member has pulled.",
            now.stream().map(set -> of(set, set.pulledBytes())))
        .counter(
            "ssyncd_data_failures",
            "Steps of this member that failed.",
            now.stream().map(set -> of(set, set.failures())))
        .build();
  }

  private static Stream<Point> ages(DatasetStatus set) {
    Stream.Builder<Point> ages = Stream.builder();
    for (DatasetStatus.Copy copy : set.copies()) {
      if (copy.age() != null) {
        Labels labels = Labels.of("set", set.name(), "member", copy.member());
        ages.add(new Point(copy.age().toMillis() / 1e3, labels));
      }
    }
    return ages.build();
  }

  private static Point of(DatasetStatus set, long value) {
    return new Point((double) value, Labels.of("set", set.name()));
  }
}
