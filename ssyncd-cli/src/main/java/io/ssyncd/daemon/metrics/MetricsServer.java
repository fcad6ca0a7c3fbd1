package io.ssyncd.daemon.metrics;

import com.sun.net.httpserver.HttpHandler;
import io.prometheus.metrics.config.PrometheusProperties;
import io.prometheus.metrics.exporter.httpserver.HealthyHandler;
import io.prometheus.metrics.exporter.httpserver.HttpErrorHandlingPolicy;
import io.prometheus.metrics.exporter.httpserver.MetricsHandler;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.ssyncd.daemon.page.LiveEndpoint;
import io.ssyncd.daemon.page.ReadyEndpoint;
import io.ssyncd.daemon.page.StatusPage;
import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.node.NodeStatus;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Map;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An HTTP server that serves Prometheus metrics at {@code /metrics}, the balancer's state at {@code
 * /ready}, the daemon's own state at {@code /live}, and the status page at other paths.
 */
public final class MetricsServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(MetricsServer.class);

  private final RepeatedFailure abandonedScrapes = new RepeatedFailure();
  private final HttpListener server;
  private final StatusPage page;

  /**
   * @param listen the address to bind; port 0 selects a free port
   * @param page handles all non-Prometheus requests, and is closed with this server
   * @param balancer supplies the result of {@code /ready}
   * @param stalled supplies the stall time that decides {@code /live}
   * @param counts supplies the Raft log's event counters, by name
   * @param files supplies the Raft log's disk usage
   * @throws IOException if the port is in use, or the address is not local or cannot be resolved
   */
  public MetricsServer(
      InetSocketAddress listen,
      StatusPage page,
      ReadyEndpoint.Balancer balancer,
      Supplier<Duration> stalled,
      Supplier<NodeStatus> status,
      Supplier<Map<String, Long>> counts,
      Supplier<LogFigures> files,
      MultiCollector... extraCollectors)
      throws IOException {
    if (listen.isUnresolved()) {
      // An unresolved host has a null InetAddress, which would make the HTTP server listen on all
      // interfaces.
      throw new UnknownHostException("cannot resolve the host name " + listen.getHostString());
    }
    PrometheusRegistry registry = new PrometheusRegistry();
    registry.register(new StatusMetricsCollector(status));
    registry.register((MultiCollector) () -> DaemonMetrics.ofLogEvents(counts.get()));
    registry.register((MultiCollector) () -> DaemonMetrics.ofLogStorage(files.get()));
    for (MultiCollector each : extraCollectors) {
      registry.register(each);
    }
    HttpHandler metrics =
        page.protectMetrics(
            new MetricsHandler(
                PrometheusProperties.get(),
                registry,
                HttpErrorHandlingPolicy.builder().errorReporter(this::logFailure).build()));
    HttpHandler ready = new ReadyEndpoint(balancer, () -> status.get().quorum());
    HttpHandler live = new LiveEndpoint(stalled);
    Map<String, HttpHandler> exactPaths =
        Map.of("/ready", ready, "/ready/", ready, "/live", live, "/live/", live);
    HttpHandler otherPaths =
        exchange ->
            exactPaths.getOrDefault(exchange.getRequestURI().getPath(), page).handle(exchange);
    this.server =
        new HttpListener(
            listen,
            Map.of("/metrics", metrics, "/-/healthy", new HealthyHandler(), "/", otherPaths));
    this.page = page;
    page.startRecordingChartSamples();
  }

  private void logFailure(Exception e) {
    if (!(e instanceof IOException)) {
      log.error("The metrics could not be collected.", e);
    } else if (abandonedScrapes.toSay(System.nanoTime()) > 0) {
      log.warn(
          "The metrics could not be sent, probably because the scrape timed out: {}",
          e.getMessage());
    }
  }

  public int port() {
    return server.port();
  }

  @Override
  public void close() {
    server.close();
    page.close();
  }
}
