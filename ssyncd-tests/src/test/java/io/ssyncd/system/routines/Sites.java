package io.ssyncd.system.routines;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.differential.NameServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Three balancers with ssyncd and three without, and the machines and the DNS server that they
 * share. The plain balancers know nothing of each other. Balancers are numbered from 0.
 */
final class Sites {
  static final List<Integer> ALL = List.of(0, 1, 2);

  final List<Balancer> replicated = new ArrayList<>();
  final List<Balancer> plain = new ArrayList<>();
  final DaemonCluster daemons;
  final NameServer nameServer;

  private final BalancerNetwork network;
  private final String mode;
  private int marker = 1;

  /**
   * Starts all processes.
   *
   * @param resources receives what the caller must close from first to last, even after a failure
   */
  Sites(Path dir, String mode, UnpackedDistribution release, Deque<AutoCloseable> resources)
      throws IOException, InterruptedException {
    this.mode = mode;
    network = BalancerNetwork.createWithBalancers(7);
    resources.push(network);
    NetworkNamespace farm = network.namespaces().get(6);
    Host farmHost = network.hosts().get(6);
    farm.run("ip", "route", "add", "local", machine(0) + "/26", "dev", "lo");
    nameServer = farm.callInNamespace(() -> new NameServer(farmHost.address()));
    resources.push(nameServer);
    HaproxyProcess machines = new HaproxyProcess(dir.resolve("machines"), farmHost);
    resources.push(machines);
    machines
        .configure(
            """
            listen shop
              bind :80
              http-request return status 200 content-type text/plain lf-string %[dst]
            """)
        .start();

    Path mountPoint = Files.createDirectories(dir.resolve("etc"));
    for (int i = 0; i < 6; i++) {
      Balancer balancer =
          new Balancer(
              dir.resolve((i < 3 ? "haproxy-" : "plain-") + name(i % 3)),
              mountPoint,
              network.namespaces().get(i),
              network.hosts().get(i).address());
      resources.push(balancer.haproxy);
      (i < 3 ? replicated : plain).add(balancer);
      balancer.define("$DNS", farmHost.address() + ":" + nameServer.port());
      balancer.define("$NEAREST", machine(60 + i % 3));
      balancer.beginRound("app");
      balancer.configure("", "");
    }

    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .onHosts(replicated.stream().map(balancer -> balancer.host).toList())
            .electionTimeout(Duration.ofSeconds(2))
            .addConfigLine("haproxy.mode = " + mode)
            .addConfigLine("haproxy.server-states = [\"*\"]")
            .addConfigLine("haproxy.per-host-addresses = [\"nearest*\"]")
            .addConfigLine("haproxy.maps = [\"" + mountPoint + "/*\"]")
            .addConfigLine("haproxy.summed-tables = [small, large]");
    for (int lb : ALL) {
      Balancer balancer = replicated.get(lb);
      balancer.define(
          "$HOLD", "http-request lua.ssyncd-wait unless { var(proc.ssyncd_filled) -m found }");
      spec.addMemberConfigLine(name(lb), balancer.haproxy.start().ssyncdSection());
    }
    daemons = spec.build();
    resources.push(daemons);
    daemons.members().forEach(member -> member.setInstalledDistribution(release));
    daemons.start().awaitLeader();
    replicated.forEach(balancer -> balancer.haproxy.awaitEndOfHold());
  }

  static String name(int lb) {
    return "lb" + (lb + 1);
  }

  /** Returns the address of one of 64 machines, which responds with that address on port 80. */
  static String machine(int number) {
    return BalancerNetwork.PREFIX + (128 + number);
  }

  List<Balancer> pair(int lb) {
    return List.of(plain.get(lb), replicated.get(lb));
  }

  TestClusterMember daemon(int lb) {
    return daemons.members().get(lb);
  }

  /**
   * Cuts a daemon off from the others, or reconnects it. Its HAProxy still reaches the machines.
   */
  void setIsolated(int lb, boolean isolated) throws IOException, InterruptedException {
    for (int other : List.of((lb + 1) % 3, (lb + 2) % 3)) {
      if (isolated) {
        network.dropPackets(daemon(lb), daemon(other));
        network.dropPackets(daemon(other), daemon(lb));
      } else {
        network.stopDroppingPackets(daemon(lb), daemon(other));
        network.stopDroppingPackets(daemon(other), daemon(lb));
      }
    }
  }

  /**
   * Changes a weight and a map entry that no client uses. Their arrival shows that the daemons have
   * polled and replicated, however busy the host is.
   */
  void sendMarkers(List<Integer> balancers) throws IOException {
    marker = marker % 250 + 2;
    for (int lb : balancers) {
      // A reload returns just as ssyncd restores these keys, and HAProxy has no conditional write.
      replicated.get(lb).haproxy.awaitEndOfHold();
      String command = "set map $MARKERS %1$s %2$s; set server markers/%1$s weight %2$s";
      assertThat(replicated.get(lb).send(command.formatted(name(lb), marker))).isEmpty();
    }
  }

  boolean haveMarkersArrived(List<Integer> balancers) throws IOException {
    Pattern current = Pattern.compile("(?m) lb\\d (" + marker + "$|\\S+ \\d+ 0 " + marker + " )");
    for (int lb : balancers) {
      String output = replicated.get(lb).send("show map $MARKERS; show servers state markers");
      if (current.matcher(output).results().count() < 2L * balancers.size()) {
        return false;
      }
    }
    return true;
  }

  List<Integer> servingBalancers() {
    return mode.equals("active-active")
        ? ALL
        : List.of(daemons.members().indexOf(daemons.awaitLeader()));
  }

  /**
   * Returns whether a daemon could still restore any of the bans. The table is named after the
   * flag.
   */
  boolean storesBan(int lb, String flag, List<String> clients) throws IOException {
    return daemon(lb)
        .sendRequest(newRequest("show").put("kind", "haproxy").put("scope", flag))
        .items()
        .stream()
        .map(JsonNode::toString)
        .anyMatch(
            item ->
                clients.stream().anyMatch(client -> item.contains('"' + client + '"'))
                    && item.contains(flag + "=1"));
  }

  /** The guide asks for this before a backend or a file is removed. */
  void resetOverrides() throws IOException {
    execute(newRequest("overrides-reset").put("all", true));
  }

  private void execute(ObjectNode request) throws IOException {
    ControlSocketClient.Reply reply = daemons.awaitLeader().sendRequest(request);
    assertThat(reply.exitCode()).as("%s: %s", request, reply).isZero();
  }
}
