package io.ssyncd.daemon.page;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.ssyncd.daemon.metrics.MetricsServer;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.node.peer.ServingRank;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the HTTP responses of the status page over a raw socket, so that the tests can send
 * arbitrary headers.
 */
class StatusPageTest {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private StatusPage page;
  private MetricsServer server;
  private volatile Duration stalled = Duration.ZERO;

  @BeforeEach
  void start() throws IOException {
    page =
        new StatusPage(
            "localhost",
            () -> JsonNodeFactory.instance.objectNode().put("node", "<b>"),
            () -> Map.of(List.of("http", "shop"), 7L));
    server =
        new MetricsServer(
            new InetSocketAddress(LOOPBACK, 0),
            page,
            new ReadyEndpoint.Balancer(
                Optional::empty, () -> ServingRank.CURRENT, new UpstreamDrain()),
            () -> stalled,
            () -> {
              throw new IllegalStateException("no status in this test");
            },
            Map::of,
            () -> LogFigures.NONE);
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private String sendRequest(String request, String... headers) throws IOException {
    try (Socket socket = new Socket(LOOPBACK, server.port())) {
      String text =
          request
              + " HTTP/1.1\r\nConnection: close\r\n"
              + String.join("\r\n", headers)
              + "\r\n\r\n";
      socket.getOutputStream().write(text.getBytes(StandardCharsets.ISO_8859_1));
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** This server has no status, so the result cannot depend on the quorum or the proxy. */
  @Test
  void liveFailsOnlyWhileTheDaemonHasBeenStuckForLong() throws IOException {
    stalled = Duration.ofSeconds(20);
    assertThat(sendRequest("GET /live", "Host: lb1.example.com"))
        .startsWith("HTTP/1.1 200 ")
        .endsWith("\r\nlive\n");

    stalled = Duration.ofSeconds(21);
    assertThat(sendRequest("GET /live", "Host: lb1.example.com"))
        .startsWith("HTTP/1.1 503 ")
        .contains("stuck for 21 s");

    stalled = Duration.ZERO;
    assertThat(sendRequest("GET /live/", "Host: lb1.example.com")).startsWith("HTTP/1.1 200 ");
  }

  @Test
  void pageIsSelfContainedWithStrictContentSecurityPolicy() throws IOException {
    String response = sendRequest("GET /", "Host: lb1:7780");

    assertThat(response)
        .startsWith("HTTP/1.1 200 ")
        .containsIgnoringCase("Content-Type: text/html; charset=utf-8")
        .contains("default-src 'none'", "frame-ancestors 'none'", "require-trusted-types-for")
        .containsPattern("script-src 'sha256-[^ ]+'\r\n")
        .doesNotContain("unsafe-inline", "innerHTML", "<script></script>", "<style></style>")
        .doesNotContainIgnoringCase("Access-Control-")
        .doesNotContainPattern("(src|href)=\"(https?:)?//");
  }

  /**
   * The health checks of some load balancers request arbitrary paths, which returned 200 before the
   * status page was added.
   */
  @Test
  void respondsWith200ToUnknownPaths() throws IOException {
    assertThat(sendRequest("GET /is/it/up", "Host: lb1")).startsWith("HTTP/1.1 200 ");
    assertThat(sendRequest("GET /-/healthy", "Host: lb1")).contains("Exporter is healthy.");
  }

  @Test
  void servesStatusJsonIfHostHeaderIsIpAddressOrShortName() throws IOException {
    assertThat(sendRequest("GET /status.json", "Host: 127.0.0.1:7780"))
        .startsWith("HTTP/1.1 200 ")
        .contains("\r\n\r\n{\"node\":\"<b>\"")
        .containsIgnoringCase("Content-Type: application/json")
        .containsIgnoringCase("X-Content-Type-Options: nosniff")
        .containsIgnoringCase("Cross-Origin-Resource-Policy: same-origin")
        .doesNotContainIgnoringCase("Access-Control-");
    assertThat(sendRequest("GET /behind/a/proxy/status.json", "Host: lb1"))
        .contains("\r\n\r\n{\"node\":\"<b>\"");
  }

  /**
   * A page that is open in a browser uses this version to detect that the daemon now serves a
   * different page.
   */
  @Test
  void statusJsonContainsHtmlPageVersion() throws IOException {
    Matcher edition =
        Pattern.compile("data-page=\"([^\"]+)\"").matcher(sendRequest("GET /", "Host: lb1"));

    assertThat(edition.find()).isTrue();
    assertThat(sendRequest("GET /status.json", "Host: lb1"))
        .contains("\"page\":\"" + edition.group(1) + "\"");
  }

  @Test
  void rejectsJsonRequestsWithForeignHostHeader() throws IOException {
    for (String document : new String[] {"status.json", "hour.json", "day.json"}) {
      assertThat(sendRequest("GET /" + document, "Host: evil.example:7780"))
          .startsWith("HTTP/1.1 403 ")
          .contains("http://" + LOOPBACK.getHostAddress() + ":" + server.port() + "/")
          .doesNotContain("{");
    }
  }

  @Test
  void hourlyHistoryIsServedAsSoonAsOneSampleExists() throws IOException {
    page.recordChartSample();

    assertThat(sendRequest("GET /hour.json", "Host: lb1"))
        .contains("\"stepMs\":20000", "{\"path\":[\"http\",\"shop\"],\"values\":[7]}");
    assertThat(sendRequest("GET /day.json", "Host: lb1")).contains("\"stepMs\":480000");
  }

  @Test
  void headRequestReturnsOnlyHeadersOfPlainOrGzippedPage() throws IOException {
    String plain = sendRequest("HEAD /", "Host: lb1");
    String packed = sendRequest("HEAD /", "Host: lb1", "Accept-Encoding: gzip, br");

    assertThat(plain).startsWith("HTTP/1.1 200 ").endsWith("\r\n\r\n").doesNotContain("<html");
    assertThat(packed).containsIgnoringCase("Content-Encoding: gzip");
    assertThat(length(packed)).isLessThan(length(plain) / 2);
  }

  private static int length(String response) {
    return response
        .lines()
        .filter(line -> line.toLowerCase(java.util.Locale.ROOT).startsWith("content-length: "))
        .mapToInt(line -> Integer.parseInt(line.substring("content-length: ".length())))
        .findFirst()
        .orElseThrow();
  }
}
