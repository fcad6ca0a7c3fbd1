package io.ssyncd.system.routines;

import static io.ssyncd.testkit.ControlSocketClient.newRequest;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.differential.NameServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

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

  /**
   * Starts all processes.
   *
   * @param resources receives what the caller must close from first to last, even after a failure
   */
  Sites(Path dir, String mode, Deque<AutoCloseable> resources)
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
    }

    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .onHosts(replicated.stream().map(balancer -> balancer.host).toList())
            .electionTimeout(Duration.ofSeconds(2))
            .addConfigLine("haproxy.mode = " + mode)
            .addConfigLine("haproxy.per-host-addresses = [\"nearest*\"]")
            .addConfigLine("haproxy.summed-tables = [small, large]");
    for (int lb : ALL) {
      spec.addMemberConfigLine(name(lb), replicated.get(lb).haproxy.ssyncdSection());
    }
    daemons = spec.build();
    resources.push(daemons);
    for (int lb : ALL) {
      Balancer balancer = replicated.get(lb);
      balancer.useDaemon(daemon(lb));
      balancer.configure("", "");
      balancer.haproxy.start();
    }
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

  void resetOverrides() throws IOException {
    ControlSocketClient.Reply reply =
        daemons.awaitLeader().sendRequest(newRequest("overrides-reset").put("all", true));
    // The exit code is 1 if there were no overrides.
    assertThat(reply.exitCode()).as("overrides reset: %s", reply).isIn(0, 1);
  }
}
