package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.model.snapshots.Labels;
import io.ssyncd.daemon.metrics.MetricsBuilder.Point;
import io.ssyncd.node.NodeStatus.ProbeStatus;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Exports the state of each probe on each balancer, as last reported to this member. */
final class ProbeMetrics {
  private ProbeMetrics() {}

  static void addToScrape(List<ProbeStatus> probes, MetricsBuilder builder) {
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
}
