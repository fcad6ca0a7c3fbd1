package io.ssyncd.daemon.page;

import com.fasterxml.jackson.databind.node.ObjectNode;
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
  /** Requests above this limit receive HTTP 503, and the browser retries. */
  public static final int MOST_AT_ONCE = 8;

  private static final Logger log = LoggerFactory.getLogger(StatusPage.class);
  private static final Duration LIVE = Duration.ofSeconds(1);
  private static final Duration HOUR_STEP = Duration.ofSeconds(20);
  private static final Duration DAY_STEP = Duration.ofMinutes(8);

  private final long begunNanos = System.nanoTime();
  private final Supplier<Map<List<String>, Long>> figures;
  private final OwnHost own;
  private final PageText page = PageText.load();
  private final History hour = new History(HOUR_STEP);
  private final History day = new History(DAY_STEP);
  private final Map<String, Shared> documents;
  private final Semaphore places = new Semaphore(MOST_AT_ONCE);
  private final ScheduledExecutorService clock =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("status-page"));

  /**
   * Creates a page whose charts stay empty until {@link #begin} is called.
   *
   * @param host the configured listen host name or address
   * @param now supplies the current cluster status
   * @param figures supplies the values to chart
   */
  public StatusPage(
      String host, Supplier<ObjectNode> now, Supplier<Map<List<String>, Long>> figures) {
    this.own = new OwnHost(host);
    this.figures = figures;
    this.documents =
        Map.of(
            "status.json", new Shared(() -> now.get().put("page", page.edition()), LIVE),
            "hour.json", new Shared(hour::json, LIVE),
            "day.json", new Shared(day::json, LIVE));
  }

  /** Starts the periodic sampling of values for the charts. */
  public void begin() {
    ScheduledFuture<?> unused =
        clock.scheduleAtFixedRate(this::look, 0, HOUR_STEP.toMillis(), TimeUnit.MILLISECONDS);
  }

  /** Records one sample for the charts. A failure is logged and leaves a gap. */
  void look() {
    try {
      Map<List<String>, Long> now = figures.get();
      long sinceMs = (System.nanoTime() - begunNanos) / 1_000_000;
      hour.add(sinceMs, Instant.now(), now);
      day.add(sinceMs, Instant.now(), now);
    } catch (RuntimeException e) {
      log.warn(
          "Could not sample the record counts. The charts on the status page will have a gap.", e);
    }
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      if (!places.tryAcquire()) {
        exchange.getResponseHeaders().set("Retry-After", "2");
        answer(
            exchange,
            HttpURLConnection.HTTP_UNAVAILABLE,
            text("The status page is handling too many requests at once"));
        return;
      }
      try {
        answer(exchange);
      } finally {
        places.release();
      }
    }
  }

  private void answer(HttpExchange exchange) throws IOException {
    String path = exchange.getRequestURI().getPath();
    Shared document = documents.get(path.substring(path.lastIndexOf('/') + 1));
    if (document == null) {
      exchange.getResponseHeaders().set("Content-Security-Policy", page.policy());
      answer(exchange, HttpURLConnection.HTTP_OK, page.body());
    } else if (own.isMeant(exchange.getRequestHeaders().getFirst("Host"))) {
      answer(exchange, HttpURLConnection.HTTP_OK, document.get());
    } else {
      InetSocketAddress here = exchange.getLocalAddress();
      answer(
          exchange,
          HttpURLConnection.HTTP_FORBIDDEN,
          text(
              "The host in the status page's URL must be an IP address, a name without a dot, or"
                  + " the host from metrics.listen. Open http://"
                  + literal(here)
                  + "/ instead"));
    }
  }

  private static void answer(HttpExchange exchange, int code, Body body) throws IOException {
    String packs = exchange.getRequestHeaders().getFirst("Accept-Encoding");
    boolean packed = packs != null && packs.contains("gzip");
    byte[] bytes = packed ? body.packed() : body.plain();
    Headers headers = exchange.getResponseHeaders();
    headers.set("Content-Type", body.type());
    if (packed) {
      headers.set("Content-Encoding", "gzip");
    }
    headers.set("Cache-Control", "no-store");
    headers.set("Cross-Origin-Resource-Policy", "same-origin");
    headers.set("Referrer-Policy", "no-referrer");
    headers.set("X-Content-Type-Options", "nosniff");
    if (exchange.getRequestMethod().equals("HEAD")) {
      headers.set("Content-Length", Integer.toString(bytes.length));
      exchange.sendResponseHeaders(code, -1);
    } else {
      exchange.sendResponseHeaders(code, bytes.length);
      exchange.getResponseBody().write(bytes);
    }
  }

  private static Body text(String text) {
    return Body.of("text/plain", text);
  }

  private static String literal(InetSocketAddress here) {
    String address = here.getAddress().getHostAddress();
    return (address.contains(":") ? "[" + address + "]" : address) + ":" + here.getPort();
  }

  @Override
  public void close() {
    clock.shutdownNow();
  }
}
