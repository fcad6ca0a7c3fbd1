package io.ssyncd.system.keepalived;

import io.ssyncd.system.Farms;
import io.ssyncd.system.PoundHttpSimulator;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Three balancers in separate network namespaces, each with a daemon, a Pound, xt_recent tables and
 * a real keepalived. keepalived uses an example from deploy/keepalived, with only names and
 * addresses changed. Not thread-safe.
 */
public final class VipCluster implements AutoCloseable {
  public static final String FARM = "f1";
  public static final String TABLE = "T4";

  static final Path EXAMPLES = Path.of("..", "deploy", "keepalived");
  static final Path EXAMPLE_OF_1_2_0 =
      Path.of("src/test/resources/keepalived-1.2.0.conf").toAbsolutePath();
  private static final String VIP = KeepalivedExample.VIP;

  private final BalancerNetwork network;
  private final DaemonCluster cluster;
  private final KeepalivedExample example;
  private final Map<TestClusterMember, KeepalivedProcess> keepalived = new LinkedHashMap<>();
  private final Map<TestClusterMember, PoundHttpSimulator> http = new LinkedHashMap<>();

  /**
   * Configures the cluster without starting it.
   *
   * @param example the name of a file in deploy/keepalived, or an absolute path
   * @param lines extra configuration lines for every daemon, in addition to the VIP and the notify
   *     FIFO
   */
  public VipCluster(Path directory, String example, String... lines) throws Exception {
    this(directory, new KeepalivedExample(Files.readString(EXAMPLES.resolve(example))), lines);
  }

  VipCluster(Path directory, KeepalivedExample example, String... lines) throws Exception {
    this.example = example;
    this.network = BalancerNetwork.createWithBalancers(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.createRecentTable(TABLE, false);
    }
    ClusterSpec spec =
        ClusterSpec.inDirectory(directory)
            .onHosts(network.hosts())
            .useProductionElectionTimeout()
            .enableXtRecentReplication()
            .addFarm(FARM, Farms.LONG_TTL);
    for (String line : lines) {
      spec.addConfigLine(line);
    }
    KeepalivedExample.configureDaemonsToMonitorVip(spec);
    this.cluster = spec.build();
    for (TestClusterMember member : cluster.members()) {
      keepalived.put(
          member,
          new KeepalivedProcess(
              network.namespaceOf(member), member.directory().resolve("keepalived")));
    }
  }

  public DaemonCluster cluster() {
    return cluster;
  }

  public BalancerNetwork network() {
    return network;
  }

  KeepalivedProcess keepalived(TestClusterMember member) {
    return keepalived.get(member);
  }

  /** Returns the keepalived logs of all balancers, for failure messages. */
  String keepalivedLogs() {
    return keepalived.entrySet().stream()
        .map(
            each ->
                DaemonCluster.MEMBER_HEADING_PREFIX
                    + each.getKey().name()
                    + "\n"
                    + each.getValue().readLog())
        .collect(Collectors.joining());
  }

  /**
   * Starts Pound, the daemon and keepalived on every balancer. The first balancer gets the highest
   * VRRP priority.
   */
  public void start() throws IOException {
    for (TestClusterMember member : cluster.members()) {
      http.put(
          member,
          new PoundHttpSimulator(
              member.host(), KeepalivedExample.createJavaSymlinkForSimulator(member)));
    }
    cluster.startPounds().start();
    KeepalivedExample.awaitJavaProcesses(cluster);
    for (TestClusterMember member : cluster.members()) {
      configureKeepalived(
          member, KeepalivedExample.EXAMPLE_PRIORITY - cluster.members().indexOf(member));
      keepalived(member).start();
    }
  }

  /**
   * Writes the member's keepalived configuration with the given VRRP priority. It takes effect at
   * the next start or reload.
   */
  void configureKeepalived(TestClusterMember member, int priority) {
    keepalived(member).writeConfigFile(example.buildConfigText(member, priority));
  }

  /** Returns whether the VIP is configured in the member's network namespace. */
  boolean holdsVip(TestClusterMember member) {
    try {
      Path tables =
          Path.of(
              "/proc",
              Long.toString(network.namespaceOf(member).namespaceHolderPid()),
              "net",
              "fib_trie");
      return Files.readString(tables).contains(" " + VIP + "\n");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the given members that hold the VIP. */
  List<TestClusterMember> vipHolders(List<TestClusterMember> of) {
    return of.stream().filter(this::holdsVip).toList();
  }

  /**
   * Waits until exactly one balancer holds the VIP and is the ingesting leader, and returns that
   * balancer.
   */
  public TestClusterMember awaitServingLeader() {
    return cluster.await(
        "one balancer that holds the address, and leads, and collects",
        () -> {
          List<TestClusterMember> holders = vipHolders(cluster.members());
          return holders.size() == 1 && isIngesting(holders.get(0))
              ? Optional.of(holders.get(0))
              : Optional.empty();
        });
  }

  public static boolean isIngesting(TestClusterMember member) {
    return member.status().filter(s -> s.path("state").asText().equals("INGESTING")).isPresent();
  }

  /** Returns the client addresses in the member's xt_recent table. */
  List<String> recentAddresses(TestClusterMember member) {
    try {
      return Files.readAllLines(network.namespaceOf(member).recentTablesDirectory().resolve(TABLE))
          .stream()
          .map(row -> row.split(" ")[0].substring("src=".length()))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the simulator of the HTTP listener of the member's Pound. */
  PoundHttpSimulator poundHttpListener(TestClusterMember member) {
    return http.get(member);
  }

  /** Kills the member's simulated Pound and its HTTP listener. */
  void killPound(TestClusterMember member) throws InterruptedException {
    poundHttpListener(member).close();
    member.pound(FARM).kill();
  }

  /** Starts the member's simulated Pound and its HTTP listener. */
  void startPound(TestClusterMember member) throws IOException {
    member.pound(FARM).start();
    poundHttpListener(member).start();
  }

  /**
   * Runs the ExecStopPost command of deploy/systemd/ssyncd.service, as systemd does after the
   * member's daemon exits.
   */
  void runExecStopPost(TestClusterMember member) throws IOException {
    runExecStopPostOnTrackFile(member.keepalivedTrackFile());
  }

  /** Runs the systemd unit's ExecStopPost command on the given keepalived track file. */
  public static void runExecStopPostOnTrackFile(Path trackFile) throws IOException {
    String line =
        Files.readAllLines(Path.of("..", "deploy", "systemd", "ssyncd.service")).stream()
            .filter(each -> each.startsWith("ExecStopPost=-/bin/sh -c '"))
            .findFirst()
            .orElseThrow();
    String script = line.substring(line.indexOf('\'') + 1, line.lastIndexOf('\''));
    // systemd unescapes a double backslash to a single backslash.
    String here = script.replace("\\\\", "\\").replace("/run/ssyncd/ready", trackFile.toString());
    ExternalCommand.run(List.of("/bin/sh", "-c", here)).assertSuccess();
  }

  /**
   * Simulates a host crash: kills the daemon, Pound and keepalived at once, and disconnects the
   * host's network.
   */
  public void crashHost(TestClusterMember member) throws Exception {
    List<String> kill = new ArrayList<>(List.of("kill", "-9"));
    kill.add(Long.toString(member.daemonProcess().pid()));
    kill.add(Long.toString(member.pound(FARM).process().pid()));
    kill.add(Long.toString(poundHttpListener(member).pid()));
    keepalived(member).pids().forEach(pid -> kill.add(Long.toString(pid)));
    // Do not wait for the processes to exit, because the test observes the failover from this
    // moment on.
    ExternalCommand.run(kill).assertSuccess();
    network.disconnectFromNetwork(member);
  }

  /**
   * Simulates a reboot: restarts all of the member's processes with empty xt_recent tables, no VIP
   * and no files from /run.
   */
  public void bootHost(TestClusterMember member) throws Exception {
    member.simulatePowerLoss();
    keepalived(member).kill();
    NetworkNamespace host = network.namespaceOf(member);
    if (holdsVip(member)) {
      host.run("ip", "addr", "del", VIP + "/24", "dev", "eth0");
    }
    Files.writeString(host.recentTablesDirectory().resolve(TABLE), "/");
    KeepalivedExample.deleteRunFiles(member);
    network.reconnectToNetwork(member);
    poundHttpListener(member).close();
    startPound(member);
    member.start();
    keepalived(member).start();
  }

  @Override
  public void close() throws Exception {
    keepalived.values().forEach(KeepalivedProcess::close);
    for (PoundHttpSimulator each : http.values()) {
      each.close();
    }
    cluster.close();
    network.close();
  }
}
