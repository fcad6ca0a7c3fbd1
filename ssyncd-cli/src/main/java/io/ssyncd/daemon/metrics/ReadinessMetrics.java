package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.snapshots.Labels;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Readiness;
import java.util.ArrayList;
import java.util.List;

/** Exports each member's readiness for a failover, as last reported to this member. */
final class ReadinessMetrics {

  private ReadinessMetrics() {}

  static void addToScrape(NodeStatus status, MetricsBuilder builder) {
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
}
