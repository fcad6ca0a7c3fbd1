package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.snapshots.Labels;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.FeedStatus;
import io.ssyncd.node.ScopeReport;
import java.util.List;
import java.util.stream.Stream;

/**
 * Exports metrics on the writing of replicated records to the local Pound and kernel: the current
 * state, and the outcome of the latest write.
 */
final class RecordWriteMetrics {
  private static final List<String> STATES =
      List.of("IDLE", "WRITING", "VERIFIED", "PARTIAL", "FAILED");

  private RecordWriteMetrics() {}

  static void addToScrape(NodeStatus status, MetricsBuilder builder) {
    builder.gauge(
        "ssyncd_sink_state",
        "Status of this member's writes of replicated records to the proxy or the kernel. The"
            + " series for the current state is 1; the others are 0.",
        status.feeds().stream()
            .flatMap(
                feed ->
                    STATES.stream()
                        .map(
                            state ->
                                new Point(
                                    feed.sink().state().equals(state) ? 1 : 0,
                                    MetricsBuilder.labelsOf(feed.feed()).add("state", state)))));
    builder.gauge(
        "ssyncd_sink_state_since_timestamp_seconds",
        "Unix time at which ssyncd_sink_state last changed.",
        status.feeds().stream()
            .map(feed -> new Point(feed.sink().since().toEpochMilli() / 1e3, feed.feed())));
    builder.gauge(
        "ssyncd_sink_last_write_timestamp_seconds",
        "Unix time of the last write to the proxy or the kernel.",
        status.feeds().stream().flatMap(RecordWriteMetrics::lastWriteTimestampSeconds));
    builder.gauge(
        "ssyncd_sink_last_write_records",
        "Records in the last write to the proxy or the kernel, by outcome and by farm, table or"
            + " map.",
        status.feeds().stream().flatMap(RecordWriteMetrics::recordCountsByWriteResult));
    builder.gauge(
        "ssyncd_sink_last_write_passed_over",
        "Records that the last write to the proxy or the kernel skipped, by reason. Skipping"
            + " expired records is harmless.",
        status.feeds().stream().flatMap(RecordWriteMetrics::recordCountsBySkipReason));
    builder.counter(
        "ssyncd_sink_writes",
        "Completed writes to the proxy or the kernel.",
        status.feeds().stream().map(feed -> new Point(feed.sink().writes(), feed.feed())));
    builder.counter(
        "ssyncd_sink_write_failures",
        "Failed writes to the proxy or the kernel.",
        status.feeds().stream().map(feed -> new Point(feed.sink().failures(), feed.feed())));
  }

  private static Stream<Point> lastWriteTimestampSeconds(FeedStatus feed) {
    return Stream.ofNullable(feed.sink().lastWrite())
        .map(at -> new Point(at.toEpochMilli() / 1e3, feed.feed()));
  }

  private static Stream<Point> recordCountsByWriteResult(FeedStatus feed) {
    return feed.sink().lastReports().stream()
        .flatMap(
            report ->
                Stream.of(
                    new Point(report.applied(), farmOrTableLabels(report).add("result", "applied")),
                    new Point(
                        report.unchanged(), farmOrTableLabels(report).add("result", "unchanged")),
                    new Point(report.removed(), farmOrTableLabels(report).add("result", "removed")),
                    new Point(report.refused(), farmOrTableLabels(report).add("result", "refused")),
                    new Point(
                        report.mismatched(), farmOrTableLabels(report).add("result", "mismatched")),
                    new Point(report.extra(), farmOrTableLabels(report).add("result", "extra"))));
  }

  private static Stream<Point> recordCountsBySkipReason(FeedStatus feed) {
    return feed.sink().lastReports().stream()
        .flatMap(
            report ->
                report.reasons().entrySet().stream()
                    .map(
                        reason ->
                            new Point(
                                reason.getValue(),
                                farmOrTableLabels(report).add("reason", reason.getKey().word()))));
  }

  private static Labels farmOrTableLabels(ScopeReport report) {
    return Labels.of("kind", report.scope().kind().word(), "scope", report.scope().name());
  }
}
