package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.session.Feed;
import java.util.stream.Stream;

/**
 * Builds the metrics of one Prometheus scrape. Dashboards and alerts depend on the metric names and
 * labels.
 */
final class MetricsBuilder {
  private final MetricSnapshots.Builder all = MetricSnapshots.builder();

  record Point(double value, Labels labels) {
    Point(double value, Feed feed) {
      this(value, MetricsBuilder.labelsOf(feed));
    }
  }

  static Labels labelsOf(Feed feed) {
    return Labels.of("kind", feed.kind().word(), "feed", feed.name());
  }

  MetricsBuilder gauge(String name, String help, double value) {
    return gauge(name, help, Stream.of(new Point(value, Labels.EMPTY)));
  }

  MetricsBuilder gauge(String name, String help, Stream<Point> points) {
    GaugeSnapshot.Builder gauge = GaugeSnapshot.builder().name(name).help(help);
    points.forEach(
        point ->
            gauge.dataPoint(
                GaugeDataPointSnapshot.builder()
                    .value(point.value())
                    .labels(point.labels())
                    .build()));
    all.metricSnapshot(gauge.build());
    return this;
  }

  /** The Prometheus client appends {@code _total} to the name. */
  MetricsBuilder counter(String name, String help, Stream<Point> points) {
    CounterSnapshot.Builder counter = CounterSnapshot.builder().name(name).help(help);
    points.forEach(
        point ->
            counter.dataPoint(
                CounterDataPointSnapshot.builder()
                    .value(point.value())
                    .labels(point.labels())
                    .build()));
    all.metricSnapshot(counter.build());
    return this;
  }

  MetricSnapshots build() {
    return all.build();
  }
}
