package io.ssyncd.testkit.mishap.active;

import static io.ssyncd.testkit.HaproxyExample.replace;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One host with HAProxy and ssyncd, configured from the distribution's active-active examples. The
 * setters do nothing if the host is already in that state. Not thread-safe.
 */
final class ActiveBalancer implements AutoCloseable {
  private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(3);
  private static final Pattern SERVER = Pattern.compile(" key=(\\S+) .* server_key=(\\S+)");
  private static final Pattern COUNT = Pattern.compile(" key=(\\S+) .* http_req_cnt=(\\d+)");
  private static final Pattern SERVER_DOWN = Pattern.compile("Server shop/(\\S+) is DOWN");

  private final UnpackedDistribution distribution;
  private final BalancerNetwork network;
  private final NetworkNamespace namespace;
  private final Host host;
  private final String name;
  private final Path directory;
  private final HaproxyProcess haproxy;
  private final Set<String> blockedAddresses = new HashSet<>();
  private @Nullable DaemonProcess daemon;
  private boolean daemonHung;
  private boolean haproxyRunning;
  private boolean linkUp = true;

  /** How many characters of HAProxy's log {@link #serversMarkedDown} reflects. */
  private int logPosition;

  private final Set<String> serversMarkedDown = new TreeSet<>();

  /**
   * Writes the configuration, but starts nothing.
   *
   * @param parent contains the certificates in {@code tls}
   */
  ActiveBalancer(UnpackedDistribution distribution, BalancerNetwork network, int index, Path parent)
      throws IOException {
    this.distribution = distribution;
    this.network = network;
    this.namespace = network.namespaces().get(index);
    this.host = network.hosts().get(index);
    this.name = "lb" + (index + 1);
    this.directory = parent.resolve(name);
    Path chroot = directory.resolve("haproxy");
    this.haproxy = new HaproxyProcess(chroot);
    Path examples = distribution.home().resolve("deploy/examples");
    String config =
        HaproxyExample.install(examples, "haproxy-active.cfg", "haproxy-active.conf", chroot)
            .config();
    config = replace(config, "store http_req_rate", "store http_req_cnt,http_req_rate");
    // With the default interval of 2 s, a server's death and return would take a whole round.
    config = replace(config, ":8080 check", ":8080 check inter 400ms");
    config = config.replaceAll("10\\.0\\.0\\.(\\d:8404)", BalancerNetwork.PREFIX + "$1");
    for (int i = 0; i < ExampleHaproxy.SERVERS.size(); i++) {
      config = replace(config, "10.1.0." + (11 + i), ExampleHaproxy.SERVERS.get(i));
    }
    Files.writeString(haproxy.configFile(), config);

    config = Files.readString(examples.resolve("haproxy-active.conf"));
    config = replace(config, "/var/lib/haproxy", chroot.toString());
    config = replace(config, "node = lb1", "node = " + name);
    config = replace(config, "10.0.0.", BalancerNetwork.PREFIX);
    config = replace(config, "/var/lib/ssyncd", directory + "/data");
    config = replace(config, "/etc/ssyncd", parent + "/tls");
    Files.writeString(
        directory.resolve("ssyncd.conf"),
        config + "ssyncd.control.socket = \"" + controlSocket() + "\"\n");
  }

  private Path controlSocket() {
    return directory.resolve("ssyncd.sock");
  }

  String address() {
    return host.address();
  }

  void setDaemon(boolean running, boolean hung) {
    if (running && daemon == null) {
      daemon =
          DaemonProcess.start(
              distribution,
              host.commandPrefix(),
              directory.resolve("ssyncd.conf"),
              Map.of(),
              directory.resolve("ssyncd.log"));
    } else if (!running && daemon != null) {
      daemon.close();
      daemon = null;
    }
    if (daemon != null && hung && !daemonHung) {
      daemon.suspend();
    } else if (daemon != null && !hung && daemonHung) {
      daemon.resume();
    }
    daemonHung = daemon != null && hung;
  }

  void setHaproxyRunning(boolean running) throws IOException, InterruptedException {
    if (running && !haproxyRunning) {
      HaproxyProcess unused = namespace.callInNamespace(haproxy::start);
      logPosition = 0;
    } else if (!running) {
      haproxy.close();
      if (haproxyRunning) {
        // The next start truncates the log.
        scanLog();
      }
    }
    haproxyRunning = running;
  }

  void reloadHaproxyIfRunning() throws IOException {
    if (haproxyRunning) {
      haproxy.reload();
    }
  }

  /** The link is down only while the whole host is. */
  void setLinkUp(boolean up) throws IOException, InterruptedException {
    if (up && !linkUp) {
      network.connectAfterBoot(namespace);
    } else if (!up && linkUp) {
      network.setLinkUp(namespace, false);
    }
    linkUp = up;
  }

  void setDropsPacketsFrom(ActiveBalancer sender, boolean drops)
      throws IOException, InterruptedException {
    String from = sender.address();
    if (drops ? blockedAddresses.add(from) : blockedAddresses.remove(from)) {
      namespace.run(
          "iptables-legacy", "-w", drops ? "-A" : "-D", "INPUT", "-s", from, "-j", "DROP");
    }
  }

  /** Returns the response to {@code status}, or empty if the daemon does not respond. */
  Optional<ControlSocketClient.Reply> status() {
    try {
      return Optional.of(
          ControlSocketClient.send(
              controlSocket(), ControlSocketClient.newRequest("status"), STATUS_TIMEOUT));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** Returns the cookies in this member's replica. */
  List<String> committedClients() throws IOException {
    return ControlSocketClient.send(
            controlSocket(),
            ControlSocketClient.newRequest("show")
                .put("kind", "haproxy")
                .put("scope", "shop")
                .put("reveal", true))
        .items()
        .stream()
        .map(item -> item.path("key").asText())
        .toList();
  }

  /** Returns the server of each cookie in HAProxy's table. */
  Map<String, String> servers() throws IOException {
    return readTable("shop", SERVER);
  }

  /** Returns the requests of each source address as a rule sees them: own plus others. */
  Map<String, Integer> requestTotals() throws IOException {
    Map<String, Integer> totals = new HashMap<>();
    for (String table : List.of("rates", "rates.others")) {
      readTable(table, COUNT)
          .forEach((source, count) -> totals.merge(source, Integer.valueOf(count), Integer::sum));
    }
    return totals;
  }

  private Map<String, String> readTable(String table, Pattern keyAndValue) throws IOException {
    Map<String, String> values = new HashMap<>();
    for (Matcher row = keyAndValue.matcher(haproxy.command("show table " + table)); row.find(); ) {
      values.put(row.group(1), row.group(2));
    }
    return values;
  }

  boolean seesAllServersUp() throws IOException {
    return haproxy
            .command("show stat shop 4 -1")
            .lines()
            .filter(line -> line.startsWith("shop,web") && line.contains(",UP,"))
            .count()
        == ExampleHaproxy.SERVERS.size();
  }

  /** Returns whether the hold has timed out since HAProxy was last started. */
  boolean hasHoldTimedOut() throws IOException {
    String log = haproxyLog();
    return log.contains("ssyncd has not filled the stick tables")
        || log.contains("ssyncd has not connected since the reload");
  }

  /** Returns the servers that HAProxy has marked down since the last call. */
  Set<String> takeServersMarkedDown() throws IOException {
    scanLog();
    Set<String> down = new TreeSet<>(serversMarkedDown);
    serversMarkedDown.clear();
    return down;
  }

  private void scanLog() throws IOException {
    String log = haproxyLog();
    for (Matcher line = SERVER_DOWN.matcher(log).region(logPosition, log.length()); line.find(); ) {
      serversMarkedDown.add(line.group(1));
    }
    logPosition = log.lastIndexOf('\n') + 1;
  }

  private String haproxyLog() throws IOException {
    return Files.readString(haproxy.configFile().resolveSibling("haproxy.log"));
  }

  /** Returns all of HAProxy's entries, for the files of a failed round. */
  String dumpTables() throws IOException {
    return haproxy.command("show table shop; show table rates; show table rates.others");
  }

  @Override
  public void close() {
    setDaemon(/* running= */ false, /* hung= */ false);
    haproxy.close();
  }

  @Override
  public String toString() {
    return name;
  }
}
