package io.ssyncd.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/**
 * A test network with one namespace for a balancer and one for its clients, joined by a veth pair.
 * Connection tracking is enabled on the balancer. Clients have the addresses 10.214.1.1 and
 * upwards. One long-running process sends for all of them, so a packet leaves within a millisecond.
 * Requires root; see {@link NetworkNamespace#isRunningAsRoot}.
 */
public final class ClientNetwork implements AutoCloseable {
  public static final int MAX_CLIENTS = 250;

  private static final String CLIENTS = "10.214.1.";
  private static final String SERVICES = "10.214.2.";

  private final NetworkNamespace balancer;
  private final NetworkNamespace clients;
  private final Process sender;

  private ClientNetwork(NetworkNamespace balancer, NetworkNamespace clients, Process sender) {
    this.balancer = balancer;
    this.clients = clients;
    this.sender = sender;
  }

  public static ClientNetwork createWithClients(int clientCount)
      throws IOException, InterruptedException {
    NetworkNamespace balancer = NetworkNamespace.create();
    NetworkNamespace clients = NetworkNamespace.create();
    balancer.run(
        "ip",
        "link",
        "add",
        "eth0",
        "type",
        "veth",
        "peer",
        "name",
        "eth0",
        "netns",
        clients.name());
    List<String> clientCommands = new ArrayList<>(List.of("link set eth0 up"));
    List<String> balancerCommands = new ArrayList<>(List.of("link set eth0 up"));
    for (int i = 1; i <= clientCount; i++) {
      clientCommands.add("addr add " + CLIENTS + i + "/32 dev eth0");
      balancerCommands.add("addr add " + SERVICES + i + "/32 dev eth0");
    }
    balancerCommands.add("route add " + CLIENTS + "0/24 dev eth0");
    for (int i = 1; i <= clientCount; i++) {
      // Add a route that gives packets for the balancer's i-th service address the source address
      // of client i. One process can thus send as any client, by choosing the destination.
      clientCommands.add("route add " + SERVICES + i + "/32 dev eth0 src " + CLIENTS + i);
    }
    runIpCommands(balancer, balancerCommands);
    runIpCommands(clients, clientCommands);
    balancer.run("iptables-legacy", "-w", "-A", "INPUT", "-m", "conntrack", "--ctstate", "NEW");
    Process sender =
        new ProcessBuilder(
                "ip",
                "netns",
                "exec",
                clients.name(),
                "bash",
                "-c",
                "while read -r to; do echo > /dev/udp/$to/9; done")
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    return new ClientNetwork(balancer, clients, sender);
  }

  private static void runIpCommands(NetworkNamespace namespace, List<String> commands)
      throws IOException, InterruptedException {
    Path batch = Files.createTempFile("ssyncd-ip", ".batch");
    try {
      Files.write(batch, commands);
      String unused = namespace.run("ip", "-batch", batch.toString());
    } finally {
      Files.delete(batch);
    }
  }

  public NetworkNamespace balancerNamespace() {
    return balancer;
  }

  /** Numbering starts at 1. */
  public static String clientAddress(int number) {
    return CLIENTS + number;
  }

  /** Sends a UDP packet from the given client to the balancer's discard port. */
  public void sendPacket(int clientNumber) {
    try {
      sender
          .getOutputStream()
          .write((SERVICES + clientNumber + "\n").getBytes(StandardCharsets.US_ASCII));
      sender.getOutputStream().flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Writes a script that runs conntrack in the balancer's namespace, and returns its path. */
  public Path writeConntrackWrapperScript(Path directory) throws IOException {
    Path script = directory.resolve("conntrack-of-" + balancer.name());
    Files.writeString(
        script, "#!/bin/sh\nexec ip netns exec " + balancer.name() + " conntrack \"$@\"\n");
    return Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
  }

  @Override
  public void close() throws IOException, InterruptedException {
    sender.destroyForcibly().waitFor();
    clients.close();
    balancer.close();
  }
}
