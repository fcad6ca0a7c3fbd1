package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.node.Figure;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.NodeStatus.FeedStatus;
import io.ssyncd.node.NodeStatus.MemberStatus;
import io.ssyncd.node.NodeStatus.ProbeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.session.Scope;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Exports the node's status as metrics. Each scrape reads the status once, so the values are
 * consistent.
 */
final class StatusMetricsCollector implements MultiCollector {
  private static final List<String> SINK_STATES =
      List.of("IDLE", "WRITING", "VERIFIED", "PARTIAL", "FAILED");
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
        "ssyncd_leader", "1 if this member is the leader.", now.role().equals("leader") ? 1 : 0);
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
        now.sessions().entrySet().stream().map(e -> new Point(e.getValue(), labelsOf(e.getKey()))));
    all.gauge(
        "ssyncd_warnings",
        "Number of active warnings. ssyncdctl status lists them.",
        now.warnings().size());
    all.gauge(
        "ssyncd_warning",
        "Number of active warnings by code. See docs/reference/warnings.md.",
        MetricsBuilder.pointsBy(
            "code",
            now.warnings().stream()
                .collect(Collectors.groupingBy(Warning::code, Collectors.counting()))));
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
    addReadinessMetrics(now, all);
    addProbeMetrics(now.probes(), all);
    addIngestMetrics(now, all);
    addRecordKindSpecificMetrics(now.feeds(), all);
    addRecordWriteMetrics(now, all);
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
          vipStatus.track());
    }
    builder.gauge(
        "ssyncd_vip_here", "1 if this host holds the VIP.", vipStatus.vip().equals("here") ? 1 : 0);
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
        memberPoints(status, m -> m.reachable() ? 1 : 0, 1));
    builder.gauge(
        "ssyncd_member_lag_entries",
        "Raft log entries by which the member lags behind.",
        memberPoints(status, MemberStatus::lagEntries, 1));
    builder.gauge(
        "ssyncd_member_clock_offset_seconds",
        "Estimated offset of the member's clock from this host's clock; positive if it is ahead.",
        memberPoints(status, MemberStatus::clockOffsetMs, 1e3));
    builder.gauge(
        "ssyncd_member_clock_error_seconds",
        "Maximum error of the estimated offset between the member's clock and this host's clock.",
        memberPoints(status, MemberStatus::clockErrorMs, 1e3));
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

  /** Returns each member's value, divided by {@code divisor}. Unknown values are omitted. */
  private static Stream<Point> memberPoints(
      NodeStatus status, Function<MemberStatus, @Nullable Number> value, double divisor) {
    Stream.Builder<Point> points = Stream.builder();
    for (MemberStatus member : status.members()) {
      Number known = value.apply(member);
      if (known != null) {
        points.add(new Point(known.doubleValue() / divisor, Labels.of("member", member.name())));
      }
    }
    return points.build();
  }

  /** Exports each member's readiness for a failover, as last reported to this member. */
  private static void addReadinessMetrics(NodeStatus status, MetricsBuilder builder) {
    List<Point> members = new ArrayList<>();
    List<Point> subjects = new ArrayList<>();
    List<Point> backlogs = new ArrayList<>();
    List<Point> estimates = new ArrayList<>();
    List<Point> served = new ArrayList<>();
    List<Point> serving = new ArrayList<>();
    List<Point> lags = new ArrayList<>();
    for (NodeStatus.MemberStatus member : status.members()) {
      NodeStatus.BalancerStatus balancer = member.balancer();
      if (balancer != null) {
        Labels labels = Labels.of("member", member.name());
        serving.add(new Point(balancer.withdrawalReason() == null ? 1 : 0, labels));
        lags.add(new Point(balancer.lagMs() / 1e3, labels));
      }
      if (!member.witness()) {
        long ms = member.lastServed() == null ? 0 : member.lastServed().toEpochMilli();
        served.add(new Point(ms / 1e3, Labels.of("member", member.name())));
      }
      MemberReadiness readiness = member.readiness();
      boolean ready = readiness != null && readiness.worstProblemState() == Readiness.State.READY;
      members.add(new Point(ready ? 1 : 0, Labels.of("member", member.name())));
      if (readiness != null) {
        readiness
            .subjects()
            .forEach(
                (subject, subjectReadiness) -> {
                  Labels labels = Labels.of("member", member.name(), "subject", subject);
                  subjects.add(new Point(subjectReadiness.isProblem() ? 0 : 1, labels));
                  backlogs.add(new Point(subjectReadiness.backlog(), labels));
                  estimates.add(new Point(subjectReadiness.estimate().toMillis() / 1e3, labels));
                });
      }
    }
    builder.gauge(
        "ssyncd_balancer_serving",
        "1 if the active-active balancer should receive clients, and 0 if it is withdrawn.",
        serving.stream());
    builder.gauge(
        "ssyncd_balancer_lag_seconds",
        "Delay with which the active-active balancer's changes are committed, or with which it"
            + " applies the others'.",
        lags.stream());
    builder.gauge(
        "ssyncd_member_ready",
        "1 if the member is reachable and ready for a failover.",
        members.stream());
    builder.gauge(
        "ssyncd_member_last_served_timestamp_seconds",
        "When the balancer last served clients successfully, in Unix time; 0 if there is no"
            + " record.",
        served.stream());
    builder.gauge(
        "ssyncd_subject_ready",
        "1 if the member is ready to take over an item, such as a farm, file set or dataset. The"
            + " label 'subject' names the item.",
        subjects.stream());
    builder.gauge(
        "ssyncd_subject_backlog_records",
        "Number of records that the member would have to write to the proxy or the kernel at a"
            + " failover. A backlog that takes less than a second to write is reported as 0.",
        backlogs.stream());
    builder.gauge(
        "ssyncd_subject_backlog_seconds",
        "Estimated time that the member needs to write its backlog of records at a failover.",
        estimates.stream());
  }

  /** Exports the state of each probe on each balancer, as last reported to this member. */
  static void addProbeMetrics(List<ProbeStatus> probes, MetricsBuilder builder) {
    List<Point> states = new ArrayList<>();
    List<Point> expiries = new ArrayList<>();
    for (ProbeStatus probe : probes) {
      Labels labels = Labels.of("member", probe.member(), "probe", probe.probe());
      for (ProbeStatus.State state : ProbeStatus.State.values()) {
        states.add(
            new Point(state == probe.state() ? 1 : 0, labels.add("state", state.jsonName())));
      }
      Instant expiry = probe.certificateExpiry();
      if (expiry != null) {
        expiries.add(new Point((double) expiry.getEpochSecond(), labels));
      }
    }
    builder.gauge(
        "ssyncd_probe_state",
        "1 for the state of the probe on the balancer: passing, unchecked, failing or not-ready.",
        states.stream());
    builder.gauge(
        "ssyncd_probe_certificate_expiry_timestamp_seconds",
        "Unix time at which the certificate that an HTTPS probe received expires.",
        expiries.stream());
  }

  /**
   * Exports the metrics that apply to only one record kind. Each metric name gets the prefix {@code
   * ssyncd_}.
   *
   * <p>The metrics are sorted by name.
   */
  static void addRecordKindSpecificMetrics(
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

  /**
   * Exports metrics on the writing of replicated records to the local Pound and kernel: the current
   * state, and the outcome of the latest write.
   */
  private static void addRecordWriteMetrics(NodeStatus status, MetricsBuilder builder) {
    List<ScopeReport> lastReports =
        status.feeds().stream().flatMap(feed -> feed.sink().lastReports().stream()).toList();
    builder.gauge(
        "ssyncd_sink_state",
        "Status of this member's writes of replicated records to the proxy or the kernel. The"
            + " series for the current state is 1; the others are 0.",
        status.feeds().stream()
            .flatMap(
                feed ->
                    SINK_STATES.stream()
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
        status.feeds().stream().flatMap(StatusMetricsCollector::lastWriteTimestampSeconds));
    builder.gauge(
        "ssyncd_sink_last_write_records",
        "Records in the last write to the proxy or the kernel, by outcome and by farm, table or"
            + " map.",
        lastReports.stream().flatMap(StatusMetricsCollector::recordCountsByWriteResult));
    builder.gauge(
        "ssyncd_sink_last_write_passed_over",
        "Records that the last write to the proxy or the kernel skipped, by reason. Skipping"
            + " expired records is harmless.",
        lastReports.stream().flatMap(StatusMetricsCollector::recordCountsBySkipReason));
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

  private static Stream<Point> recordCountsByWriteResult(ScopeReport report) {
    Labels labels = labelsOf(report.scope());
    return Stream.of(
        new Point(report.applied(), labels.add("result", "applied")),
        new Point(report.unchanged(), labels.add("result", "unchanged")),
        new Point(report.removed(), labels.add("result", "removed")),
        new Point(report.refused(), labels.add("result", "refused")),
        new Point(report.mismatched(), labels.add("result", "mismatched")),
        new Point(report.extra(), labels.add("result", "extra")));
  }

  private static Stream<Point> recordCountsBySkipReason(ScopeReport report) {
    Labels labels = labelsOf(report.scope());
    return report.reasons().entrySet().stream()
        .map(each -> new Point(each.getValue(), labels.add("reason", each.getKey().word())));
  }

  private static Labels labelsOf(Scope scope) {
    return Labels.of("kind", scope.kind().word(), "scope", scope.name());
  }
}
