package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.session.Feed;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Builds the metrics of one Prometheus scrape. Dashboards and alerts depend on the metric names and
 * labels.
 */
public final class MetricsBuilder {
  private final MetricSnapshots.Builder all = MetricSnapshots.builder();

  public record Point(double value, Labels labels) {
    Point(double value, Feed feed) {
      this(value, MetricsBuilder.labelsOf(feed));
    }
  }

  /** Returns one point for each count, with its key as the value of the label. */
  public static Stream<Point> pointsBy(String label, Map<String, ? extends Number> counts) {
    return counts.entrySet().stream()
        .map(each -> new Point(each.getValue().doubleValue(), Labels.of(label, each.getKey())));
  }

  static Labels labelsOf(Feed feed) {
    return Labels.of("kind", feed.kind().word(), "feed", feed.name());
  }

  public MetricsBuilder gauge(String name, String help, double value) {
    return gauge(name, help, Stream.of(new Point(value, Labels.EMPTY)));
  }

  public MetricsBuilder gauge(String name, String help, Stream<Point> points) {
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
  public MetricsBuilder counter(String name, String help, Stream<Point> points) {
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

  public MetricSnapshots build() {
    return all.build();
  }
}
