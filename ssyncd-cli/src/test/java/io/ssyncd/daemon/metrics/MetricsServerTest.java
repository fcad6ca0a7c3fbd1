package io.ssyncd.daemon.metrics;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.ssyncd.daemon.page.ReadyEndpoint;
import io.ssyncd.daemon.page.StatusPage;
import io.ssyncd.daemon.page.UpstreamDrain;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.peer.ServingRank;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

class MetricsServerTest {
  @Test
  void unresolvedHostFailsInsteadOfBindingAllAddresses() {
    InetSocketAddress unknown = InetSocketAddress.createUnresolved("no-such-host.invalid", 0);
    StatusPage page = new StatusPage("localhost", JsonNodeFactory.instance::objectNode, Map::of);
    assertThatThrownBy(
            () ->
                new MetricsServer(
                        unknown,
                        page,
                        new ReadyEndpoint.Balancer(
                            Optional::empty, () -> ServingRank.CURRENT, new UpstreamDrain()),
                        () -> Duration.ZERO,
                        () -> null,
                        Map::of,
                        () -> null)
                    .close())
        .isInstanceOf(IOException.class)
        .hasMessageContaining("no-such-host.invalid");
  }

  @Test
  void scrapeThatTimesOutLogsOneLine() throws Exception {
    Logger logger = (Logger) LoggerFactory.getLogger(MetricsServer.class);
    CompletableFuture<ILoggingEvent> logged = new CompletableFuture<>();
    AppenderBase<ILoggingEvent> appender =
        new AppenderBase<>() {
          @Override
          protected void append(ILoggingEvent event) {
            logged.complete(event);
          }
        };
    appender.start();
    logger.addAppender(appender);
    CompletableFuture<Void> scraping = new CompletableFuture<>();
    CompletableFuture<NodeStatus> status = new CompletableFuture<>();
    InetAddress loopback = InetAddress.getLoopbackAddress();
    try (MetricsServer server =
        new MetricsServer(
            new InetSocketAddress(loopback, 0),
            new StatusPage("localhost", JsonNodeFactory.instance::objectNode, Map::of),
            new ReadyEndpoint.Balancer(
                Optional::empty, () -> ServingRank.CURRENT, new UpstreamDrain()),
            () -> Duration.ZERO,
            () -> {
              scraping.complete(null);
              return status.join();
            },
            Map::of,
            () -> LogFigures.NONE)) {
      try (Socket scraper = new Socket(loopback, server.port())) {
        scraper.getOutputStream().write("GET /metrics HTTP/1.0\r\n\r\n".getBytes(US_ASCII));
        scraping.get(30, TimeUnit.SECONDS);
        // Only a reset fails the first write, and the server may send its response in one.
        scraper.setSoLinger(/* on= */ true, 0);
      }
      status.complete(RecordWriteMetricsTest.idleStatus());

      ILoggingEvent event = logged.get(30, TimeUnit.SECONDS);
      assertThat(event.getFormattedMessage()).contains("timed out").hasLineCount(1);
      assertThat(event.getThrowableProxy()).isNull();
    } finally {
      logger.detachAppender(appender);
    }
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

  private static String request(String path, String... headers) throws IOException {
    InetAddress loopback = InetAddress.getLoopbackAddress();
    try (MetricsServer server =
            new MetricsServer(
                new InetSocketAddress(loopback, 0),
                new StatusPage("localhost", JsonNodeFactory.instance::objectNode, Map::of),
                new ReadyEndpoint.Balancer(
                    Optional::empty, () -> ServingRank.CURRENT, new UpstreamDrain()),
                () -> Duration.ZERO,
                RecordWriteMetricsTest::idleStatus,
                Map::of,
                () -> LogFigures.NONE);
        Socket client = new Socket(loopback, server.port())) {
      String request = "GET " + path + " HTTP/1.0\r\n" + String.join("\r\n", headers) + "\r\n\r\n";
      client.getOutputStream().write(request.getBytes(US_ASCII));
      return new String(client.getInputStream().readAllBytes(), US_ASCII);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"Prometheus/2.42.0", "curl/7.88.1"})
  void programScrapesByAnyDnsName(String agent) throws IOException {
    assertThat(request("/metrics", "Host: lb1.example.org:7780", "User-Agent: " + agent))
        .startsWith("HTTP/1.1 200 ")
        .contains("ssyncd_sink_state")
        .containsIgnoringCase("Cross-Origin-Resource-Policy: same-origin")
        .containsIgnoringCase("X-Content-Type-Options: nosniff")
        .doesNotContainIgnoringCase("Access-Control-");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "User-Agent: Mozilla/5.0",
        "User-Agent: Prometheus/2.42.0\r\nAccept-Language: en",
        "X-Prometheus-Scrape-Timeout-Seconds: 10\r\nAccept-Language:"
      })
  void browserReadsMetricsOnlyByANameThatCannotBeRebound(String browser) throws IOException {
    assertThat(request("/metrics", "Host: other.example:7780", browser))
        .startsWith("HTTP/1.1 403 ")
        .doesNotContain("ssyncd_");
    assertThat(request("/metrics", "Host: lb1:7780", browser)).contains("ssyncd_sink_state");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/ready", "/live"})
  void healthChecksAcceptAnyHost(String path) throws IOException {
    assertThat(request(path, "Host: shop.example", "User-Agent: Mozilla/5.0"))
        .startsWith("HTTP/1.1 200 ");
    assertThat(request(path, "Accept: */*")).startsWith("HTTP/1.1 200 ");
  }
}
