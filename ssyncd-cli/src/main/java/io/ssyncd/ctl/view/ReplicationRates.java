package io.ssyncd.ctl.view;

import io.ssyncd.cli.response.TopResponse;
import io.ssyncd.cli.response.TopResponse.FeedView;
import io.ssyncd.ctl.terminal.ColumnFormatter;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;

/**
 * Rates computed from two samples of {@code ssyncdctl top}. A counter that decreased, as after a
 * daemon restart, gives a rate of zero.
 *
 * @param interval the time between the samples
 * @param eventsPerSecondByFarmOrTable local events per second, keyed by record kind and farm or
 *     table name
 */
public record ReplicationRates(
    Duration interval,
    double logEntriesPerSecond,
    double recordChangesPerSecond,
    Map<String, Double> eventsPerSecondByFarmOrTable) {
  public static ReplicationRates betweenSamples(TopResponse before, TopResponse after) {
    Duration interval = Duration.between(Instant.parse(before.at()), Instant.parse(after.at()));
    double seconds = Math.max(1e-3, interval.toNanos() / 1e9);
    Map<String, Long> earlier = new HashMap<>();
    before.feeds().forEach(feed -> earlier.put(feed.label(), feed.events()));
    Map<String, Double> events = new HashMap<>();
    for (FeedView feed : after.feeds()) {
      long now = feed.events();
      events.put(
          feed.label(), increasePerSecond(earlier.getOrDefault(feed.label(), now), now, seconds));
    }
    return new ReplicationRates(
        interval,
        increasePerSecond(before.appliedIndex(), after.appliedIndex(), seconds),
        increasePerSecond(before.changes(), after.changes(), seconds),
        events);
  }

  public double totalEventsPerSecond() {
    return eventsPerSecondByFarmOrTable.values().stream().mapToDouble(Double::doubleValue).sum();
  }

  private static double increasePerSecond(long before, long after, double seconds) {
    return Math.max(0, after - before) / seconds;
  }

  /** Formats a rate with one decimal place below 100, and rounded otherwise. */
  static String formatRate(double rate) {
    return rate < 100
        ? String.format(java.util.Locale.ROOT, "%.1f", rate)
        : ColumnFormatter.formatNumber(Math.round(rate), 6);
  }
}
