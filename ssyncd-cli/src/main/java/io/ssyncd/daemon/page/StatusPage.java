package io.ssyncd.daemon.page;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.common.net.InetAddresses;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the status page. Paths that end in {@code status.json}, {@code hour.json} or {@code
 * day.json} return cached JSON, so the cost does not grow with the number of viewers. Every other
 * path returns the HTML page.
 */
public final class StatusPage implements HttpHandler, AutoCloseable {
  /**
   * The number of HTTP requests that are handled at once. Further requests receive HTTP 503, and
   * the browser retries.
   */
  private static final int MAX_CONCURRENT_REQUESTS = 8;

  private static final Logger log = LoggerFactory.getLogger(StatusPage.class);
  private static final Duration CACHE_TTL = Duration.ofSeconds(1);
  private static final Duration HOUR_STEP = Duration.ofSeconds(20);
  private static final Duration DAY_STEP = Duration.ofMinutes(8);

  private final long startNanos = System.nanoTime();
  private final Supplier<Map<List<String>, Long>> sampleSource;
  private final HostHeaderCheck hostCheck;
  private final StatusPageHtml page = StatusPageHtml.load();
  private final TimeSeriesHistory hour = new TimeSeriesHistory(HOUR_STEP);
  private final TimeSeriesHistory day = new TimeSeriesHistory(DAY_STEP);
  private final Map<String, CachedJsonDocument> documents;
  private final Semaphore requestPermits = new Semaphore(MAX_CONCURRENT_REQUESTS);
  private final ScheduledExecutorService sampler =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("status-page"));

  /**
   * Creates a page whose charts stay empty until {@link #startRecordingChartSamples} is called.
   *
   * @param host the host part of the setting {@code metrics.listen}, which is accepted in the HTTP
   *     {@code Host} header
   * @param now supplies the current cluster status as JSON
   * @param sampleSource supplies the current value of each chart series
   */
  public StatusPage(
      String host, Supplier<ObjectNode> now, Supplier<Map<List<String>, Long>> sampleSource) {
    this.hostCheck = new HostHeaderCheck(host);
    this.sampleSource = sampleSource;
    this.documents =
        Map.of(
            "status.json",
                new CachedJsonDocument(() -> now.get().put("page", page.contentHash()), CACHE_TTL),
            "hour.json", new CachedJsonDocument(hour::toJson, CACHE_TTL),
            "day.json", new CachedJsonDocument(day::toJson, CACHE_TTL));
  }

  public void startRecordingChartSamples() {
    ScheduledFuture<?> unused =
        sampler.scheduleAtFixedRate(
            this::recordChartSample, 0, HOUR_STEP.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** A failure is logged and leaves a gap. */
  void recordChartSample() {
    try {
      Map<List<String>, Long> now = sampleSource.get();
      long sinceMs = (System.nanoTime() - startNanos) / 1_000_000;
      hour.recordSamples(sinceMs, Instant.now(), now);
      day.recordSamples(sinceMs, Instant.now(), now);
    } catch (RuntimeException e) {
      log.warn(
          "Could not sample the record counts. The charts on the status page will have a gap.", e);
    }
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      if (!requestPermits.tryAcquire()) {
        exchange.getResponseHeaders().set("Retry-After", "2");
        respond(
            exchange,
            HttpURLConnection.HTTP_UNAVAILABLE,
            plainTextBody("The status page is handling too many requests at once"));
        return;
      }
      try {
        respond(exchange);
      } finally {
        requestPermits.release();
      }
    }
  }

  private void respond(HttpExchange exchange) throws IOException {
    String path = exchange.getRequestURI().getPath();
    CachedJsonDocument document = documents.get(path.substring(path.lastIndexOf('/') + 1));
    if (document == null) {
      exchange.getResponseHeaders().set("Content-Security-Policy", page.contentSecurityPolicy());
      respond(exchange, HttpURLConnection.HTTP_OK, page.body());
    } else if (hostCheck.isHostHeaderAllowed(exchange.getRequestHeaders().getFirst("Host"))) {
      respond(exchange, HttpURLConnection.HTTP_OK, document.get());
    } else {
      rejectHost(exchange, "/");
    }
  }

  /** Returns a handler that keeps web pages of other origins from reading the metrics. */
  public HttpHandler protectMetrics(HttpHandler metrics) {
    return exchange -> {
      if (hostCheck.isScrapeAllowed(exchange.getRequestHeaders())) {
        forbidEmbedding(exchange.getResponseHeaders());
        metrics.handle(exchange);
      } else {
        rejectHost(exchange, "/metrics");
      }
    };
  }

  private static void rejectHost(HttpExchange exchange, String suggestedPath) throws IOException {
    respond(
        exchange,
        HttpURLConnection.HTTP_FORBIDDEN,
        plainTextBody(
            "The host in the URL must be an IP address, a name without a dot, or the host from"
                + " metrics.listen. Open http://"
                + formatAddress(exchange.getLocalAddress())
                + suggestedPath
                + " instead"));
  }

  /** A page of another origin could otherwise load the response as a script or a style sheet. */
  private static void forbidEmbedding(Headers response) {
    response.set("Cross-Origin-Resource-Policy", "same-origin");
    response.set("X-Content-Type-Options", "nosniff");
  }

  static void respond(HttpExchange exchange, int code, HttpResponseBody body) throws IOException {
    String acceptEncoding = exchange.getRequestHeaders().getFirst("Accept-Encoding");
    boolean useGzip = acceptEncoding != null && acceptEncoding.contains("gzip");
    byte[] bytes = useGzip ? body.gzipped() : body.plain();
    Headers headers = exchange.getResponseHeaders();
    headers.set("Content-Type", body.contentType());
    if (useGzip) {
      headers.set("Content-Encoding", "gzip");
    }
    headers.set("Cache-Control", "no-store");
    headers.set("Referrer-Policy", "no-referrer");
    forbidEmbedding(headers);
    if (exchange.getRequestMethod().equals("HEAD")) {
      headers.set("Content-Length", Integer.toString(bytes.length));
      exchange.sendResponseHeaders(code, -1);
    } else {
      exchange.sendResponseHeaders(code, bytes.length);
      exchange.getResponseBody().write(bytes);
    }
  }

  private static HttpResponseBody plainTextBody(String text) {
    return HttpResponseBody.of("text/plain", text);
  }

  private static String formatAddress(InetSocketAddress socketAddress) {
    return InetAddresses.toUriString(socketAddress.getAddress()) + ":" + socketAddress.getPort();
  }

  @Override
  public void close() {
    sampler.shutdownNow();
  }
}
