package io.ssyncd.testkit.site;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.mishap.ConditionPoller;
import io.ssyncd.testkit.site.Recorder.Client;
import io.ssyncd.testkit.site.Scenario.Event;
import io.ssyncd.testkit.site.Verdict.Observation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Three balancers, and a fourth network namespace with their switch, servers and clients. */
final class Site implements AutoCloseable {
  static final String VIP = "10.0.0.100";
  static final String ROUTER = "10.0.0.254";

  /** Longer than all documented waits of one failover together. */
  static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static final int CLIENTS_PER_GROUP = 15;

  private static final String SERVERS =
      """
      global
          nbthread 1
          maxconn 2000
      frontend servers
          mode http
          timeout client 10s
          bind 10.1.0.11:8080,10.1.0.12:8080,10.1.0.13:8080
          http-request return content-type text/plain lf-string "%[dst];" hdr Set-Cookie "SID=%[req.cook(SID)]" if { path /login }
          http-request return content-type text/plain lf-string "%[dst];"
      """;

  final List<Machine> hosts = new CopyOnWriteArrayList<>();

  /** Has one entry for each host, or none on the plain site. */
  final List<DaemonUnit> daemons = new CopyOnWriteArrayList<>();

  final Recorder recorder;
  private final Path directory;
  private final UnpackedDistribution distribution;
  private final boolean plain;
  private final Consumer<String> log;
  private final Traffic traffic;
  private final List<NetworkNamespace> namespaces = new ArrayList<>();
  private @Nullable Process servers;
  private int sessionCount;

  /**
   * Prepares a site, and starts no process.
   *
   * @param intervalMs the time between two requests
   */
  Site(
      Path directory,
      UnpackedDistribution distribution,
      boolean plain,
      long intervalMs,
      Consumer<String> timeline) {
    this.directory = directory;
    this.distribution = distribution;
    this.plain = plain;
    log = text -> timeline.accept("  " + directory.getFileName() + ": " + text);
    recorder = new Recorder(Traffic.nowMs(), log);
    traffic = new Traffic(recorder, this::readHolders, intervalMs);
  }

  synchronized void start(Path certificates) throws IOException, InterruptedException {
    Files.createDirectories(directory);
    NetworkNamespace outside = createNamespace();
    outside.run(
        "sh",
        "-ec",
        """
        ip link add br0 address 02:00:00:00:00:fe up type bridge
        ip address add %s/24 dev br0
        ip address add 10.1.0.1/24 dev lo
        """
            .formatted(ROUTER));
    Path config = Files.writeString(directory.resolve("servers.cfg"), SERVERS);
    ProcessBuilder command =
        new ProcessBuilder(HaproxyProcess.PROGRAM, "-db", "-f", config.toString())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("servers.log").toFile());
    servers = outside.callInNamespace(command::start);

    for (int index = 0; index < Scenario.HOSTS; index++) {
      NetworkNamespace namespace = createNamespace();
      outside.run(
          "sh",
          "-ec",
          "ip link add port%d up master br0 type veth peer name eth0 netns %s"
              .formatted(index, namespace.name()));
      install(new Machine(index, directory, namespace), certificates);
    }
    traffic.start(outside);
    repair();
  }

  private NetworkNamespace createNamespace() throws IOException, InterruptedException {
    NetworkNamespace namespace = NetworkNamespace.create();
    namespaces.add(namespace);
    return namespace;
  }

  private void install(Machine host, Path certificates) throws IOException {
    hosts.add(host);
    host.mountFileSystems();
    SiteFiles files = new SiteFiles(distribution, host);
    if (plain) {
      files.installPlain();
    } else {
      DaemonUnit daemon = new DaemonUnit(host, distribution, log);
      daemons.add(daemon);
      files.installSsyncd(certificates, daemon.marker.uniqueProcessName());
    }
  }

  private Set<Integer> readHolders() throws IOException {
    Set<Integer> holders = new HashSet<>();
    for (Machine host : hosts) {
      if (host.holdsVip()) {
        holders.add(host.index);
      }
    }
    return holders;
  }

  /** Waits until exactly one host has the VIP, and returns that host. */
  Machine holder() throws IOException, InterruptedException {
    List<Integer> holders = new ArrayList<>();
    await(
        "one host has the VIP",
        () -> {
          holders.clear();
          holders.addAll(readHolders());
          return holders.size() == 1;
        });
    return hosts.get(holders.get(0));
  }

  /** Returns the first host after the VIP holder whose proxy runs. */
  Machine standby() throws IOException, InterruptedException {
    Machine next = hosts.get((holder().index + 1) % hosts.size());
    return next.proxyRuns() ? next : hosts.get((next.index + 1) % hosts.size());
  }

  /** Returns the hosts on which the event has started a new proxy. */
  List<Machine> apply(Event event) throws IOException, InterruptedException {
    switch (event) {
      case HOLDER_KEEPALIVED_STALLS -> holder().stallKeepalived();
      case HOLDER_PROXY_CRASHES -> holder().killProxy();
      case HOLDER_HOST_CRASHES -> crash(holder());
      case STANDBY_PROXY_CRASHES -> standby().killProxy();
      case STANDBY_HOST_CRASHES -> crash(standby());
      case HOLDER_PROXY_RESTARTS -> {
        Machine holder = holder();
        holder.killProxy();
        holder.startProxy();
        return List.of(holder);
      }
      case STANDBY_BOOTS_WITHOUT_DAEMON, ALL_BOOT_WITHOUT_DAEMONS -> {
        List<Machine> booting =
            event == Event.ALL_BOOT_WITHOUT_DAEMONS ? hosts : List.of(standby());
        Tasks.forAll(booting, this::crash);
        Tasks.forAll(booting, this::bootWithoutDaemon);
        return booting;
      }
    }
    return List.of();
  }

  private void crash(Machine host) {
    host.disconnect();
    log.accept(host + " crashes");
    if (!plain) {
      daemons.get(host.index).kill();
    }
    host.killAll();
  }

  private void bootWithoutDaemon(Machine host) throws IOException, InterruptedException {
    log.accept(host + " boots");
    host.powerOn();
    host.startProxy();
    if (!plain) {
      daemons.get(host.index).runCommands("keepalived.conf", "ExecStartPre");
    }
    host.startKeepalived();
  }

  void repair() {
    Tasks.forAll(hosts, this::repair);
  }

  /** Starts everything that is down on the host, and removes its daemon's fault. */
  void repair(Machine host) throws IOException, InterruptedException {
    if (!host.isUp()) {
      bootWithoutDaemon(host);
    } else if (!host.proxyRuns()) {
      log.accept("HAProxy starts on " + host);
      host.startProxy();
    }
    if (!plain && !daemons.get(host.index).works()) {
      log.accept("the daemon returns on " + host);
      daemons.get(host.index).repair();
    }
  }

  /**
   * Hands over to the host. The command is retried, because a member refuses it until it is ready.
   */
  void switchTo(Machine host) throws IOException, InterruptedException {
    List<String> command = host.enter(distribution.ssyncdctlPath().toString(), "switch", "master");
    await(
        "a switch to " + host + " succeeds",
        () -> {
          ExternalCommand.ExitCodeAndOutput result = ExternalCommand.run(command);
          log.accept("switch to " + host + ": " + (result.stdout() + result.stderr()).strip());
          return result.exitCode() == 0 && host.holdsVip();
        });
  }

  /** Replaces all clients by new ones, and waits until every proxy has their sessions. */
  void establishClients() throws IOException, InterruptedException {
    awaitReplication();
    traffic.clients.clear();
    awaitInAllTables(addClients(CLIENTS_PER_GROUP, false));
  }

  void addLateClients() {
    addClients(CLIENTS_PER_GROUP, true);
  }

  private List<Client> addClients(int count, boolean late) {
    List<Client> added =
        Stream.generate(() -> new Client("c" + ++sessionCount, late)).limit(count).toList();
    traffic.clients.addAll(added);
    return added;
  }

  /** Waits until a new session reaches every proxy, which shows that all members take part. */
  void awaitReplication() throws IOException, InterruptedException {
    awaitInAllTables(addClients(1, true));
  }

  private void awaitInAllTables(List<Client> clients) throws IOException, InterruptedException {
    for (Machine host : hosts) {
      await(
          "new sessions reach " + host + " of the site " + directory.getFileName(),
          () -> {
            traffic.checkRunning();
            String table = host.showTable();
            return clients.stream()
                .allMatch(client -> table.contains(" key=" + client.session() + " "));
          });
    }
  }

  /** Waits until the given time has passed, and a single holder has then served every client. */
  void awaitService(int afterSeconds) throws IOException, InterruptedException {
    long sinceMs = Traffic.nowMs() + afterSeconds * 1000L;
    await(
        "one holder serves all clients of the site " + directory.getFileName(),
        () -> {
          traffic.checkRunning();
          return recorder.hasServed(traffic.clients, sinceMs);
        });
  }

  Observation finishStep() {
    return recorder.finishStep(Traffic.nowMs());
  }

  static void await(String description, ConditionPoller.Condition condition)
      throws IOException, InterruptedException {
    if (!ConditionPoller.until(TIMEOUT, condition)) {
      throw new IOException(
          "Timed out after " + TIMEOUT.toSeconds() + " s of waiting until " + description + ".");
    }
  }

  /** Saves each host's configuration, run-time files and stick table beside its logs. */
  void saveState() throws IOException, InterruptedException {
    for (Machine host : hosts) {
      host.start(
              "files",
              host.enter(
                  "grep",
                  "-rI",
                  "^",
                  "/run/ssyncd",
                  "/etc/keepalived/keepalived.conf",
                  "/etc/haproxy/haproxy.cfg"))
          .waitFor();
      if (host.proxyRuns()) {
        Files.writeString(host.directory.resolve("table.txt"), host.showTable());
      }
    }
  }

  @Override
  public synchronized void close() throws IOException, InterruptedException {
    traffic.close();
    hosts.forEach(Machine::remove);
    Optional.ofNullable(servers).ifPresent(Machine::kill);
    for (NetworkNamespace namespace : namespaces) {
      namespace.close();
    }
    namespaces.clear();
  }
}
