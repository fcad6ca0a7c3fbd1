package io.ssyncd.testkit;

import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A test network around layer 4 balancers that forward packets with kernel rules. It provides a
 * client namespace, a namespace with two backends, and a movable VIP. The addresses match
 * deploy/examples/nftables-farm.nft. Requires root; see {@link NetworkNamespace#isRunningAsRoot}.
 * Not thread-safe.
 */
public final class L4Farm implements AutoCloseable {
  /** The IPv4 and IPv6 client subnets. All of their addresses are local to the client namespace. */
  private static final String CLIENTS4 = "10.9.0.0/16";

  private static final String CLIENTS6 = "2001:db8:9::/64";
  private static final String VIP4 = "10.0.0.100";
  private static final String VIP6 = "2001:db8::100";

  private final List<NetworkNamespace> namespaces = new ArrayList<>();
  private final List<Process> processes = new ArrayList<>();
  private final NetworkNamespace bridges;
  private final NetworkNamespace clients;

  private L4Farm() throws IOException, InterruptedException {
    bridges = createNamespace();
    clients = createNamespace();
  }

  private NetworkNamespace createNamespace() throws IOException, InterruptedException {
    NetworkNamespace made = NetworkNamespace.create();
    namespaces.add(made);
    return made;
  }

  /**
   * Creates the clients and backends and connects them to the balancers. No balancer has the VIP
   * yet.
   */
  public static L4Farm create(List<NetworkNamespace> balancers)
      throws IOException, InterruptedException {
    L4Farm farm = new L4Farm();
    try {
      farm.setUpNetwork(balancers);
      return farm;
    } catch (IOException | InterruptedException | RuntimeException e) {
      farm.close();
      throw e;
    }
  }

  private void setUpNetwork(List<NetworkNamespace> balancers)
      throws IOException, InterruptedException {
    for (String bridge : List.of("front", "back")) {
      bridges.run("ip", "link", "add", bridge, "type", "bridge");
      bridges.run("ip", "link", "set", bridge, "up");
    }
    connectToBridge(clients, "front", "10.0.0.200/24", "2001:db8::200/64");
    for (String network : List.of(CLIENTS4, CLIENTS6)) {
      clients.run("ip", "route", "add", "local", network, "dev", "lo");
    }
    // Let sockets bind to any IPv6 client address. For IPv4, the local routes added above are
    // enough.
    clients.run("sysctl", "-qw", "net.ipv6.ip_nonlocal_bind=1");
    NetworkNamespace backends = createNamespace();
    connectToBridge(backends, "back", "10.1.0.11/24", "2001:db8:1::11/64");
    for (String second : List.of("10.1.0.12/24", "2001:db8:1::12/64")) {
      addOrDeleteIpAddress(backends, "add", second, "back");
    }
    for (int i = 0; i < balancers.size(); i++) {
      NetworkNamespace balancer = balancers.get(i);
      int host = i + 1;
      connectToBridge(balancer, "front", "10.0.0." + host + "/24", "2001:db8::" + host + "/64");
      connectToBridge(balancer, "back", "10.1.0." + host + "/24", "2001:db8:1::" + host + "/64");
      balancer.run("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1");
      balancer.run("ip", "route", "add", CLIENTS4, "via", "10.0.0.200");
      balancer.run("ip", "route", "add", CLIENTS6, "via", "2001:db8::200");
    }
    processes.add(
        L4ClientAndBackendSimulator.start(backends, L4ClientAndBackendSimulator.BACKENDS));
    processes.add(L4ClientAndBackendSimulator.start(clients, L4ClientAndBackendSimulator.CLIENTS));
    for (Process each : processes) {
      String firstLine = each.inputReader(StandardCharsets.US_ASCII).readLine();
      if (!L4ClientAndBackendSimulator.READY.equals(firstLine)) {
        throw new IOException("a host of the farm did not start: " + firstLine);
      }
    }
  }

  /**
   * Connects the host to a bridge with a veth pair. The host's interface is named after the bridge.
   */
  private void connectToBridge(NetworkNamespace host, String bridge, String... addresses)
      throws IOException, InterruptedException {
    String port = bridge + host.name().replaceFirst(".*-", "");
    bridges.run(
        "ip", "link", "add", port, "type", "veth", "peer", "name", bridge, "netns", host.name());
    bridges.run("ip", "link", "set", port, "master", bridge, "up");
    host.run("ip", "link", "set", bridge, "up");
    for (String address : addresses) {
      addOrDeleteIpAddress(host, "add", address, bridge);
    }
  }

  private static void addOrDeleteIpAddress(
      NetworkNamespace host, String addOrDelete, String address, String device)
      throws IOException, InterruptedException {
    List<String> command =
        new ArrayList<>(List.of("ip", "addr", addOrDelete, address, "dev", device));
    if (address.contains(":") && addOrDelete.equals("add")) {
      // Skip duplicate address detection, so that the IPv6 address is usable immediately.
      command.add("nodad");
    }
    host.run(command.toArray(String[]::new));
  }

  public static void loadNftRules(NetworkNamespace balancer, Path rules)
      throws IOException, InterruptedException {
    balancer.run("nft", "-f", rules.toAbsolutePath().toString());
  }

  /** Adds the VIP to the balancer and flushes the clients' neighbour cache. */
  public void assignVip(NetworkNamespace balancer) throws IOException, InterruptedException {
    addOrDeleteIpAddress(balancer, "add", VIP4 + "/32", "front");
    addOrDeleteIpAddress(balancer, "add", VIP6 + "/128", "front");
    clients.run("ip", "neigh", "flush", "all");
  }

  public void releaseVip(NetworkNamespace balancer) throws IOException, InterruptedException {
    addOrDeleteIpAddress(balancer, "del", VIP4 + "/32", "front");
    addOrDeleteIpAddress(balancer, "del", VIP6 + "/128", "front");
  }

  /** Returns the given numbers of IPv4 and IPv6 client addresses, IPv4 first. */
  public static List<String> clientAddresses(int ipv4Count, int ipv6Count) {
    List<String> clients = new ArrayList<>();
    for (int i = 0; i < ipv4Count; i++) {
      clients.add("10.9." + (1 + i / 250) + "." + (1 + i % 250));
    }
    for (int i = 1; i <= ipv6Count; i++) {
      clients.add("2001:db8:9:0:0:0:0:" + Integer.toHexString(i));
    }
    return clients;
  }

  /**
   * Connects to the VIP from each client address in turn.
   *
   * @return the backend that served each client, as the last number of the backend's IP address
   *     ({@code 11} or {@code 12})
   */
  public Map<String, String> probeBackendOfEachClient(List<String> clientAddresses)
      throws IOException {
    Process clientProcess = processes.get(1);
    BufferedWriter requests = clientProcess.outputWriter(StandardCharsets.US_ASCII);
    BufferedReader responses = clientProcess.inputReader(StandardCharsets.US_ASCII);
    Map<String, String> backends = new TreeMap<>();
    for (String client : clientAddresses) {
      requests.write(client + " " + (client.contains(":") ? VIP6 : VIP4) + "\n");
      requests.flush();
      String response = responses.readLine();
      if (response == null || !response.matches("1[12]")) {
        throw new IOException("client " + client + " was not served: " + response);
      }
      backends.put(client, response);
    }
    return backends;
  }

  public static long countClientsWithChangedBackend(
      Map<String, String> before, Map<String, String> after) {
    return before.entrySet().stream()
        .filter(client -> !client.getValue().equals(after.get(client.getKey())))
        .count();
  }

  @Override
  public void close() throws IOException, InterruptedException {
    for (Process process : processes) {
      process.destroyForcibly().waitFor();
    }
    for (NetworkNamespace namespace : namespaces) {
      namespace.close();
    }
  }
}
