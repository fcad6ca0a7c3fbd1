package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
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

/**
 * Exports the node's status as metrics. Each scrape reads the status once, so the values are
 * consistent.
 */
final class StatusMetricsCollector implements MultiCollector {
  private final Supplier<NodeStatus> status;

  StatusMetricsCollector(Supplier<NodeStatus> status) {
    this.status = status;
  }

  @Override
  public MetricSnapshots collect() {
    NodeStatus now = status.get();
    MetricsBuilder all = new MetricsBuilder();
    all.gauge(
        "ssyncd_state",
        "This member's state on the way from follower to serving leader. The series for the current"
            + " state is 1; the others are 0.",
        Stream.of(NodeState.values())
            .map(s -> new Point(now.state() == s ? 1 : 0, Labels.of("state", s.name()))));
    all.gauge(
        "ssyncd_state_since_timestamp_seconds",
        "Unix time at which this member entered the state that ssyncd_state reports.",
        now.stateSince().toEpochMilli() / 1e3);
    all.gauge(
        "ssyncd_leader",
        "1 if this member is the leader.",
        oneIfEqualElseZero(now.role(), "leader"));
    all.gauge(
        "ssyncd_quorum",
        "1 if a quorum is reachable and log entries are being committed.",
        now.quorum() ? 1 : 0);
    all.gauge(
        "ssyncd_in_sync",
        "1 if every member has caught up with the Raft log.",
        now.inSync() ? 1 : 0);
    all.gauge(
        "ssyncd_digests_differ",
        "1 if the last comparison found that the members' replicated state differs.",
        now.compared().differs() ? 1 : 0);
    all.gauge(
        "ssyncd_digest_index",
        "Log index at which the members' replicated state was last compared; 0 if it never was.",
        now.compared().index());
    all.gauge("ssyncd_term", "Current Raft term.", now.term());
    all.gauge(
        "ssyncd_epoch",
        "A number that increases whenever a new leader takes over. The cluster uses it to reject"
            + " changes from earlier leaders.",
        now.epoch());
    all.gauge(
        "ssyncd_commit_index", "Highest Raft log index known to be committed.", now.commitIndex());
    all.gauge(
        "ssyncd_applied_index",
        "Highest Raft log index applied to this member's replicated state.",
        now.appliedIndex());
    all.gauge(
        "ssyncd_sessions",
        "Records in the replicated state, by record kind and by farm, table or map.",
        now.sessions().entrySet().stream()
            .map(
                e ->
                    new Point(
                        e.getValue(),
                        Labels.of("kind", e.getKey().kind().word(), "scope", e.getKey().name()))));
    all.gauge(
        "ssyncd_warnings",
        "Number of active warnings. ssyncdctl status lists them.",
        now.warnings().size());
    all.gauge(
        "ssyncd_warning",
        "Number of active warnings by code. See docs/reference/warnings.md.",
        now.warnings().stream()
            .collect(Collectors.groupingBy(Warning::code, TreeMap::new, Collectors.counting()))
            .entrySet()
            .stream()
            .map(e -> new Point(e.getValue(), Labels.of("code", e.getKey()))));
    all.gauge(
        "ssyncd_warning_details",
        "Number of active warnings by code, severity, member and affected item (label 'subject'),"
            + " such as a farm.",
        now.warnings().stream()
            .collect(
                Collectors.groupingBy(
                    StatusMetricsCollector::labelsForWarning, TreeMap::new, Collectors.counting()))
            .entrySet()
            .stream()
            .map(e -> new Point(e.getValue(), e.getKey())));
    addVipMetrics(now.address(), all);
    addMemberMetrics(now, all);
    ReadinessMetrics.addToScrape(now, all);
    ProbeMetrics.addToScrape(now.probes(), all);
    addIngestMetrics(now, all);
    addRecordsExcludedFromReplicationGauge(now, all);
    RecordKindSpecificMetrics.addToScrape(now.feeds(), all);
    RecordWriteMetrics.addToScrape(now, all);
    addQueueMetrics(now, all);
    return all.build();
  }

  private static Labels labelsForWarning(Warning warning) {
    return Labels.of(
        "code", warning.code(),
        "severity", WarningCatalogue.severityOf(warning).lowerCaseName(),
        "member", Objects.requireNonNullElse(WarningField.MEMBER.valueIn(warning), ""),
        "subject", Objects.requireNonNullElse(WarningField.SUBJECT.valueIn(warning), ""));
  }

  private static void addVipMetrics(NodeStatus.AddressStatus vipStatus, MetricsBuilder builder) {
    if (vipStatus.track() != null) {
      builder.gauge(
          "ssyncd_track",
          "Value that this member wrote to keepalived's track file.",
          valueOrNaN(vipStatus.track()));
    }
    builder.gauge(
        "ssyncd_vip_here",
        "1 if this host holds the VIP.",
        oneIfEqualElseZero(vipStatus.vip(), "here"));
    builder.counter(
        "ssyncd_vip_moves",
        "Times that this host gained or lost the VIP.",
        Stream.of(new Point(vipStatus.moves(), Labels.EMPTY)));
    builder.counter(
        "ssyncd_notify_lines",
        "Lines read from keepalived's notify FIFO, counted separately for valid and invalid lines.",
        Stream.of(
            new Point(vipStatus.lines(), Labels.of("understood", "yes")),
            new Point(vipStatus.malformed(), Labels.of("understood", "no"))));
  }

  private static void addMemberMetrics(NodeStatus status, MetricsBuilder builder) {
    builder.gauge(
        "ssyncd_member_reachable",
        "1 if the member is reachable.",
        status.members().stream()
            .map(m -> new Point(m.reachable() ? 1 : 0, Labels.of("member", m.name()))));
    builder.gauge(
        "ssyncd_member_lag_entries",
        "Raft log entries by which the member lags behind.",
        status.members().stream()
            .filter(m -> m.lagEntries() != null)
            .map(m -> new Point(valueOrNaN(m.lagEntries()), Labels.of("member", m.name()))));
    builder.gauge(
        "ssyncd_member_clock_offset_seconds",
        "Estimated offset of the member's clock from this host's clock; positive if it is ahead.",
        status.members().stream()
            .filter(m -> m.clockOffsetMs() != null)
            .map(
                m ->
                    new Point(valueOrNaN(m.clockOffsetMs()) / 1e3, Labels.of("member", m.name()))));
    builder.gauge(
        "ssyncd_member_clock_error_seconds",
        "Maximum error of the estimated offset between the member's clock and this host's clock.",
        status.members().stream()
            .filter(m -> m.clockErrorMs() != null)
            .map(
                m -> new Point(valueOrNaN(m.clockErrorMs()) / 1e3, Labels.of("member", m.name()))));
  }

  private static void addIngestMetrics(NodeStatus status, MetricsBuilder builder) {
    builder.gauge(
        "ssyncd_feed_connected",
        "1 if this member can reach the local proxy, xt_recent tables or nftables maps.",
        status.feeds().stream().map(f -> new Point(f.connected() ? 1 : 0, f.feed())));
    builder.gauge(
        "ssyncd_feed_ingesting",
        "1 if this member reads changes from this local source (a proxy, xt_recent or"
            + " nftables) and replicates them to the cluster.",
        status.feeds().stream().map(f -> new Point(f.ingesting() ? 1 : 0, f.feed())));
    builder.counter(
        "ssyncd_feed_events",
        "Changes read from the proxy or the kernel.",
        status.feeds().stream().map(f -> new Point(f.events(), f.feed())));
    builder.counter(
        "ssyncd_feed_malformed",
        "Messages from a proxy, or rows from the kernel, that could not be parsed.",
        status.feeds().stream().map(f -> new Point(f.malformed(), f.feed())));
  }

  private static void addRecordsExcludedFromReplicationGauge(
      NodeStatus status, MetricsBuilder builder) {
    builder.gauge(
        "ssyncd_feed_not_adopted",
        "Records that were already in the proxy or the kernel when this member became leader, and"
            + " that an adopt setting (such as http.adopt) excludes from replication.",
        status.feeds().stream().map(f -> new Point(f.notAdopted(), f.feed())));
  }

  private static void addQueueMetrics(NodeStatus status, MetricsBuilder builder) {
    builder.gauge(
        "ssyncd_queue_depth",
        "Number of items in each of the daemon's internal queues.",
        status.queues().stream().map(q -> new Point(q.depth(), Labels.of("queue", q.name()))));
    builder.gauge(
        "ssyncd_queue_bound",
        "Capacity of each of the daemon's internal queues.",
        status.queues().stream().map(q -> new Point(q.bound(), Labels.of("queue", q.name()))));
    builder.counter(
        "ssyncd_queue_overflows",
        "Number of times that each of the daemon's internal queues has overflowed.",
        status.queues().stream().map(q -> new Point(q.overflows(), Labels.of("queue", q.name()))));
  }

  private static double valueOrNaN(@org.jspecify.annotations.Nullable Number number) {
    return number == null ? Double.NaN : number.doubleValue();
  }

  private static double oneIfEqualElseZero(String value, String wanted) {
    return value.equals(wanted) ? 1 : 0;
  }
}
