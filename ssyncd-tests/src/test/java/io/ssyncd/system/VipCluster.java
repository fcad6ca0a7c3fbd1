package io.ssyncd.system;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.Member;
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
final class VipCluster implements AutoCloseable {
  static final String FARM = "f1";
  static final String TABLE = "T4";

  static final Path EXAMPLES = Path.of("..", "deploy", "keepalived");
  private static final String VIP = KeepalivedExample.VIP;

  private final BalancerNetwork network;
  private final Cluster cluster;
  private final KeepalivedExample example;
  private final Map<Member, KeepalivedProcess> keepalived = new LinkedHashMap<>();
  private final Map<Member, PoundHttp> http = new LinkedHashMap<>();

  /**
   * Nothing runs yet.
   *
   * @param example the file of deploy/keepalived
   * @param lines of every daemon's configuration, beside the address and the FIFO
   */
  VipCluster(Path directory, String example, String... lines) throws Exception {
    this(directory, new KeepalivedExample(Files.readString(EXAMPLES.resolve(example))), lines);
  }

  VipCluster(Path directory, KeepalivedExample example, String... lines) throws Exception {
    this.example = example;
    this.network = BalancerNetwork.of(3);
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.recentTable(TABLE, false);
    }
    ClusterSpec spec =
        ClusterSpec.in(directory)
            .on(network.hosts())
            .defaultElectionTimeout()
            .recent()
            .farm(FARM, Farms.LASTING);
    for (String line : lines) {
      spec.line(line);
    }
    KeepalivedExample.watchedBy(spec);
    this.cluster = spec.build();
    for (Member member : cluster.members()) {
      keepalived.put(
          member,
          new KeepalivedProcess(network.of(member), member.directory().resolve("keepalived")));
    }
  }

  Cluster cluster() {
    return cluster;
  }

  BalancerNetwork network() {
    return network;
  }

  KeepalivedProcess keepalived(Member member) {
    return keepalived.get(member);
  }

  /** The logs of all keepaliveds, for people. */
  String whatKeepalivedSaid() {
    return keepalived.entrySet().stream()
        .map(each -> Cluster.HEADLINE + each.getKey().name() + "\n" + each.getValue().said())
        .collect(Collectors.joining());
  }

  /** Everything on every balancer, at once; the first has the highest priority. */
  void start() throws IOException {
    for (Member member : cluster.members()) {
      http.put(member, new PoundHttp(member.host(), KeepalivedExample.programOfPound(member)));
    }
    cluster.startPounds().start();
    for (Member member : cluster.members()) {
      configure(member, KeepalivedExample.HIGHEST - cluster.members().indexOf(member));
      keepalived(member).start();
    }
  }

  /** What the example says of a balancer's priority, for its next start or reload. */
  void configure(Member member, int priority) {
    keepalived(member).configure(example.of(member, priority));
  }

  /** Whether the address is on that balancer, as its kernel sees it. */
  boolean holdsVip(Member member) {
    try {
      Path tables = Path.of("/proc", Long.toString(network.of(member).pid()), "net", "fib_trie");
      return Files.readString(tables).contains(" " + VIP + "\n");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Those of these that hold the address. */
  List<Member> holders(List<Member> of) {
    return of.stream().filter(this::holdsVip).toList();
  }

  /** Waits until one balancer alone holds the address, and collects; returns it. */
  Member awaitMaster() {
    return cluster.await(
        "one balancer that holds the address, and leads, and collects",
        () -> {
          List<Member> holders = holders(cluster.members());
          return holders.size() == 1 && ingests(holders.get(0))
              ? Optional.of(holders.get(0))
              : Optional.empty();
        });
  }

  static boolean ingests(Member member) {
    return member.status().filter(s -> s.path("state").asText().equals("INGESTING")).isPresent();
  }

  /** The addresses in a balancer's kernel table. */
  List<String> entries(Member member) {
    try {
      return Files.readAllLines(network.of(member).recentTables().resolve(TABLE)).stream()
          .map(row -> row.split(" ")[0].substring("src=".length()))
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Where its Pound answers clients. */
  PoundHttp http(Member member) {
    return http.get(member);
  }

  /** {@code kill -9} to all of its Pound. */
  void killPound(Member member) throws InterruptedException {
    http(member).close();
    member.pound(FARM).kill();
  }

  /** Starts its Pound again. */
  void startPound(Member member) throws IOException {
    member.pound(FARM).start();
    http(member).start();
  }

  /** What systemd does when the daemon has ended, by the unit of deploy/systemd. */
  void afterItsEnd(Member member) throws IOException {
    afterTheEnd(member.trackFile());
  }

  /** As {@link #afterItsEnd}, of a daemon with this track file. */
  static void afterTheEnd(Path trackFile) throws IOException {
    String line =
        Files.readAllLines(Path.of("..", "deploy", "systemd", "ssyncd.service")).stream()
            .filter(each -> each.startsWith("ExecStopPost=-/bin/sh -c '"))
            .findFirst()
            .orElseThrow();
    String script = line.substring(line.indexOf('\'') + 1, line.lastIndexOf('\''));
    // systemd takes two backslashes for one.
    String here = script.replace("\\\\", "\\").replace("/run/ssyncd/ready", trackFile.toString());
    Command.run(List.of("/bin/sh", "-c", here)).ok();
  }

  /** The machine dies: its daemon, Pound and keepalived at once, and its network with them. */
  void die(Member member) throws Exception {
    List<String> kill = new ArrayList<>(List.of("kill", "-9"));
    kill.add(Long.toString(member.daemon().pid()));
    kill.add(Long.toString(member.pound(FARM).process().pid()));
    kill.add(Long.toString(http(member).pid()));
    keepalived(member).pids().forEach(pid -> kill.add(Long.toString(pid)));
    // Nobody waits for their ends here: what happens meanwhile is what is looked at.
    Command.run(kill).ok();
    network.isolate(member);
  }

  /** The machine boots: its memory, kernel tables, addresses and /run are empty. */
  void boot(Member member) throws Exception {
    member.losePower();
    keepalived(member).kill();
    NetworkNamespace host = network.of(member);
    if (holdsVip(member)) {
      host.run("ip", "addr", "del", VIP + "/24", "dev", "eth0");
    }
    Files.writeString(host.recentTables().resolve(TABLE), "/");
    Files.deleteIfExists(member.trackFile());
    Files.deleteIfExists(KeepalivedExample.fifo(member));
    network.join(member);
    http(member).close();
    startPound(member);
    member.start();
    keepalived(member).start();
  }

  @Override
  public void close() throws Exception {
    keepalived.values().forEach(KeepalivedProcess::close);
    for (PoundHttp each : http.values()) {
      each.close();
    }
    cluster.close();
    network.close();
  }
}
