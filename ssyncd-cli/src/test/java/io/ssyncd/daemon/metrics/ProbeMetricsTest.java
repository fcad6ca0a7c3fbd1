package io.ssyncd.daemon.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import io.ssyncd.node.NodeStatus.ProbeStatus;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ProbeMetricsTest {
  @Test
  void exportsEachProbesStateAndTheExpiryOfItsCertificate() {
    MetricsBuilder builder = new MetricsBuilder();
    StatusMetricsCollector.addProbeMetrics(
        List.of(
            new ProbeStatus("shop", "lb1", ProbeStatus.State.NOT_READY, "", null),
            new ProbeStatus(
                "secure", "lb2", ProbeStatus.State.PASSING, "", Instant.ofEpochSecond(1000))),
        builder);

    Map<String, Double> nonZero = new HashMap<>();
    for (MetricSnapshot metric : builder.build()) {
      ((GaugeSnapshot) metric)
          .getDataPoints().stream()
              .filter(point -> point.getValue() != 0)
              .forEach(
                  point ->
                      nonZero.put(
                          metric.getMetadata().getName() + point.getLabels(), point.getValue()));
    }
    assertThat(nonZero)
        .containsOnly(
            entry("ssyncd_probe_state{member=\"lb1\",probe=\"shop\",state=\"not-ready\"}", 1.0),
            entry("ssyncd_probe_state{member=\"lb2\",probe=\"secure\",state=\"passing\"}", 1.0),
            entry(
                "ssyncd_probe_certificate_expiry_timestamp_seconds{member=\"lb2\",probe=\"secure\"}",
                1000.0));
  }
}
