package io.ssyncd.node.probe;

import static io.ssyncd.node.probe.ScriptedServer.status;
import static io.ssyncd.node.probe.ScriptedServer.text;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.probe.ProbeRound.Listener;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProbeClientTest {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final NodeLoop timers = MemberRuntime.system().newLoop("probe-timers");
  private final ProbeClient client = new ProbeClient(MemberRuntime.system(), timers);
  private ScriptedServer server;
  private Duration timeout = Duration.ofSeconds(30);

  @BeforeEach
  void start() throws IOException {
    server = new ScriptedServer(LOOPBACK.getHostAddress(), 0);
  }

  @AfterEach
  void close() throws IOException {
    server.close();
    timers.close();
  }

  private ProbeResult run(Probe.Type type, InetAddress address, int port, Integer... statuses)
      throws IOException {
    var probe =
        new Probe(
            "shop",
            type,
            Optional.empty(),
            port,
            "shop.example",
            "/a?b=c",
            List.of(statuses),
            Probe.TIMEOUT,
            /* standbys= */ true,
            Probe.ProxyProtocol.NONE);
    List<ProbeResult> results = new ArrayList<>();
    client.run(probe, address, timeout, results::add);
    assertThat(results).hasSize(1);
    return results.get(0);
  }

  private ProbeResult get(Integer... statuses) throws IOException {
    return run(Probe.Type.HTTP, LOOPBACK, server.port(), statuses);
  }

  @Test
  void sendsTheConfiguredRequestAndChecksTheStatus() throws IOException {
    assertThat(get().passed()).isTrue();
    assertThat(server.requests.peek())
        .startsWith(
            "GET /a?b=c HTTP/1.1\nHost: shop.example:"
                + server.port()
                + "\nUser-Agent: ssyncd-probe\n");
    assertThat(get(204).cause())
        .isEqualTo("127.0.0.1:" + server.port() + " responded with status 200");
    server.response = status(401);
    assertThat(get().failed()).isTrue();
    assertThat(get(200, 401).passed()).isTrue();
    server.response = text("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.0 200\n\n");
    assertThat(get(200).passed()).isTrue();
  }

  @Test
  void followsNoRedirect() throws IOException {
    server.response = text("HTTP/1.1 302 Found\r\nLocation: /elsewhere\r\n\r\n");
    assertThat(get().passed()).isTrue();
    assertThat(get(200).cause()).endsWith("status 302");
    assertThat(server.requests).hasSize(2).noneMatch(request -> request.contains("elsewhere"));
  }

  @ParameterizedTest
  @CsvSource({
    "https://shop.example/a:1, 443",
    "HTTP://[::1]/, 80",
    "https://[::1]:8443, 8443",
    "/login,"
  })
  void takesOnlyAnUndatedRedirectForTheProxysOwn(String location, Integer port) throws IOException {
    String head = "HTTP/1.1 302 Found\r\nLocation: " + location + "\r\n";
    server.response = text(head + "\r\n");
    assertThat(ProbeCodec.decodeResult("shop", ProbeCodec.encode(get())).ownRedirectPort())
        .isEqualTo(port == null ? server.port() : port);
    server.response = text(head + "date: Thu, 01 Jan 2026 00:00:00 GMT\r\n\r\n");
    assertThat(get().ownRedirectPort()).isZero();
  }

  @Test
  void proxyHeaderStatesIpv6AddressesWithoutTheirZone() {
    var from = new InetSocketAddress("fe80::1%1", 65535);
    var to = new InetSocketAddress("fe80::2%1", 443);
    assertThat(ProxyHeader.encode(Probe.ProxyProtocol.V1, from, to))
        .asString(StandardCharsets.US_ASCII)
        .isEqualTo("PROXY TCP6 fe80:0:0:0:0:0:0:1 fe80:0:0:0:0:0:0:2 65535 443\r\n");
    assertThat(HexFormat.of().formatHex(ProxyHeader.encode(Probe.ProxyProtocol.V2, from, to)))
        .matches("0d0a0d0a000d0a515549540a21210024fe80{28}1fe80{28}2ffff01bb");
  }

  @Test
  void reusesItsSessionUntilTheBackendFails() throws IOException {
    AtomicInteger sessions = new AtomicInteger();
    ScriptedServer.Response application =
        (request, to) -> {
          String cookie =
              request.contains("Cookie: SID=")
                  ? ""
                  : "Set-Cookie: SID=" + sessions.incrementAndGet() + "; Path=/\r\n";
          text("HTTP/1.1 200 OK\r\n" + cookie + "\r\n").send(request, to);
        };
    server.response = application;
    for (int i = 0; i < 20; i++) {
      assertThat(get().passed()).isTrue();
    }
    assertThat(sessions).hasValue(1);
    server.response = status(404);
    assertThat(get().failed()).isTrue();
    server.response = application;
    assertThat(get().passed()).isTrue();
    assertThat(sessions).hasValue(2);
  }

  @Test
  void limitsEndlessResponses() throws IOException {
    for (String start : List.of("", "HTTP/1.1 200 OK\r\n")) {
      server.response = endless(start, "x");
      assertThat(get().cause()).endsWith("the header exceeds 65536 bytes");
    }
    server.response = endless("", "HTTP/1.1 100 Continue\r\n\r\n");
    assertThat(get().cause()).endsWith("the header exceeds 65536 bytes");
    server.response = endless("HTTP/1.1 200 OK\r\n\r\n", "x");
    assertThat(get().passed()).isTrue();
  }

  private static ScriptedServer.Response endless(String start, String repeated) {
    return (request, to) -> {
      to.write(start.getBytes(ISO_8859_1));
      while (true) {
        to.write(repeated.repeat(1000).getBytes(ISO_8859_1));
      }
    };
  }

  @Test
  void explainsFailuresWithoutQuotingTheServer() throws IOException {
    server.response = text("\033[2J220 mail ready\r\n");
    assertThat(get().cause()).endsWith(" sent no valid response: the protocol is not HTTP/1");
    server.response = text("");
    assertThat(get().cause()).endsWith("the connection was closed");
    timeout = Duration.ofMillis(200);
    try (ServerSocket silent = new ServerSocket(0, 5, LOOPBACK)) {
      assertThat(run(Probe.Type.HTTP, LOOPBACK, silent.getLocalPort()).cause())
          .endsWith("within 200 ms");
      assertThat(run(Probe.Type.HTTPS, LOOPBACK, silent.getLocalPort()).cause())
          .endsWith("within 200 ms");
    }
  }

  @Test
  void tcpProbeOnlyConnects() throws IOException {
    int port;
    try (ServerSocket silent = new ServerSocket(0, 5, LOOPBACK)) {
      port = silent.getLocalPort();
      assertThat(run(Probe.Type.TCP, LOOPBACK, port).passed()).isTrue();
    }
    assertThat(run(Probe.Type.TCP, LOOPBACK, port).cause())
        .contains("did not accept the connection");
  }

  @Test
  void probesAndFindsListenersOverIpv6() throws IOException {
    InetAddress loopback = InetAddress.getByName("::1");
    assumeTrue(NetworkInterface.getByInetAddress(loopback) != null, "this host has no IPv6");
    try (ScriptedServer ipv6 = new ScriptedServer("::1", 0)) {
      assertThat(run(Probe.Type.HTTP, loopback, ipv6.port(), 204).cause())
          .isEqualTo("[::1]:" + ipv6.port() + " responded with status 200");
      assertThat(LocalSockets.findListener(loopback, null, ipv6.port()))
          .isEqualTo(Listener.VIP_AND_OWN_ADDRESS);
    }
  }

  @Test
  void findsWhetherAListenerCoversTheVip() throws IOException {
    InetAddress other = InetAddress.getByName("127.0.9.100");
    assertThat(LocalSockets.findListener(other, LOOPBACK, server.port()))
        .isEqualTo(Listener.NOT_ON_VIP);
    assertThat(LocalSockets.findListener(LOOPBACK, other, server.port()))
        .isEqualTo(Listener.VIP_ONLY);
    int port;
    try (ServerSocket wildcard = new ServerSocket(0)) {
      port = wildcard.getLocalPort();
      assertThat(LocalSockets.findListener(other, LOOPBACK, port))
          .isEqualTo(Listener.VIP_AND_OWN_ADDRESS);
    }
    assertThat(LocalSockets.findListener(other, LOOPBACK, port)).isEqualTo(Listener.NONE);
  }

  @Test
  void noticesAnAddressThatIsNotOnTheVipsNetwork() throws IOException {
    InetAddress vip = InetAddress.getByName("127.0.9.100");
    assertThat(LocalSockets.isOffVipNetwork(LOOPBACK, vip)).isFalse();
    assertThat(LocalSockets.isOffVipNetwork(InetAddress.getByName("192.0.2.1"), vip)).isTrue();
  }
}
