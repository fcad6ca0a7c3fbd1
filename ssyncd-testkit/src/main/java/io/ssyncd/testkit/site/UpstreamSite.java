package io.ssyncd.testkit.site;

import static io.ssyncd.testkit.HaproxyExample.replace;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Three active-active balancers, and a fourth network namespace with their upstream balancer,
 * servers and clients. The upstream balancer lacks the example's optional backend, so it never
 * fails open.
 */
final class UpstreamSite implements AutoCloseable {
  static final String ADDRESS = "10.0.0.10";

  /** The response names the server and the balancer. */
  private static final String SERVERS =
      """
      global
          nbthread 1
          maxconn 2000
          stats socket %s level admin
      frontend servers
          mode http
          timeout client 10s
          bind 10.1.0.11:8080,10.1.0.12:8080,10.1.0.13:8080
          http-request return content-type text/plain lf-string "%%[dst] %%[src]"
      """;

  final List<Machine> hosts = new CopyOnWriteArrayList<>();
  final UpstreamClients clients;
  private final List<DaemonUnit> daemons = new CopyOnWriteArrayList<>();

  /** Each host's daemon at the time when the host last returned to service. */
  private final Map<String, Process> admitted = new ConcurrentHashMap<>();

  private final List<NetworkNamespace> namespaces = new ArrayList<>();
  private final Path directory;
  private final UnpackedDistribution distribution;
  private final Consumer<String> log;
  private final HaproxyProcess servers;
  private final HaproxyProcess upstream;

  /** Prepares a site with the distribution's daemons and examples, and starts no process. */
  UpstreamSite(Path directory, UnpackedDistribution distribution, Consumer<String> log)
      throws IOException {
    this.directory = directory;
    this.distribution = distribution;
    this.log = log;
    clients = new UpstreamClients(this::awaitingEntry, log);
    servers = new HaproxyProcess(directory.resolve("servers"));
    upstream = new HaproxyProcess(directory.resolve("upstream"));
  }

  synchronized void start() throws IOException, InterruptedException {
    List<String> init = new ArrayList<>(List.of(distribution.ssyncdPath().toString()));
    init.addAll(
        List.of("tls init --cluster ssyncd --member lb1 --member lb2 --member lb3".split(" ", -1)));
    ExternalCommand.run(directory, init).assertSuccess();

    NetworkNamespace outside = createNamespace();
    // The first address is the source of the upstream balancer's connections.
    outside.run(
        "sh",
        "-ec",
        """
        ip link add br0 address 02:00:00:00:00:fe up type bridge
        ip address add %s/24 dev br0
        ip address add %s/24 dev br0
        ip address add 10.1.0.1/24 dev lo
        """
            .formatted(ADDRESS, Site.ROUTER));
    for (int index = 0; index < Scenario.HOSTS; index++) {
      NetworkNamespace namespace = createNamespace();
      outside.run(
          "sh",
          "-ec",
          "ip link add port%d up master br0 type veth peer name eth0 netns %s"
              .formatted(index, namespace.name()));
      install(new Machine(index, directory, namespace));
    }
    Files.writeString(servers.configFile(), SERVERS.formatted(servers.adminSocket()));
    String config =
        HaproxyExample.install(
                examples(distribution),
                "haproxy-upstream.cfg",
                "haproxy-active.conf",
                directory.resolve("upstream"))
            .config();
    Files.writeString(upstream.configFile(), config.replaceAll("(?m)^ *use_backend .*\n", ""));
    for (HaproxyProcess process : List.of(servers, upstream)) {
      HaproxyProcess unused = outside.callInNamespace(process::start);
    }
    Tasks.forAll(hosts, Machine::startProxy);
    clients.start(outside);
  }

  private NetworkNamespace createNamespace() throws IOException, InterruptedException {
    NetworkNamespace namespace = NetworkNamespace.create();
    namespaces.add(namespace);
    return namespace;
  }

  private static Path examples(UnpackedDistribution release) {
    return release.home().resolve("deploy/examples");
  }

  private void install(Machine host) throws IOException {
    hosts.add(host);
    host.mountFileSystems();
    host.powerOn();
    daemons.add(new DaemonUnit(host, distribution, log));
    installHaproxyFiles(host, distribution);
    String settings = Files.readString(examples(distribution).resolve("haproxy-active.conf"));
    write(host, "ssyncd/ssyncd.conf", replace(settings, "node = lb1", "node = " + host));
    for (String file : List.of("ca.crt", host + ".crt", host + ".key")) {
      write(host, "ssyncd/" + file, Files.readString(directory.resolve("ssyncd-tls/" + file)));
    }
  }

  void installHaproxyFiles(Machine host, UnpackedDistribution release) throws IOException {
    String config = Files.readString(examples(release).resolve("haproxy-active.cfg"));
    config = replace(config, "log /dev/log local0", "log stderr local0 notice\n    nbthread 4");
    write(host, "haproxy/haproxy.cfg", replace(config, "# tcp-request", "tcp-request"));
    String script = Files.readString(examples(release).resolve("ssyncd-wait.lua"));
    write(host, "haproxy/ssyncd-wait.lua", script);
  }

  private static void write(Machine host, String file, String text) throws IOException {
    Files.setPosixFilePermissions(
        Files.writeString(host.path("/etc/" + file), text),
        PosixFilePermissions.fromString("rw-------"));
  }

  DaemonUnit daemon(Machine host) {
    return daemons.get(host.index);
  }

  /** Replaces the host's stopped daemon. */
  void installDaemon(Machine host, UnpackedDistribution release) throws IOException {
    daemons.set(host.index, new DaemonUnit(host, release, log));
  }

  /** Runs {@code ssyncdctl} on the host. */
  ExternalCommand.ExitCodeAndOutput ctl(Machine host, String... arguments) {
    List<String> command = host.enter(distribution.ssyncdctlPath().toString());
    command.addAll(List.of(arguments));
    return ExternalCommand.run(command);
  }

  /** Returns whether the upstream balancer sends new connections to the host. */
  boolean receivesClients(Machine host) throws IOException {
    return upstream
        .command("show servers state balancers")
        .lines()
        .map(line -> line.split(" ", 7))
        .anyMatch(row -> row.length == 7 && row[3].equals(host.toString()) && row[5].equals("2"));
  }

  void awaitWithdrawal(Machine host) throws IOException, InterruptedException {
    Site.await(host + " is withdrawn", () -> !receivesClients(host));
  }

  /** Starts the missing daemons, and waits until all balancers are healthy and receive clients. */
  void repair() throws IOException, InterruptedException {
    Tasks.forAll(daemons, DaemonUnit::repair);
    Tasks.forAll(hosts, this::awaitAdmission);
    Site.await("the cluster is healthy", () -> ctl(hosts.get(0), "status").exitCode() == 0);
    for (Machine host : hosts) {
      Site.await(host + " receives clients", () -> receivesClients(host));
    }
  }

  private void awaitAdmission(Machine host) throws IOException, InterruptedException {
    daemon(host).awaitListening();
    Site.await(host + " receives clients", () -> receivesClients(host));
    Process process = daemon(host).process();
    if (!process.equals(admitted.put(host.toString(), process))) {
      log.accept("the daemon is in service on " + host);
    }
  }

  /**
   * Returns the balancers to which an entry is still on its way. That needs a daemon in service at
   * both ends, so the absence of a daemon never excuses a missing entry.
   */
  private List<Machine> awaitingEntry(String cookie, String origin) {
    return hosts.stream()
        .filter(host -> replicates(origin) && replicates(host.toString()) && lacks(host, cookie))
        .toList();
  }

  private boolean replicates(String host) {
    Process daemon = admitted.get(host);
    return daemon != null && daemon.isAlive();
  }

  private static boolean lacks(Machine host, String cookie) {
    try {
      return !host.hasSession(cookie);
    } catch (IOException haproxyIsDown) {
      return false;
    }
  }

  @Override
  public synchronized void close() throws IOException, InterruptedException {
    clients.close();
    daemons.forEach(DaemonUnit::kill);
    hosts.forEach(Machine::remove);
    upstream.close();
    servers.close();
    for (NetworkNamespace namespace : namespaces) {
      namespace.close();
    }
    namespaces.clear();
  }
}
