package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.BalancerNetwork.PREFIX;
import static io.ssyncd.testkit.HaproxyExample.replace;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Both setups of docs/guides/active-active.md around the same three balancers, so that each fault
 * tests both. Only the addresses and paths in the example files are changed.
 */
final class ActiveGuideSite implements AutoCloseable {
  /** Three balancers, the L4 balancer, and one host for the clients and the web servers. */
  static final int HOSTS = 5;

  private static final int BALANCERS = 3;
  private static final Path EXAMPLES = Path.of("..", "deploy", "examples");
  private static final Path KEEPALIVED_EXAMPLE =
      Path.of("..", "deploy", "keepalived", "one-vip-per-balancer.conf");
  private static final int CONNECT_TIMEOUT_MILLIS = 1000;
  private static final int READ_TIMEOUT_MILLIS = 10_000;

  private final BalancerNetwork network;
  private final NetworkNamespace outside;
  private final DaemonCluster daemons;
  private final List<HaproxyProcess> proxies = new ArrayList<>();
  private final List<KeepalivedProcess> keepaliveds = new ArrayList<>();
  private final HaproxyProcess upstream;
  private @Nullable HttpServer servers;

  /** How clients reach the balancers. They use the addresses in turn, as with round-robin DNS. */
  enum Setup {
    KEEPALIVED,
    L4_BALANCER;

    String address(int request) {
      return PREFIX + (this == KEEPALIVED ? 101 + request % BALANCERS : 10);
    }
  }

  /** A complete HTTP response. */
  record Response(String text) {
    int status() {
      return Integer.parseInt(text.split(" ", 3)[1]);
    }

    /** Returns the name of the balancer that reached a server, or an empty string. */
    String balancer() {
      return header("balancer");
    }

    String server() {
      return header("server");
    }

    String body() {
      return text.split("\r\n\r\n", 2)[1];
    }

    private String header(String name) {
      Matcher value = Pattern.compile("(?i)\r\n" + name + ": (\\S+)\r\n").matcher(text);
      return value.find() ? value.group(1) : "";
    }
  }

  /**
   * Configures the hosts, and starts nothing.
   *
   * @param filesPath where each daemon sees its own directory NAME-files
   */
  ActiveGuideSite(BalancerNetwork network, Path directory, Path filesPath) throws Exception {
    this.network = network;
    this.outside = network.namespaces().get(HOSTS - 1);
    ClusterSpec spec = ClusterSpec.inDirectory(directory).enableTls();
    Files.readAllLines(EXAMPLES.resolve("haproxy-active.conf")).stream()
        .filter(line -> line.strip().startsWith("probes {"))
        .forEach(line -> spec.addConfigLine("promotion." + line.strip()));
    List<Host> hosts = new ArrayList<>();
    for (int i = 0; i < BALANCERS; i++) {
      String name = "lb" + (i + 1);
      NetworkNamespace namespace = network.namespaces().get(i);
      HaproxyExample example = install("haproxy-active.cfg", directory.resolve(name + "-haproxy"));
      proxies.add(configure(example, replace(example.config(), "# tcp-request", "tcp-request")));
      spec.addMemberConfigLine(name, example.ssyncdSection());
      keepaliveds.add(
          new KeepalivedProcess(namespace, directory.resolve(name + "-keepalived"))
              .writeConfigFile(keepalivedConfig(name, directory.resolve(name + "/data"))));
      Path files = Files.createDirectories(directory.resolve(name + "-files"));
      hosts.add(new Host(PREFIX + (i + 1), namespace.createPrivateBindMount(files, filesPath)));
    }
    HaproxyExample example = install("haproxy-upstream.cfg", directory.resolve("upstream"));
    upstream = configure(example, example.config());
    daemons = spec.onHosts(hosts).build();
    for (TestClusterMember member : daemons.members()) {
      member.replaceInConfigFile("metrics { listen = off }", "");
      member.replaceInConfigFile("track-file = \"" + member.keepalivedTrackFile() + "\"", "");
    }
  }

  private static HaproxyExample install(String file, Path directory) throws IOException {
    return HaproxyExample.install(EXAMPLES, file, "haproxy-active.conf", directory);
  }

  private static HaproxyProcess configure(HaproxyExample example, String text) throws IOException {
    HaproxyProcess process = new HaproxyProcess(example.directory());
    Files.writeString(
        process.configFile(), text.replace("10.0.0.", PREFIX).replace("10.1.0.", PREFIX + "2"));
    return process;
  }

  /** Takes the priorities from the table in the example's header. */
  private static String keepalivedConfig(String name, Path dataDirectory) throws IOException {
    String example =
        replace(Files.readString(KEEPALIVED_EXAMPLE), "router_id lb1", "router_id " + name)
            .replace("/var/lib/ssyncd", dataDirectory.toString());
    Matcher row = Pattern.compile("# +" + name + " +(\\d+) +(\\d+) +(\\d+)\n").matcher(example);
    if (!row.find()) {
      throw new IllegalStateException(KEEPALIVED_EXAMPLE + " lists no priorities for " + name);
    }
    return Pattern.compile("(virtual_router_id 5(\\d)\n +priority )\\d+")
        .matcher(replace(example, "10.0.0.", PREFIX))
        .replaceAll(instance -> "$1" + row.group(Integer.parseInt(instance.group(2))));
  }

  void start() throws Exception {
    for (String address : ExampleHaproxy.SERVERS) {
      outside.run("ip", "address", "add", address + "/24", "dev", "eth0");
    }
    outside.run("ip", "route", "add", "local", PREFIX + "128/26", "dev", "lo");
    servers = outside.callInNamespace(() -> HttpServer.create(new InetSocketAddress(8080), 128));
    servers.createContext("/", ActiveGuideSite::respond);
    servers.start();
    for (TestClusterMember member : daemons.members()) {
      startHaproxy(member);
    }
    keepaliveds.forEach(KeepalivedProcess::start);
    NetworkNamespace front = network.namespaces().get(BALANCERS);
    // The example's address must be the only one, because the balancers recognize it as the source.
    front.run("ip", "address", "flush", "dev", "eth0");
    front.run("ip", "address", "add", Setup.L4_BALANCER.address(0) + "/24", "dev", "eth0");
    HaproxyProcess unused = front.callInNamespace(upstream::start);
    daemons.start();
  }

  private static void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      String login = exchange.getRequestURI().getQuery();
      if (login != null) {
        exchange.getResponseHeaders().set("Set-Cookie", "SID=" + login);
      }
      String from = exchange.getRemoteAddress().getAddress().getHostAddress();
      exchange.getResponseHeaders().set("Balancer", from.replace(PREFIX, "lb"));
      exchange
          .getResponseHeaders()
          .set("Server", exchange.getLocalAddress().getAddress().getHostAddress());
      exchange.sendResponseHeaders(200, -1);
    }
  }

  DaemonCluster daemons() {
    return daemons;
  }

  HaproxyProcess haproxy(TestClusterMember member) {
    return proxies.get(daemons.members().indexOf(member));
  }

  void startHaproxy(TestClusterMember member) throws Exception {
    HaproxyProcess unused = network.namespaceOf(member).callInNamespace(haproxy(member)::start);
  }

  /** Blocks or restores the members' connections to each other. Clients and probes still pass. */
  void setClusterPortBlocked(boolean blocked) throws Exception {
    setBlocked(blocked, "tcp --dport " + Host.PORT);
  }

  /** Reloads the member's keepalived with a changed copy of the example. */
  void reloadKeepalived(TestClusterMember member, UnaryOperator<String> change) throws IOException {
    keepaliveds
        .get(daemons.members().indexOf(member))
        .writeConfigFile(change.apply(keepalivedConfig(member.name(), member.dataDirectory())))
        .reload();
  }

  String readKeepalivedLog(TestClusterMember member) {
    return keepaliveds.get(daemons.members().indexOf(member)).readLog();
  }

  void setVrrpBlocked(boolean blocked) throws Exception {
    setBlocked(blocked, "112");
  }

  private void setBlocked(boolean blocked, String protocol) throws Exception {
    String rule = "%s INPUT -p %s -j DROP".formatted(blocked ? "-A" : "-D", protocol);
    for (TestClusterMember member : daemons.members()) {
      network.namespaceOf(member).run(("iptables-legacy -w " + rule).split(" ", -1));
    }
  }

  /** Returns the address of one of 64 clients. */
  static String clientAddress(int number) {
    return PREFIX + (128 + number);
  }

  /** Sends a request from a client's address. An empty cookie matches no session. */
  Response get(String from, String host, int port, String path, String cookie) throws Exception {
    return outside.callInNamespace(() -> send(from, host, port, path, cookie));
  }

  /** Requests a path from the daemon's own HTTP port, which is bound to its host's loopback. */
  Response getFromDaemon(TestClusterMember member, String path) throws Exception {
    return network
        .namespaceOf(member)
        .callInNamespace(() -> send("127.0.0.1", "127.0.0.1", 7780, path, ""));
  }

  static Response send(String from, String host, int port, String path, String cookie)
      throws IOException {
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(READ_TIMEOUT_MILLIS);
      socket.bind(new InetSocketAddress(from, 0));
      socket.connect(new InetSocketAddress(host, port), CONNECT_TIMEOUT_MILLIS);
      String request =
          "GET %s HTTP/1.0\r\nHost: %s\r\n%s\r\n"
              .formatted(path, host, cookie.isEmpty() ? "" : "Cookie: SID=" + cookie + "\r\n");
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      byte[] response = socket.getInputStream().readAllBytes();
      if (response.length == 0) {
        throw new IOException(host + " closed the connection without a response");
      }
      return new Response(new String(response, StandardCharsets.UTF_8));
    }
  }

  boolean isWithdrawnUpstream(TestClusterMember member) throws IOException {
    return upstream
        .command("show stat")
        .lines()
        .anyMatch(
            line -> line.startsWith("balancers," + member.name() + ",") && line.contains(",DOWN"));
  }

  @Override
  public void close() {
    daemons.close();
    keepaliveds.forEach(KeepalivedProcess::close);
    proxies.forEach(HaproxyProcess::close);
    upstream.close();
    if (servers != null) {
      servers.stop(0);
    }
  }
}
