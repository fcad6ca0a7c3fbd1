package io.ssyncd.daemon.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.ssyncd.daemon.page.StatusPage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class MetricsServerTest {
  @Test
  void unresolvedHostFailsInsteadOfBindingAllAddresses() {
    InetSocketAddress unknown = InetSocketAddress.createUnresolved("no-such-host.invalid", 0);
    StatusPage page = new StatusPage("localhost", JsonNodeFactory.instance::objectNode, Map::of);
    assertThatThrownBy(
            () ->
                new MetricsServer(unknown, page, Optional::empty, () -> null, Map::of, () -> null)
                    .close())
        .isInstanceOf(IOException.class)
        .hasMessageContaining("no-such-host.invalid");
  }

  @Test
  void exportsRaftLogCounters() {
    var counted = DaemonMetrics.ofLogEvents(Map.of("net_tls_failures", 3L)).get(0);

    assertThat(counted.getMetadata().getPrometheusName()).isEqualTo("ssyncd_log_events");
    assertThat(counted.getDataPoints())
        .singleElement()
        .satisfies(
            point -> {
              assertThat(point.getLabels().get("event")).isEqualTo("net_tls_failures");
              assertThat(((CounterDataPointSnapshot) point).getValue()).isEqualTo(3);
            });
  }
}
