package io.ssyncd.testkit;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The host on which a member of a test cluster runs.
 *
 * @param address the IP address on which the member listens for Raft traffic
 * @param commandPrefix the prefix that runs a command on this host, such as {@code ip netns exec
 *     NAME}
 */
public record Host(String address, List<String> commandPrefix) {
  /** The Raft port. All members can use the same port because their addresses differ. */
  public static final int PORT = 7777;

  private static final int TRIES = 100;

  public Host {
    commandPrefix = List.copyOf(commandPrefix);
  }

  /**
   * Returns hosts with distinct, unused loopback addresses. This avoids guessing free ports, and
   * exposes code that wrongly binds to all addresses.
   *
   * @param count the number of hosts, at most 250
   */
  public static List<Host> createLoopbackHosts(int count) {
    ThreadLocalRandom random = ThreadLocalRandom.current();
    for (int i = 0; i < TRIES; i++) {
      String network = "127." + random.nextInt(1, 255) + "." + random.nextInt(256) + ".";
      List<Host> hosts = new ArrayList<>();
      for (int host = 1; host <= count; host++) {
        hosts.add(new Host(network + host, List.of()));
      }
      if (hosts.stream().allMatch(Host::isRaftPortFree)) {
        return hosts;
      }
    }
    throw new IllegalStateException("no free loopback addresses for port " + PORT);
  }

  private boolean isRaftPortFree() {
    try (ServerSocket probe = new ServerSocket()) {
      probe.bind(new InetSocketAddress(InetAddress.getByName(address), PORT));
      return true;
    } catch (IOException taken) {
      return false;
    }
  }

  public List<String> buildCommandLineToRunOnHost(String... programAndArguments) {
    List<String> command = new ArrayList<>(commandPrefix);
    command.addAll(List.of(programAndArguments));
    return command;
  }
}
