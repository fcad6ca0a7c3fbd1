package io.ssyncd.testkit;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A test network in which each balancer has its own network namespace and kernel tables. A bridge
 * in a separate namespace connects them. Requires root; see {@link
 * NetworkNamespace#isRunningAsRoot}.
 */
public final class BalancerNetwork implements AutoCloseable {
  /** Prefix of all IP addresses in this network. The balancers use the lowest host numbers. */
  public static final String PREFIX = "10.213.0.";

  private static final String NETMASK = "/24";

  private final NetworkNamespace bridge;
  private final List<NetworkNamespace> namespaces = new ArrayList<>();

  private BalancerNetwork(NetworkNamespace bridge) {
    this.bridge = bridge;
  }

  /** Creates a network with the given number of balancers, at 10.213.0.1 and upwards. */
  public static BalancerNetwork createWithBalancers(int balancerCount)
      throws IOException, InterruptedException {
    BalancerNetwork network = new BalancerNetwork(NetworkNamespace.create());
    try {
      network.bridge.run("ip", "link", "add", "br0", "type", "bridge");
      network.bridge.run("ip", "link", "set", "br0", "up");
      for (int i = 1; i <= balancerCount; i++) {
        network.addBalancer(i);
      }
      return network;
    } catch (IOException | InterruptedException | RuntimeException e) {
      network.close();
      throw e;
    }
  }

  private void addBalancer(int number) throws IOException, InterruptedException {
    NetworkNamespace balancer = NetworkNamespace.create();
    namespaces.add(balancer);
    String port = "port" + number;
    bridge.run(
        "ip",
        "link",
        "add",
        port,
        "type",
        "veth",
        "peer",
        "name",
        "eth0",
        "netns",
        balancer.name());
    bridge.run("ip", "link", "set", port, "master", "br0", "up");
    balancer.run("ip", "addr", "add", PREFIX + number + NETMASK, "dev", "eth0");
    balancer.run("ip", "link", "set", "eth0", "up");
  }

  /**
   * Connects this process's network namespace to the bridge and gives it the addresses. The process
   * should run in a private namespace ({@code unshare -n}).
   */
  public void connectTestProcessToBridge(Iterable<String> addresses)
      throws IOException, InterruptedException {
    String pid = Long.toString(ProcessHandle.current().pid());
    bridge.run("ip", "link", "add", "port0", "type", "veth", "peer", "name", "eth0", "netns", pid);
    bridge.run("ip", "link", "set", "port0", "master", "br0", "up");
    ExternalCommand.run(List.of("ip", "link", "set", "lo", "up")).assertSuccess();
    ExternalCommand.run(List.of("ip", "link", "set", "eth0", "up")).assertSuccess();
    for (String address : addresses) {
      ExternalCommand.run(List.of("ip", "addr", "add", address + NETMASK, "dev", "eth0"))
          .assertSuccess();
    }
  }

  public List<NetworkNamespace> namespaces() {
    return List.copyOf(namespaces);
  }

  public List<Host> hosts() {
    List<Host> hosts = new ArrayList<>();
    for (NetworkNamespace namespace : namespaces) {
      hosts.add(
          new Host(PREFIX + (hosts.size() + 1), List.of("ip", "netns", "exec", namespace.name())));
    }
    return hosts;
  }

  public NetworkNamespace namespaceOf(TestClusterMember member) {
    return namespaces.get(
        hosts().stream().map(Host::address).toList().indexOf(member.host().address()));
  }

  /** Sets the balancer's bridge port up or down. */
  public void setLinkUp(NetworkNamespace balancer, boolean connected)
      throws IOException, InterruptedException {
    String port = "port" + (namespaces.indexOf(balancer) + 1);
    bridge.run("ip", "link", "set", port, connected ? "up" : "down");
  }

  /**
   * Connects a balancer with an empty ARP table, like a host that has just booted. An entry that
   * stayed unresolved during the outage would delay its first packets by up to a second. A new
   * HAProxy marks a server down after one failed check, and then moves that server's clients.
   */
  public void connectAfterBoot(NetworkNamespace balancer) throws IOException, InterruptedException {
    setLinkUp(balancer, true);
    balancer.run("ip", "neighbour", "flush", "dev", "eth0");
  }

  public void disconnectFromNetwork(TestClusterMember member)
      throws IOException, InterruptedException {
    setLinkUp(namespaceOf(member), false);
  }

  public void reconnectToNetwork(TestClusterMember member)
      throws IOException, InterruptedException {
    setLinkUp(namespaceOf(member), true);
  }

  /** Drops all packets from the sender to the receiver. The opposite direction is unaffected. */
  public void dropPackets(TestClusterMember sender, TestClusterMember receiver)
      throws IOException, InterruptedException {
    addOrDeleteDropRule("-A", sender, receiver);
  }

  public void stopDroppingPackets(TestClusterMember sender, TestClusterMember receiver)
      throws IOException, InterruptedException {
    addOrDeleteDropRule("-D", sender, receiver);
  }

  private void addOrDeleteDropRule(
      String iptablesOperation, TestClusterMember sender, TestClusterMember receiver)
      throws IOException, InterruptedException {
    String from = sender.host().address();
    namespaceOf(receiver)
        .run("iptables-legacy", "-w", iptablesOperation, "INPUT", "-s", from, "-j", "DROP");
  }

  /**
   * Takes the member's link down and up repeatedly, and returns with the link up.
   *
   * @param phaseDuration the duration of each down phase and each up phase
   */
  public void flapLink(TestClusterMember member, int times, Duration phaseDuration)
      throws IOException, InterruptedException {
    String port = "port" + (namespaces.indexOf(namespaceOf(member)) + 1);
    String seconds = "%d.%03d".formatted(phaseDuration.toSeconds(), phaseDuration.toMillisPart());
    bridge.run(
        "bash",
        "-c",
        "for i in $(seq %1$d); do ip link set %2$s down; sleep %3$s; ip link set %2$s up; sleep %3$s; done"
            .formatted(times, port, seconds));
  }

  @Override
  public void close() throws IOException, InterruptedException {
    for (NetworkNamespace namespace : namespaces) {
      namespace.close();
    }
    bridge.close();
  }
}
