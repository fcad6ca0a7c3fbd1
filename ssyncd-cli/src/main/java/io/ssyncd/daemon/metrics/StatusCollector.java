package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.Metrics.Point;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The node's status as metrics; one consistent status a scrape. */
final class StatusCollector implements MultiCollector {
  private final Supplier<NodeStatus> status;

  StatusCollector(Supplier<NodeStatus> status) {
    this.status = status;
  }

  @Override
  public MetricSnapshots collect() {
    NodeStatus now = status.get();
    Metrics all = new Metrics();
    all.gauge(
        "ssyncd_state",
        "Where the promotion stands: 1 for the state the node is in.",
        Stream.of(NodeState.values())
            .map(s -> new Point(now.state() == s ? 1 : 0, Labels.of("state", s.name()))));
    all.gauge(
        "ssyncd_state_since_timestamp_seconds",
        "When the node came into that state.",
        now.stateSince().toEpochMilli() / 1e3);
    all.gauge("ssyncd_leader", "1 if this node leads.", is(now.role(), "leader"));
    all.gauge(
        "ssyncd_quorum",
        "1 if a majority is in reach and entries are committed.",
        now.quorum() ? 1 : 0);
    all.gauge("ssyncd_in_sync", "1 if every member is as far as the log.", now.inSync() ? 1 : 0);
    all.gauge(
        "ssyncd_digests_differ",
        "1 if members hold different tables at the index that was last compared.",
        now.compared().differs() ? 1 : 0);
    all.gauge(
        "ssyncd_digest_index",
        "The index at which members were last compared; 0 if never.",
        now.compared().index());
    all.gauge("ssyncd_term", "The current term.", now.term());
    all.gauge("ssyncd_epoch", "The epoch of the table.", now.epoch());
    all.gauge("ssyncd_commit_index", "The last index known to be committed.", now.commitIndex());
    all.gauge("ssyncd_applied_index", "The last index in the table.", now.appliedIndex());
    all.gauge(
        "ssyncd_sessions",
        "Records in the table.",
        now.sessions().entrySet().stream()
            .map(
                e ->
                    new Point(
                        e.getValue(),
                        Labels.of("kind", e.getKey().kind().word(), "scope", e.getKey().name()))));
    all.gauge("ssyncd_warnings", "Things an operator should look at.", now.warnings().size());
    all.gauge(
        "ssyncd_warning",
        "How many warnings of a code there are; docs/reference/warnings.md says what to do.",
        now.warnings().stream()
            .collect(Collectors.groupingBy(Warning::code, TreeMap::new, Collectors.counting()))
            .entrySet()
            .stream()
            .map(e -> new Point(e.getValue(), Labels.of("code", e.getKey()))));
    all.gauge(
        "ssyncd_warning_details",
        "The number of warnings by code, severity, member and subject.",
        now.warnings().stream()
            .collect(
                Collectors.groupingBy(StatusCollector::labels, TreeMap::new, Collectors.counting()))
            .entrySet()
            .stream()
            .map(e -> new Point(e.getValue(), e.getKey())));
    address(now.address(), all);
    members(now, all);
    ReadinessMetrics.add(now, all);
    feeds(now, all);
    adopted(now, all);
    FigureMetrics.add(now.feeds(), all);
    SinkMetrics.add(now, all);
    queues(now, all);
    return all.build();
  }

  private static Labels labels(Warning warning) {
    return Labels.of(
        "code", warning.code(),
        "severity", WarningCatalogue.severityOf(warning).word(),
        "member", Objects.requireNonNullElse(WarningField.MEMBER.of(warning), ""),
        "subject", Objects.requireNonNullElse(WarningField.SUBJECT.of(warning), ""));
  }

  private static void address(NodeStatus.AddressStatus now, Metrics all) {
    if (now.track() != null) {
      all.gauge("ssyncd_track", "The number in keepalived's track file.", number(now.track()));
    }
    all.gauge("ssyncd_vip_here", "1 if the address is on this host.", is(now.vip(), "here"));
    all.counter(
        "ssyncd_vip_moves",
        "How often the address came to this host or left it.",
        Stream.of(new Point(now.moves(), Labels.EMPTY)));
    all.counter(
        "ssyncd_notify_lines",
        "Lines of keepalived's FIFO, by whether they were understood.",
        Stream.of(
            new Point(now.lines(), Labels.of("understood", "yes")),
            new Point(now.malformed(), Labels.of("understood", "no"))));
  }

  private static void members(NodeStatus now, Metrics all) {
    all.gauge(
        "ssyncd_member_reachable",
        "1 if the member answered lately.",
        now.members().stream()
            .map(m -> new Point(m.reachable() ? 1 : 0, Labels.of("member", m.name()))));
    all.gauge(
        "ssyncd_member_lag_entries",
        "Entries that the member is behind.",
        now.members().stream()
            .filter(m -> m.lagEntries() != null)
            .map(m -> new Point(number(m.lagEntries()), Labels.of("member", m.name()))));
    all.gauge(
        "ssyncd_member_clock_offset_seconds",
        "How far the member's clock is ahead of this node's.",
        now.members().stream()
            .filter(m -> m.clockOffsetMs() != null)
            .map(m -> new Point(number(m.clockOffsetMs()) / 1e3, Labels.of("member", m.name()))));
    all.gauge(
        "ssyncd_member_clock_error_seconds",
        "How far off that estimate may be.",
        now.members().stream()
            .filter(m -> m.clockErrorMs() != null)
            .map(m -> new Point(number(m.clockErrorMs()) / 1e3, Labels.of("member", m.name()))));
  }

  private static void feeds(NodeStatus now, Metrics all) {
    all.gauge(
        "ssyncd_feed_connected",
        "1 if the process or table behind the feed is in reach.",
        now.feeds().stream().map(f -> new Point(f.connected() ? 1 : 0, f.feed())));
    all.gauge(
        "ssyncd_feed_ingesting",
        "1 if this node ingests the feed.",
        now.feeds().stream().map(f -> new Point(f.ingesting() ? 1 : 0, f.feed())));
    all.counter(
        "ssyncd_feed_events",
        "Changes that the source has seen.",
        now.feeds().stream().map(f -> new Point(f.events(), f.feed())));
    all.counter(
        "ssyncd_feed_malformed",
        "Frames or rows that the source could not read.",
        now.feeds().stream().map(f -> new Point(f.malformed(), f.feed())));
  }

  private static void adopted(NodeStatus now, Metrics all) {
    all.gauge(
        "ssyncd_feed_not_adopted",
        "Records that were there when this node began to lead and are kept out by policy.",
        now.feeds().stream().map(f -> new Point(f.notAdopted(), f.feed())));
  }

  private static void queues(NodeStatus now, Metrics all) {
    all.gauge(
        "ssyncd_queue_depth",
        "What waits in a queue.",
        now.queues().stream().map(q -> new Point(q.depth(), Labels.of("queue", q.name()))));
    all.gauge(
        "ssyncd_queue_bound",
        "What may wait in a queue.",
        now.queues().stream().map(q -> new Point(q.bound(), Labels.of("queue", q.name()))));
    all.counter(
        "ssyncd_queue_overflows",
        "How often a queue hit its bound.",
        now.queues().stream().map(q -> new Point(q.overflows(), Labels.of("queue", q.name()))));
  }

  private static double number(@org.jspecify.annotations.Nullable Number number) {
    return number == null ? Double.NaN : number.doubleValue();
  }

  private static double is(String value, String wanted) {
    return value.equals(wanted) ? 1 : 0;
  }
}
