package io.ssyncd.daemon.metrics;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.sun.net.httpserver.HttpHandler;
import io.prometheus.metrics.config.PrometheusProperties;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.exporter.httpserver.HealthyHandler;
import io.prometheus.metrics.exporter.httpserver.HttpErrorHandlingPolicy;
import io.prometheus.metrics.exporter.httpserver.MetricsHandler;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.ssyncd.daemon.page.LiveEndpoint;
import io.ssyncd.daemon.page.StatusPage;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HttpListenerTest {
  private static final InetSocketAddress ANY_PORT =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

  @ParameterizedTest
  @ValueSource(
      strings = {
        "GET /metrics",
        "HEAD /metrics",
        "POST /metrics",
        "GET /-/healthy",
        "GET /live",
        "HEAD /live",
        "GET /status.json",
        "GET /"
      })
  void releasesTheSocketOfAnAbandonedRequest(String request) throws Exception {
    Semaphore received = new Semaphore(0);
    Semaphore abandoned = new Semaphore(0);
    PrometheusRegistry registry = new PrometheusRegistry();
    Counter.builder().name("requests").register(registry).inc();
    HttpHandler metrics =
        new MetricsHandler(
            PrometheusProperties.get(),
            registry,
            HttpErrorHandlingPolicy.builder()
                .errorReporter(e -> assertThat(e).isInstanceOf(IOException.class))
                .build());
    try (StatusPage page =
        new StatusPage("localhost", JsonNodeFactory.instance::objectNode, Map::of)) {
      HttpHandler handler =
          request.endsWith("/metrics")
              ? metrics
              : request.endsWith("/healthy")
                  ? new HealthyHandler()
                  : request.endsWith("/live") ? new LiveEndpoint(() -> Duration.ZERO) : page;
      HttpHandler late =
          exchange -> {
            received.release();
            abandoned.acquireUninterruptibly();
            handler.handle(exchange);
          };
      try (HttpListener listener = new HttpListener(ANY_PORT, Map.of("/", late))) {
        for (String encoding : new String[] {"identity", "gzip"}) {
          for (boolean reset : new boolean[] {true, false}) {
            Path served;
            try (Socket client = new Socket(ANY_PORT.getAddress(), listener.port())) {
              String headers = " HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: " + encoding;
              client.getOutputStream().write((request + headers + "\r\n\r\n").getBytes(US_ASCII));
              assertThat(received.tryAcquire(30, TimeUnit.SECONDS)).isTrue();
              served = serverSideOf(client);
              assertThat(openSockets()).contains(served);
              client.setSoLinger(reset, 0);
            }
            abandoned.release();
            // The limit is below the listener's timeouts, which would hide a leak.
            Awaitility.await()
                .pollInterval(Duration.ofMillis(5))
                .atMost(Duration.ofSeconds(20))
                .untilAsserted(() -> assertThat(openSockets()).doesNotContain(served));
          }
        }
      }
    }
  }

  @Test
  @Tag("commands")
  void disconnectsAClientThatNeverFinishesItsRequest() throws IOException {
    try (HttpListener listener = new HttpListener(ANY_PORT, Map.of("/", new HealthyHandler()));
        Socket client = new Socket(ANY_PORT.getAddress(), listener.port())) {
      client.setSoTimeout(40_000);
      client.getOutputStream().write("GET / HTTP/1.1\r\n".getBytes(US_ASCII));
      assertThat(client.getInputStream().read()).isEqualTo(-1);
    }
  }

  @Test
  void respondsWhileOtherClientsStall() throws IOException {
    List<Socket> clients = new ArrayList<>();
    try (HttpListener listener = new HttpListener(ANY_PORT, Map.of("/", new HealthyHandler()))) {
      for (int i = 0; i < 50; i++) {
        clients.add(new Socket(ANY_PORT.getAddress(), listener.port()));
        clients.get(i).getOutputStream().write("GET / HTTP/1.1\r\n".getBytes(US_ASCII));
      }
      // Each client is served while all earlier ones are still connected and stalled.
      for (int i = clients.size() - 1; i >= 0; i--) {
        clients.get(i).getOutputStream().write("\r\n".getBytes(US_ASCII));
        assertThat(clients.get(i).getInputStream().readNBytes(12))
            .asString(US_ASCII)
            .isEqualTo("HTTP/1.1 200");
      }
    } finally {
      for (Socket client : clients) {
        client.close();
      }
    }
  }

  private static Path serverSideOf(Socket client) throws IOException {
    Pattern row =
        Pattern.compile(
            ":%04X \\w+:%04X(?: +\\S+){6} +(\\d+)"
                .formatted(client.getPort(), client.getLocalPort()));
    for (String table : List.of("/proc/self/net/tcp", "/proc/self/net/tcp6")) {
      Matcher found = row.matcher(Files.readString(Path.of(table)));
      if (found.find()) {
        return Path.of("socket:[" + found.group(1) + "]");
      }
    }
    throw new AssertionError("The server has no socket for " + client);
  }

  /** Returns names such as {@code socket:[1234]}, which the kernel does not reuse soon. */
  private static Set<Path> openSockets() throws IOException {
    Set<Path> sockets = new HashSet<>();
    try (Stream<Path> descriptors = Files.list(Path.of("/proc/self/fd"))) {
      for (Path descriptor : descriptors.toList()) {
        try {
          sockets.add(Files.readSymbolicLink(descriptor));
        } catch (NoSuchFileException closedMeanwhile) {
          continue;
        }
      }
    }
    sockets.removeIf(target -> !target.toString().startsWith("socket:"));
    return sockets;
  }
}
