package io.ssyncd.system.keepalived;

import static org.awaitility.Awaitility.await;

import io.ssyncd.system.PoundHttpSimulator;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Balancers that run a real keepalived with an example from deploy/keepalived, but neither ssyncd
 * nor its check script. A simulator replaces Pound's HTTP listener. Not thread-safe.
 */
final class KeepalivedOnlyCluster implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private final Path directory;
  private final BalancerNetwork network;
  private final List<Host> hosts = new ArrayList<>();

  /** One balancer with its network namespace, keepalived, track file and simulated Pound. */
  record Host(
      NetworkNamespace namespace,
      KeepalivedProcess keepalived,
      Path track,
      PoundHttpSimulator pound) {
    /** Replaces the keepalived track file atomically, as the daemon does. */
    void writeTrackFile(int value) throws IOException {
      Path next = track.resolveSibling("next");
      Files.writeString(next, value + "\n");
      Files.move(next, track, StandardCopyOption.ATOMIC_MOVE);
    }

    boolean holdsVip() {
      try {
        Path routes =
            Path.of("/proc", Long.toString(namespace.namespaceHolderPid()), "net", "fib_trie");
        return Files.readString(routes).contains(" 10.0.0.100\n");
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    /** Returns the number of matches of a regular expression in this host's keepalived log. */
    int countLogMatches(String words) {
      return keepalived.readLog().split(words, -1).length - 1;
    }
  }

  /** Creates and starts the balancers. The first balancer has the highest VRRP priority. */
  KeepalivedOnlyCluster(Path directory, String example, int count) throws Exception {
    this.directory = directory;
    network = BalancerNetwork.createWithBalancers(count);
    String text = Files.readString(VipCluster.EXAMPLES.resolve(example));
    for (int i = 0; i < count; i++) {
      hosts.add(host(i, text));
    }
  }

  private Host host(int number, String example) throws IOException {
    Path own = Files.createDirectories(directory.resolve("lb" + number));
    NetworkNamespace namespace = network.namespaces().get(number);
    Path java =
        Files.createSymbolicLink(own.resolve("java"), Path.of(System.getProperty("java.home")));
    Path pound = java.resolve("bin/java");
    String text =
        example
            .replace("/run/ssyncd", own.toString())
            .replaceAll("(?m)^ +ssyncd_(alive|runs)\n", "")
            .replace(" process pound\n", " process \"" + pound + "\"\n    full_command\n")
            .replace(" priority 103\n", " priority " + (103 - number) + "\n");
    return new Host(
        namespace,
        new KeepalivedProcess(namespace, own).writeConfigFile(text).start(),
        own.resolve("ready"),
        new PoundHttpSimulator(network.hosts().get(number), pound));
  }

  Host host(int number) {
    return hosts.get(number);
  }

  /** Returns the total number of transitions to the VRRP MASTER state on all hosts. */
  int countMasterTransitions() {
    return countLogMatches("Entering MASTER STATE");
  }

  /**
   * Returns the total number of matches of a regular expression in the keepalived logs of all
   * hosts.
   */
  int countLogMatches(String words) {
    return hosts.stream().mapToInt(host -> host.countLogMatches(words)).sum();
  }

  /** Waits until the given host is the only VIP holder. */
  void awaitVipOn(Host on) {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> hosts.stream().allMatch(host -> host.holdsVip() == host.equals(on)));
  }

  @Override
  public void close() throws Exception {
    for (Host host : hosts) {
      host.keepalived().close();
      host.pound().close();
    }
    network.close();
  }
}
