package io.ssyncd.system.keepalived;

import io.ssyncd.system.Farms;
import io.ssyncd.system.PoundHttpSimulator;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonMember;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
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
 * Three balancers apart, each with a daemon, a Pound, kernel tables, and a real keepalived that is
 * configured as the example under deploy/keepalived says, but for names and addresses. Used by one
 * thread.
 */
public final class VipCluster implements AutoCloseable {
  public static final String FARM = "f1";
  public static final String TABLE = "T4";

  static final Path EXAMPLES = Path.of("..", "deploy", "keepalived");
  private static final String VIP = KeepalivedExample.VIP;

  private final BalancerNetwork network;
  private final DaemonCluster cluster;
  private final KeepalivedExample example;
  private final Map<DaemonMember, KeepalivedProcess> keepalived = new LinkedHashMap<>();
  private final Map<DaemonMember, PoundHttpSimulator> http = new LinkedHashMap<>();

  /**
   * Nothing runs yet.
   *
   * @param example the file of deploy/keepalived
   * @param lines of every daemon's configuration, beside the address and the FIFO
   */
  public VipCluster(Path directory, String example, String... lines) throws Exception {
    this(directory, new KeepalivedExample(Files.readString(EXAMPLES.resolve(example))), lines);
  }

  VipCluster(Path directory, KeepalivedExample example, String... lines) throws Exception {
    this.example = example;
    this.network = BalancerNetwork.of(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.createRecentTable(TABLE, false);
    }
    ClusterSpec spec =
        ClusterSpec.in(directory)
            .onHosts(network.hosts())
            .defaultElectionTimeout()
            .enableRecent()
            .farm(FARM, Farms.LASTING);
    for (String line : lines) {
      spec.addConfigLine(line);
    }
    KeepalivedExample.configureVipTracking(spec);
    this.cluster = spec.build();
    for (DaemonMember member : cluster.members()) {
      keepalived.put(
          member,
          new KeepalivedProcess(network.of(member), member.directory().resolve("keepalived")));
    }
  }

  public DaemonCluster cluster() {
    return cluster;
  }

  public BalancerNetwork network() {
    return network;
  }

  KeepalivedProcess keepalived(DaemonMember member) {
    return keepalived.get(member);
  }

  /** The logs of all keepaliveds, for people. */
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

  /** Everything on every balancer, at once; the first has the highest priority. */
  public void start() throws IOException {
    for (DaemonMember member : cluster.members()) {
      http.put(
          member,
          new PoundHttpSimulator(
              member.host(), KeepalivedExample.createPoundExecutableLink(member)));
    }
    cluster.startPounds().start();
    for (DaemonMember member : cluster.members()) {
      configure(member, KeepalivedExample.EXAMPLE_PRIORITY - cluster.members().indexOf(member));
      keepalived(member).start();
    }
  }

  /** What the example says of a balancer's priority, for its next start or reload. */
  void configure(DaemonMember member, int priority) {
    keepalived(member).configure(example.configFor(member, priority));
  }

  /** Whether the address is on that balancer, as its kernel sees it. */
  boolean holdsVip(DaemonMember member) {
    try {
      Path tables = Path.of("/proc", Long.toString(network.of(member).pid()), "net", "fib_trie");
      return Files.readString(tables).contains(" " + VIP + "\n");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Those of these that hold the address. */
  List<DaemonMember> vipHolders(List<DaemonMember> of) {
    return of.stream().filter(this::holdsVip).toList();
  }

  /** Waits until one balancer alone holds the address, and collects; returns it. */
  public DaemonMember awaitMaster() {
    return cluster.await(
        "one balancer that holds the address, and leads, and collects",
        () -> {
          List<DaemonMember> holders = vipHolders(cluster.members());
          return holders.size() == 1 && isIngesting(holders.get(0))
              ? Optional.of(holders.get(0))
              : Optional.empty();
        });
  }

  public static boolean isIngesting(DaemonMember member) {
    return member.status().filter(s -> s.path("state").asText().equals("INGESTING")).isPresent();
  }

  /** The addresses in a balancer's kernel table. */
  List<String> entries(DaemonMember member) {
    try {
      return Files.readAllLines(network.of(member).recentTablesDirectory().resolve(TABLE)).stream()
          .map(row -> row.split(" ")[0].substring("src=".length()))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Where its Pound answers clients. */
  PoundHttpSimulator http(DaemonMember member) {
    return http.get(member);
  }

  /** {@code kill -9} to all of its Pound. */
  void killPound(DaemonMember member) throws InterruptedException {
    http(member).close();
    member.pound(FARM).kill();
  }

  /** Starts its Pound again. */
  void startPound(DaemonMember member) throws IOException {
    member.pound(FARM).start();
    http(member).start();
  }

  /** What systemd does when the daemon has ended, by the unit of deploy/systemd. */
  void runExecStopPost(DaemonMember member) throws IOException {
    runExecStopPostOnTrackFile(member.trackFile());
  }

  /** As {@link #runExecStopPost}, of a daemon with this track file. */
  public static void runExecStopPostOnTrackFile(Path trackFile) throws IOException {
    String line =
        Files.readAllLines(Path.of("..", "deploy", "systemd", "ssyncd.service")).stream()
            .filter(each -> each.startsWith("ExecStopPost=-/bin/sh -c '"))
            .findFirst()
            .orElseThrow();
    String script = line.substring(line.indexOf('\'') + 1, line.lastIndexOf('\''));
    // systemd takes two backslashes for one.
    String here = script.replace("\\\\", "\\").replace("/run/ssyncd/ready", trackFile.toString());
    ExternalCommand.run(List.of("/bin/sh", "-c", here)).assertSuccess();
  }

  /** The machine dies: its daemon, Pound and keepalived at once, and its network with them. */
  public void crashHost(DaemonMember member) throws Exception {
    List<String> kill = new ArrayList<>(List.of("kill", "-9"));
    kill.add(Long.toString(member.daemon().pid()));
    kill.add(Long.toString(member.pound(FARM).process().pid()));
    kill.add(Long.toString(http(member).pid()));
    keepalived(member).pids().forEach(pid -> kill.add(Long.toString(pid)));
    // Nobody waits for their ends here: what happens meanwhile is what is looked at.
    ExternalCommand.run(kill).assertSuccess();
    network.isolate(member);
  }

  /** The machine boots: its memory, kernel tables, addresses and /run are empty. */
  public void bootHost(DaemonMember member) throws Exception {
    member.losePower();
    keepalived(member).kill();
    NetworkNamespace host = network.of(member);
    if (holdsVip(member)) {
      host.run("ip", "addr", "del", VIP + "/24", "dev", "eth0");
    }
    Files.writeString(host.recentTablesDirectory().resolve(TABLE), "/");
    Files.deleteIfExists(member.trackFile());
    Files.deleteIfExists(KeepalivedExample.fifo(member));
    network.reconnect(member);
    http(member).close();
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
