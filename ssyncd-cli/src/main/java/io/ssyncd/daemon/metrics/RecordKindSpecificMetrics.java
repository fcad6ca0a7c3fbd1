package io.ssyncd.daemon.metrics;

import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.node.Figure;
import io.ssyncd.node.NodeStatus;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Exports the metrics that apply to only one record kind. Each metric name gets the prefix {@code
 * ssyncd_}.
 */
final class RecordKindSpecificMetrics {
  private RecordKindSpecificMetrics() {}

  /** The metrics are sorted by name. */
  static void addToScrape(
      List<NodeStatus.FeedStatus> farmAndTableStatuses, MetricsBuilder builder) {
    SortedMap<String, Figure> byName = new TreeMap<>();
    farmAndTableStatuses.forEach(
        feed -> feed.figures().forEach(each -> byName.put(each.name(), each)));
    byName.values().forEach(metric -> addCounterOrGauge(metric, farmAndTableStatuses, builder));
  }

  private static void addCounterOrGauge(
      Figure metric, List<NodeStatus.FeedStatus> farmAndTableStatuses, MetricsBuilder builder) {
    String name = "ssyncd_" + metric.name();
    Stream<Point> points =
        farmAndTableStatuses.stream()
            .flatMap(
                feed ->
                    feed.figures().stream()
                        .filter(each -> each.name().equals(metric.name()))
                        .map(each -> new Point(each.value(), feed.feed())));
    if (metric.counter()) {
      builder.counter(name, metric.help(), points);
    } else {
      builder.gauge(name, metric.help(), points);
    }
  }
}
