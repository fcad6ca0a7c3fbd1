package io.ssyncd.ctl;

import io.ssyncd.cli.response.ScopeView;
import io.ssyncd.cli.response.SourceView;
import io.ssyncd.cli.response.TopResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;

/**
 * How fast things went between two documents of {@code top}. A counter that went back is one of a
 * daemon that was started anew: nothing is known of its rate.
 *
 * @param interval between the two
 * @param entries of the log, a second
 * @param changes of records, a second
 * @param events of each feed, a second, by kind and name
 */
record Rates(Duration interval, double entries, double changes, Map<String, Double> events) {
  static Rates between(TopResponse before, TopResponse after) {
    Duration interval = Duration.between(Instant.parse(before.at()), Instant.parse(after.at()));
    double seconds = Math.max(1e-3, interval.toNanos() / 1e9);
    Map<String, Long> earlier = new HashMap<>();
    before.feeds().forEach(feed -> earlier.put(name(feed), feed.events().orElse(0)));
    Map<String, Double> events = new HashMap<>();
    for (SourceView feed : after.feeds()) {
      long now = feed.events().orElse(0);
      events.put(name(feed), rate(earlier.getOrDefault(name(feed), now), now, seconds));
    }
    return new Rates(
        interval,
        rate(before.appliedIndex(), after.appliedIndex(), seconds),
        rate(before.changes(), after.changes(), seconds),
        events);
  }

  /** What a farm or table is called, and whatever names one. */
  static String name(ScopeView feed) {
    return feed.kind() + " " + feed.scope();
  }

  double allEvents() {
    return events.values().stream().mapToDouble(Double::doubleValue).sum();
  }

  private static double rate(long before, long after, double seconds) {
    return Math.max(0, after - before) / seconds;
  }

  /** As people read it: exact where it is slow. */
  static String text(double rate) {
    return rate < 100
        ? String.format(java.util.Locale.ROOT, "%.1f", rate)
        : Columns.number(Math.round(rate), 6);
  }
}
