package io.ssyncd.system.haproxy;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.release.ControlSocketRequests;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;

/**
 * Balancers with ban lists and sticky sessions. Each prefers another server, so a missing entry
 * always moves its client. Bans are observed through requests, because {@code show table} removes
 * expired entries that a rule would still find.
 */
final class BanningBalancers implements AutoCloseable {
  /** A ban is an entry whose gpt0 is 1. */
  static final String TAGGED = "tagged";

  /** A ban is any entry, because the rule uses in_table. */
  static final String LISTED = "listed";

  /** Like {@link #LISTED}, but its entries expire after {@link #BRIEF_EXPIRY}. */
  static final String BRIEF = "brief";

  /** A sticky table whose entries expire after {@link #BRIEF_EXPIRY}. */
  static final String BRIEF_SESSIONS = "brief-sessions";

  static final Duration BRIEF_EXPIRY = Duration.ofSeconds(10);
  static final int BULK_SIZE = 60_000;

  private static final String SECTIONS =
      """
      backend tagged
        stick-table type ip size 1k expire 10m peers ssyncd store gpt0
      backend listed
        stick-table type ip size 1k expire 10m peers ssyncd store gpt0
      backend brief
        stick-table type ip size 1k expire %1$d peers ssyncd store gpt0
      backend bulk
        stick-table type integer size %2$d expire 10m peers ssyncd store gpt0
      frontend gate
        bind $DIR/gate.sock accept-proxy
        tcp-request session track-sc0 src table listed if { dst_port 81 }
        http-request track-sc1 src table tagged if { path /track }
        http-request deny if { path /tagged } { src,table_gpt0(tagged) eq 1 }
        http-request deny if { path /listed } { src,in_table(listed) }
        http-request deny if { path /brief } { src,in_table(brief) }
        http-request deny if { path /brief-sessions } { src,in_table(brief-sessions) }
        use_backend brief-sessions if { path /visit }
        http-request return status 200 unless { path /visit }
      frontend origin
        bind $DIR/origin.sock
        http-request return status 200
      backend brief-sessions
        stick-table type ip size 1k expire %1$d peers ssyncd
        stick on src
        server a $DIR/origin.sock
      backend shop
        balance first
        stick-table type string len 40 size 1k expire 10m peers ssyncd
        stick on req.cook(SID)
        http-response set-header backend %%s
      """;

  private final HaproxyCluster cluster;
  private final boolean active;
  private int markers;

  /** Writes the configurations, and starts nothing. */
  BanningBalancers(ClusterSpec spec, String mode) throws IOException {
    active = mode.equals("active-active");
    cluster = new HaproxyCluster(spec.addConfigLine("haproxy.mode = " + mode), "");
    int count = cluster.proxies().size();
    for (int i = 0; i < count; i++) {
      StringBuilder text =
          new StringBuilder(SECTIONS.formatted(BRIEF_EXPIRY.toMillis(), BULK_SIZE));
      for (int server = 0; server < count; server++) {
        text.append("  server web%d $DIR/origin.sock\n".formatted((i + server) % count));
      }
      cluster.proxies().get(i).configure(text.toString());
    }
  }

  void start() throws IOException {
    cluster.start();
  }

  DaemonCluster daemons() {
    return cluster.daemons();
  }

  List<TestClusterMember> all() {
    return daemons().members();
  }

  HaproxyProcess haproxy(TestClusterMember member) {
    return cluster.haproxy(member);
  }

  /** Returns those of the balancers that get clients: all, or else the leader or the first one. */
  List<TestClusterMember> serving(List<TestClusterMember> balancers, TestClusterMember leader) {
    return active ? balancers : List.of(balancers.contains(leader) ? leader : balancers.get(0));
  }

  void run(TestClusterMember member, String command) throws IOException {
    assertThat(haproxy(member).command(command)).as(command).isBlank();
  }

  void setTag(TestClusterMember member, String table, String address, int tag) throws IOException {
    run(member, "set table %s key %s data.gpt0 %d".formatted(table, address, tag));
  }

  /** Bans a client, and waits until every balancer has committed and applied the ban. */
  void ban(TestClusterMember member, String table, String address) throws IOException {
    setTag(member, table, address, 1);
    awaitBan(daemons().runningMembers(), table, address);
  }

  void awaitBan(List<TestClusterMember> members, String table, String address) {
    for (TestClusterMember member : members) {
      await(
          "the committed ban of " + address + " on " + member.name(),
          () -> hasCommittedBan(member, table, address) && denies(member, table, address));
    }
  }

  /** HAProxy refuses to clear an entry that a peer is reading, so this retries. */
  void clearEverywhere(String table, String address) {
    String command = "clear table " + table + " key " + address;
    for (HaproxyProcess haproxy : cluster.proxies()) {
      await(command, () -> haproxy.command(command).isBlank());
    }
  }

  boolean hasCommittedBan(TestClusterMember member, String table, String address) {
    ObjectNode request =
        newRequest("show").put("kind", "haproxy").put("scope", table).put("reveal", true);
    return ControlSocketRequests.send(member, request).items().stream()
        .anyMatch(
            item ->
                item.path("key").asText().equals(address) && item.toString().contains("gpt0=1"));
  }

  /**
   * Waits until the daemons have read and written what has changed so far. That takes two bans,
   * because HAProxy sends its tables in turns, so the first can overtake earlier changes.
   */
  void flush() throws IOException {
    for (int pass = 0; pass < 2; pass++) {
      for (TestClusterMember source :
          serving(daemons().runningMembers(), daemons().awaitLeader())) {
        markers++;
        ban(source, TAGGED, "198.18." + markers / 256 + "." + markers % 256);
      }
    }
  }

  /** Requires that the cluster commits the lift, and that no balancer denies the client then. */
  void assertStaysLifted(String table, String address) throws IOException {
    for (TestClusterMember member : all()) {
      await(
          "the end of the committed ban of %s in %s on %s".formatted(address, table, member.name()),
          () -> !hasCommittedBan(member, table, address));
    }
    flush();
    assertThat(denying(table, address))
        .as("balancers that deny %s in %s", address, table)
        .isEmpty();
  }

  List<String> denying(String table, String address) throws IOException {
    List<String> names = new ArrayList<>();
    for (TestClusterMember member : all()) {
      if (denies(member, table, address)) {
        names.add(member.name());
      }
    }
    return names;
  }

  /** Returns whether a rule finds the client in the table. The request changes no entry. */
  boolean denies(TestClusterMember member, String table, String address) throws IOException {
    return request(member, "/" + table, address) == 403;
  }

  /** Returns the response's status. */
  int request(TestClusterMember member, String path, String address) throws IOException {
    try (SocketChannel socket = connect(member, address, 80)) {
      return exchange(socket, path);
    }
  }

  /** Opens a keep-alive connection that holds the client's entry in {@link #LISTED}. */
  SocketChannel connectTracked(TestClusterMember member, String address) throws IOException {
    SocketChannel socket = connect(member, address, 81);
    assertThat(exchange(socket, "/")).isEqualTo(200);
    return socket;
  }

  private SocketChannel connect(TestClusterMember member, String address, int port)
      throws IOException {
    SocketChannel socket =
        SocketChannel.open(
            UnixDomainSocketAddress.of(haproxy(member).configFile().resolveSibling("gate.sock")));
    socket.write(
        StandardCharsets.US_ASCII.encode(
            "PROXY TCP4 %s 127.0.0.1 40000 %d\r\n".formatted(address, port)));
    return socket;
  }

  private static int exchange(SocketChannel socket, String path) throws IOException {
    socket.write(StandardCharsets.US_ASCII.encode("GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n"));
    byte[] start = Channels.newInputStream(socket).readNBytes("HTTP/1.1 200".length());
    int status = Integer.parseInt(new String(start, StandardCharsets.US_ASCII).substring(9));
    assertThat(status).isIn(200, 403);
    return status;
  }

  /** Starts the missing daemons, and waits until they have filled their HAProxys. */
  void startMissingDaemons() {
    daemons().start();
    for (TestClusterMember member : all()) {
      await("the control socket of " + member.name(), () -> member.status().isPresent());
    }
    for (TestClusterMember member : all()) {
      await(
          "exit code 0 of status on " + member.name(),
          () -> member.sendRequest(newRequest("status")).exitCode() == 0);
    }
  }

  static void await(String description, Callable<Boolean> condition) {
    Awaitility.await(description)
        .atMost(DaemonCluster.TIMEOUT)
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(20))
        .until(condition);
  }

  @Override
  public void close() {
    cluster.close();
  }
}
