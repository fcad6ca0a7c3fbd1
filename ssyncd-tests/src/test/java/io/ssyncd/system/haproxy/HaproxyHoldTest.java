package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.HaproxyExample.replace;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the example haproxy.cfg and the guide's forms of the hold. The test plays the daemon: it
 * adds a client's entry only after the client has arrived, so only a held client finds it. The
 * hold's time limit exceeds the test's timeout, so a hold that fails to end fails the test.
 */
@Tag("haproxy")
@Timeout(120)
class HaproxyHoldTest {
  private static final Path EXAMPLES = Path.of("..", "deploy", "examples");
  private static final Path GUIDE = Path.of("..", "docs", "guides", "haproxy.md");
  private static final String REQUEST = "GET / HTTP/1.0\r\nCookie: SID=client\r\n\r\n";
  private static final String HOLD_START = "proc.ssyncd_hold_start";
  private static final String FILLED = "proc.ssyncd_filled";

  @TempDir Path dir;
  private HaproxyExample example;
  private HaproxyProcess haproxy;

  @BeforeEach
  void installExample() throws IOException {
    haproxy = new HaproxyProcess(dir);
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "chroot needs root");
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    example = HaproxyExample.install(EXAMPLES, dir);
    setLimit(Duration.ofHours(1));
  }

  @AfterEach
  void stopHaproxy() {
    haproxy.close();
  }

  @Test
  void guidesStepsLeadToTheExample() throws IOException {
    assertThat(Files.readString(EXAMPLES.resolve("haproxy.cfg")))
        .containsSubsequence(guideBlock("global").lines().map(line -> line + "\n").toList())
        .contains(guideBlock("lua-load"), httpRule());
  }

  @Test
  void holdsClientsUntilTheTablesAreFilled() throws IOException {
    start(example.configWithoutNetwork());
    assertThat(variable(HOLD_START)).as("the time limit before the first client").isEmpty();
    try (SocketChannel client = send(REQUEST)) {
      fillAfterArrival(HOLD_START, "shop", 3);
      assertThat(readAll(client)).contains("backend: web3");
    }
  }

  @Test
  void routesLateRequestByHostAndAddsForwardedFor() throws IOException {
    String frontend =
        """
        /clients.sock accept-proxy
            option forwardfor
            use_backend api if { hdr(host) -i api.example }
        """;
    start(
        replace(example.configWithoutNetwork(), "/clients.sock\n", frontend)
            + "backend api\n    server api1 /web2.sock\n");
    for (String phase : List.of("during the hold", "after the hold")) {
      awaitResponse("show stat", "\nwww,FRONTEND,,,0,");
      try (SocketChannel client = send("PROXY TCP4 192.0.2.1 192.0.2.2 40000 80\r\n")) {
        awaitResponse("show stat", "\nwww,FRONTEND,,,1,");
        client.write(
            StandardCharsets.US_ASCII.encode("GET / HTTP/1.0\r\nHost: api.example\r\n\r\n"));
        fillAfterArrival(HOLD_START, "shop", 3);
        assertThat(readAll(client)).as(phase).contains("backend: web2", "client: 192.0.2.1");
      }
    }
  }

  @Test
  void timeLimitEndsTheHoldForAllLaterClients() throws IOException {
    setLimit(Duration.ofMillis(100));
    start(example.configWithoutNetwork());
    assertThat(haproxy.visit(List.of("first", "second"))).containsExactly("web1", "web2");
    assertThat(variable(FILLED)).isEqualTo("0");
    assertThat(Files.readString(dir.resolve("haproxy.log")))
        .contains("ssyncd has not filled the stick tables after 100 ms.");
  }

  @Test
  void replacedProcessReleasesItsClients() throws IOException {
    start(example.configWithoutNetwork());
    try (SocketChannel client = send(REQUEST)) {
      awaitVariable(HOLD_START);
      haproxy.reload();
      assertThat(readAll(client)).contains("backend: web");
    }
  }

  @Test
  void reloadWithoutADaemonHoldsClientsOnlyForTheTransfer() throws IOException {
    start(example.configWithoutNetwork());
    run("set table shop key client data.server_id 3");
    // HAProxy transfers its entries only after its own resync has ended.
    awaitResponse("show peers", "resync_timeout=<PAST>");
    haproxy.reload();

    assertThat(haproxy.visit(List.of("client"))).containsExactly("web3");
    assertThat(Files.readString(dir.resolve("haproxy.log")))
        .contains("ssyncd has not connected since the reload.");
  }

  @Test
  void reloadWithADaemonHoldsClientsBeyondTheTransfer() throws IOException {
    // The added lines stand for a daemon that connects at once, and show the transfer's end.
    Files.writeString(
        example.luaFile(),
        replace(
            Files.readString(example.luaFile()),
            "  if transfer_ended and",
            """
              txn:set_var("proc.ssyncd_connected", 1)
              if transfer_ended then txn:set_var("proc.transfer_ended", 1) end
              if transfer_ended and\
            """));
    start(example.configWithoutNetwork());
    haproxy.reload();
    try (SocketChannel client = send(REQUEST)) {
      fillAfterArrival("proc.transfer_ended", "shop", 3);
      assertThat(readAll(client)).contains("backend: web3");
    }
  }

  @Test
  void tcpFormHoldsClientsWhoseServerSpeaksFirst() throws IOException {
    try (ServerSocket server = listen()) {
      startTcpFrontend("    default_backend raw\n", server);
      try (SocketChannel client = send("")) {
        fillAfterArrival(HOLD_START, "raw", 2);
        assertConnected(client, server);
      }
      try (SocketChannel later = send("")) {
        assertConnected(later, server);
      }
    }
  }

  @Test
  void tcpFormKeepsRoutingBySni() throws Exception {
    try (ServerSocket server = listen()) {
      startTcpFrontend(
          """
              tcp-request content accept if { req.ssl_hello_type 1 }
              use_backend raw if { req.ssl_sni -i api.example }
          """,
          server);
      try (SocketChannel client = send("")) {
        ByteBuffer hello = clientHello("api.example");
        int length = hello.remaining();
        client.write(hello);
        fillAfterArrival(HOLD_START, "raw", 2);
        try (Socket accepted = server.accept()) {
          assertThat(accepted.getInputStream().readNBytes(length))
              .asString()
              .contains("api.example");
        }
      }
    }
  }

  @Test
  void tcpFormAppliesBansInAnHttpFrontend() throws IOException {
    String ban =
        """
            tcp-request content track-sc0 str(client) table bans
            http-request deny if { sc0_get_gpc0 gt 0 }
        """;
    start(
        replace(example.configWithoutNetwork(), httpRule(), tcpRules() + ban)
            + "backend bans\n    stick-table type string size 10 store gpc0 peers ssyncd\n");
    try (SocketChannel client = send(REQUEST)) {
      awaitVariable(HOLD_START);
      assertThat(haproxy.entryCount("bans")).isZero();
      run("set table bans key client data.gpc0 1");
      endHold();
      assertThat(readAll(client)).contains(" 403 ");
    }
  }

  @Test
  void formWithoutLuaHoldsClientsUntilTheTablesAreFilled() throws IOException {
    start(configWithoutLua());
    try (SocketChannel client = send(REQUEST)) {
      fillAfterArrival("proc.ssyncd_since", "shop", 3);
      assertThat(readAll(client)).contains("backend: web3");
    }
  }

  @Test
  void formWithoutLuaEndsTheHoldAtItsTimeLimit() throws IOException {
    start(configWithoutLua());
    assertThat(haproxy.visit(List.of("first"))).containsExactly("web1");
    assertThat(variable(FILLED)).isEqualTo("0");
  }

  @Test
  void prefixAtTheEndOfTheFileMovesOnlyThePeerSocket() throws IOException {
    String prefix = "    unix-bind prefix " + dir + "\n";
    String config = replace(example.configWithoutNetwork(), prefix, "");
    String peers =
        config.substring(config.indexOf("peers ssyncd\n"), config.indexOf("frontend www"));
    config = replace(replace(config, peers, ""), "bind /", "bind " + dir + "/");
    start(config + "global\n" + prefix + peers);
    endHold();
    assertThat(haproxy.visit(List.of("first"))).containsExactly("web1");
    assertThat(haproxy.peerSocket()).exists();
  }

  /** Returns the guide's code block that starts with the given words. */
  private static String guideBlock(String start) throws IOException {
    return Pattern.compile("(?s)```\n(.*?)```\n")
        .matcher(Files.readString(GUIDE))
        .results()
        .map(block -> block.group(1))
        .filter(block -> block.strip().startsWith(start))
        .findFirst()
        .orElseThrow();
  }

  private static String httpRule() throws IOException {
    return guideBlock("http-request lua.");
  }

  private static String tcpRules() throws IOException {
    return replace(guideBlock("tcp-request inspect-delay"), "delay 6s", "delay 1h");
  }

  private String configWithoutLua() throws IOException {
    List<String> check = List.of(HaproxyProcess.PROGRAM, "-cc", "version_atleast(3.2)");
    assumeTrue(ExternalCommand.run(check).exitCode() == 0, "The action pause needs HAProxy 3.2");
    String config = replace(example.configWithoutNetwork(), httpRule(), guideBlock("acl "));
    return replace(config, "lua-load-per-thread " + example.luaFile(), "");
  }

  private void setLimit(Duration limit) throws IOException {
    String lua = Files.readString(EXAMPLES.resolve(example.luaFile().getFileName()));
    Files.writeString(
        example.luaFile(), replace(lua, "LIMIT_MS = 5000", "LIMIT_MS = " + limit.toMillis()));
  }

  private void start(String config) throws IOException {
    Files.writeString(
        haproxy.configFile(), replace(config, "    localpeer", "    nbthread 4\n    localpeer"));
    haproxy.start();
  }

  /** Without an entry, the backend {@code raw} chooses web1 instead of the given server. */
  private void startTcpFrontend(String routing, ServerSocket server) throws IOException {
    String frontend = httpRule() + "    default_backend shop\n";
    start(
        replace(example.configWithoutNetwork(), frontend, "    mode tcp\n" + tcpRules() + routing)
            + """
            backend raw
                mode tcp
                balance first
                stick-table type string size 10 peers ssyncd
                stick on str(client)
                server web1 /web1.sock
                server wanted 127.0.0.1:%d
            """
                .formatted(server.getLocalPort()));
  }

  private static ServerSocket listen() throws IOException {
    ServerSocket server = new ServerSocket(0, 5, InetAddress.getLoopbackAddress());
    server.setSoTimeout((int) DaemonCluster.TIMEOUT.toMillis());
    return server;
  }

  private static void assertConnected(SocketChannel client, ServerSocket server)
      throws IOException {
    try (Socket accepted = server.accept()) {
      accepted.getOutputStream().write("220 ready".getBytes(StandardCharsets.US_ASCII));
    }
    assertThat(readAll(client)).isEqualTo("220 ready");
  }

  private static ByteBuffer clientHello(String host) throws Exception {
    SSLEngine engine = SSLContext.getDefault().createSSLEngine();
    engine.setUseClientMode(true);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setServerNames(List.of(new SNIHostName(host)));
    engine.setSSLParameters(parameters);
    ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    engine.wrap(ByteBuffer.allocate(0), hello);
    return hello.flip();
  }

  private SocketChannel send(String text) throws IOException {
    SocketChannel client =
        SocketChannel.open(UnixDomainSocketAddress.of(dir.resolve("clients.sock")));
    client.write(StandardCharsets.US_ASCII.encode(text));
    return client;
  }

  private static String readAll(SocketChannel client) throws IOException {
    return new String(Channels.newInputStream(client).readAllBytes(), StandardCharsets.US_ASCII);
  }

  /** Waits for the variable that the first held client sets, adds its entry, and ends the hold. */
  private void fillAfterArrival(String variable, String table, int serverId) throws IOException {
    awaitVariable(variable);
    run("set table %s key client data.server_id %d".formatted(table, serverId));
    endHold();
  }

  private void endHold() throws IOException {
    run("experimental-mode on; set var " + FILLED + " int(1)");
  }

  private void run(String command) throws IOException {
    assertThat(haproxy.command(command)).as(command).isBlank();
  }

  /** Returns the value of an integer variable, or an empty string if it is not set. */
  private String variable(String name) throws IOException {
    return Pattern.compile("value=<(\\d+)>")
        .matcher(haproxy.command("get var " + name))
        .results()
        .map(value -> value.group(1))
        .findFirst()
        .orElse("");
  }

  private void awaitVariable(String name) {
    awaitResponse("get var " + name, "value=<");
  }

  private void awaitResponse(String command, String expected) {
    Awaitility.await(command)
        .atMost(DaemonCluster.TIMEOUT)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> haproxy.command(command), response -> response.contains(expected));
  }
}
