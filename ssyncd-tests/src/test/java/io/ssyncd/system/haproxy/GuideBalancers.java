package io.ssyncd.system.haproxy;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Three balancers with HAProxy, keepalived and ssyncd, configured as docs/guides/haproxy.md says.
 */
final class GuideBalancers implements AutoCloseable {
  static final int COUNT = 3;

  private final BalancerNetwork network;
  private final DaemonCluster daemons;
  private final List<Balancer> balancers = new ArrayList<>();

  /** One host and its services. */
  record Balancer(
      NetworkNamespace namespace,
      TestClusterMember member,
      ExampleHaproxy haproxy,
      KeepalivedProcess keepalived) {
    boolean holdsVip() {
      try {
        return Files.readString(
                Path.of("/proc/" + namespace.namespaceHolderPid() + "/net/fib_trie"))
            .contains(" " + KeepalivedExample.VIP + "\n");
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    boolean isHealthy() {
      try {
        return member.sendRequest(ControlSocketClient.newRequest("status")).exitCode() == 0;
      } catch (IOException starting) {
        return false;
      }
    }

    void killProcesses() {
      member.close();
      keepalived.close();
      haproxy.close();
    }
  }

  /** Configures the network's first three hosts, and starts nothing. */
  GuideBalancers(BalancerNetwork network, Path directory, String... configLines)
      throws IOException {
    this.network = network;
    UnpackedDistribution distribution = UnpackedDistribution.currentBuild();
    ClusterSpec spec =
        ClusterSpec.inDirectory(directory)
            .onHosts(network.hosts().subList(0, COUNT))
            .enableTls()
            .useProductionElectionTimeout()
            .addConfigLine("promotion.gate = strict");
    KeepalivedExample.configureDaemonsToMonitorVip(spec);
    for (String line : configLines) {
      spec.addConfigLine(line);
    }
    List<ExampleHaproxy> proxies = new ArrayList<>();
    for (int i = 0; i < COUNT; i++) {
      String name = "lb" + (i + 1);
      Path chroot = directory.resolve(name + "-haproxy");
      proxies.add(new ExampleHaproxy(distribution, network.namespaces().get(i), chroot, 80, "SID"));
      spec.addMemberConfigLine(name, proxies.get(i).ssyncdSection());
    }
    daemons = spec.build();
    Path file = distribution.home().resolve("deploy/keepalived/vip-follows-leader-no-pound.conf");
    KeepalivedExample example = new KeepalivedExample(Files.readString(file));
    for (int i = 0; i < COUNT; i++) {
      TestClusterMember member = daemons.members().get(i);
      NetworkNamespace namespace = network.namespaceOf(member);
      KeepalivedProcess keepalived =
          new KeepalivedProcess(namespace, member.directory().resolve("keepalived"))
              .writeConfigFile(
                  example
                      .buildConfigText(member, KeepalivedExample.EXAMPLE_PRIORITY - i)
                      .replace(
                          "/run/haproxy/admin.sock",
                          proxies.get(i).process().adminSocket().toString()));
      balancers.add(new Balancer(namespace, member, proxies.get(i), keepalived));
    }
  }

  List<Balancer> all() {
    return List.copyOf(balancers);
  }

  DaemonCluster daemons() {
    return daemons;
  }

  /** Starts the hosts' services, without waiting until ssyncd is ready. */
  void boot(List<Balancer> hosts) throws Exception {
    for (Balancer host : hosts) {
      network.connectAfterBoot(host.namespace());
      host.haproxy().start();
      host.keepalived().start();
      host.member().start();
    }
  }

  /**
   * Disconnects the hosts, kills their processes, and removes the VIP and the files of /run. Unlike
   * in a real power failure, the page cache survives.
   */
  void cutPower(List<Balancer> hosts) throws Exception {
    for (Balancer host : hosts) {
      network.setLinkUp(host.namespace(), false);
    }
    hosts.forEach(Balancer::killProcesses);
    for (Balancer host : hosts) {
      removeVipAndRunFiles(host);
    }
  }

  static void removeVipAndRunFiles(Balancer host) throws Exception {
    host.namespace()
        .run("ip", "address", "flush", "dev", "eth0", "to", KeepalivedExample.VIP + "/32");
    KeepalivedExample.deleteRunFiles(host.member());
  }

  /** Waits until all members are healthy and only the leader holds the VIP. Returns the leader. */
  Balancer awaitHealthy() {
    return daemons.await(
        "healthy members, and the VIP on the leader",
        () -> {
          Balancer leader = balancers.get(daemons.members().indexOf(daemons.awaitLeader()));
          boolean healthy = balancers.stream().allMatch(Balancer::isHealthy);
          return healthy && vipHolders().equals(List.of(leader))
              ? Optional.of(leader)
              : Optional.empty();
        });
  }

  /** Waits until the balancer reports the warning and another one holds the VIP. */
  void awaitVipMoveFrom(Balancer faulty, String warning) {
    daemons.awaitThat("the warning " + warning, () -> faulty.member().hasWarning(warning));
    daemons.awaitThat(
        "the VIP on another balancer", () -> !faulty.holdsVip() && vipHolders().size() == 1);
  }

  private List<Balancer> vipHolders() {
    return balancers.stream().filter(Balancer::holdsVip).toList();
  }

  @Override
  public void close() {
    balancers.forEach(Balancer::killProcesses);
  }
}
