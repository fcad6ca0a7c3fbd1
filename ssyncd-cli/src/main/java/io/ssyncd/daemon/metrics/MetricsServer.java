package io.ssyncd.daemon.metrics;

import io.prometheus.metrics.exporter.httpserver.HTTPServer;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.ssyncd.daemon.page.StatusPage;
import io.ssyncd.log.LogFigures;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.NodeStatus;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Answers Prometheus at {@code /metrics} from the node's status at that moment, and browsers with
 * the status page.
 */
public final class MetricsServer implements AutoCloseable {
  /** Scrapes have threads left when browsers that do not read hold all places of the page. */
  private static final int THREADS = StatusPage.MOST_AT_ONCE + 2;

  private static final int MOST_WAITING = 100;

  private final HTTPServer server;
  private final StatusPage page;

  /**
   * Begins to listen.
   *
   * @param listen where; port 0 takes a free one
   * @param page answers all that is not Prometheus; closed with this
   * @param status the node's
   * @param counts the log's, by name
   * @param files the log's on the disk
   * @param more what else there is to collect
   * @throws IOException if the port is taken, or the address is not this host's, or nobody's
   */
  public MetricsServer(
      InetSocketAddress listen,
      StatusPage page,
      Supplier<NodeStatus> status,
      Supplier<Map<String, Long>> counts,
      Supplier<LogFigures> files,
      MultiCollector... more)
      throws IOException {
    if (listen.isUnresolved()) {
      // To the server no address means all of them.
      throw new UnknownHostException("cannot resolve the host name " + listen.getHostString());
    }
    PrometheusRegistry registry = new PrometheusRegistry();
    registry.register(new StatusCollector(status));
    registry.register(new LogCollector(counts));
    registry.register(new FilesCollector(files));
    for (MultiCollector each : more) {
      registry.register(each);
    }
    this.server =
        HTTPServer.builder()
            .inetAddress(listen.getAddress())
            .port(listen.getPort())
            .registry(registry)
            .defaultHandler(page)
            .executorService(threads())
            .buildAndStart();
    this.page = page;
    page.begin();
  }

  private static ExecutorService threads() {
    ThreadPoolExecutor threads =
        new ThreadPoolExecutor(
            THREADS,
            THREADS,
            1,
            TimeUnit.MINUTES,
            new ArrayBlockingQueue<>(MOST_WAITING),
            Threads.daemonFactory("metrics"));
    threads.allowCoreThreadTimeOut(true);
    return threads;
  }

  /** The port that it listens at. */
  public int port() {
    return server.getPort();
  }

  @Override
  public void close() {
    server.stop();
    page.close();
  }
}
