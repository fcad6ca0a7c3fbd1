package io.ssyncd.daemon.metrics;

import io.ssyncd.daemon.metrics.Metrics.Point;
import io.ssyncd.node.Figure;
import io.ssyncd.node.NodeStatus;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Exports the metrics that are specific to Pound, xt_recent or nftables endpoints. Each metric name
 * gets the prefix {@code ssyncd_}.
 */
final class FigureMetrics {
  private FigureMetrics() {}

  /** Adds the endpoint-specific metrics to the scrape, sorted by name. */
  static void add(List<NodeStatus.FeedStatus> feeds, Metrics all) {
    SortedMap<String, Figure> byName = new TreeMap<>();
    feeds.forEach(feed -> feed.figures().forEach(each -> byName.put(each.name(), each)));
    byName.values().forEach(figure -> add(figure, feeds, all));
  }

  private static void add(Figure figure, List<NodeStatus.FeedStatus> feeds, Metrics all) {
    String name = "ssyncd_" + figure.name();
    Stream<Point> points =
        feeds.stream()
            .flatMap(
                feed ->
                    feed.figures().stream()
                        .filter(each -> each.name().equals(figure.name()))
                        .map(each -> new Point(each.value(), feed.feed())));
    if (figure.counter()) {
      all.counter(name, figure.help(), points);
    } else {
      all.gauge(name, figure.help(), points);
    }
  }
}
