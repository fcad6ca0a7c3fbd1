package example;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.TlsFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/**
 * Three shop servers keep each other's carts: a cluster of three members over TLS, all in this one
 * process. Ends with 0 if every cart was where it belongs, also after the leader went.
 */
public final class Example {
  private static final String CLUSTER = "shop";
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private Example() {}

  public static void main(String[] args) throws Exception {
    Path directory = Files.createTempDirectory("ssyncd-example");
    Path certificates = directory.resolve("tls");
    Authority authority = Authority.create(certificates, CLUSTER);
    var members = new TreeMap<String, MemberAddress>();
    for (String name : List.of("ann", "ben", "cat")) {
      authority.issue(name, 30, certificates);
      members.put(name, new MemberAddress("127.0.0.1", freePort()));
    }

    List<Server> servers = new ArrayList<>();
    try {
      for (String name : members.keySet()) {
        Path own = directory.resolve(name);
        LogConfig log =
            new LogConfig(name, own.resolve("log"), CLUSTER, members)
                .withTls(TlsFiles.in(certificates, name));
        servers.add(new Server(log, own));
      }

      Server first = leaderOf(servers);
      first.carts().change("alice", "two lamps");
      awaitCart(servers, "alice", "two lamps");

      servers.remove(first);
      first.close();
      System.out.println(first.name() + " has stopped.");

      Server next = leaderOf(servers);
      next.carts().change("alice", next.carts().items("alice") + " and a chair");
      awaitCart(servers, "alice", "two lamps and a chair");
    } finally {
      servers.forEach(Server::close);
      delete(directory);
    }
  }

  private static Server leaderOf(List<Server> servers) throws InterruptedException {
    await("a leader", () -> servers.stream().anyMatch(Server::serves));
    Server leader = servers.stream().filter(Server::serves).findFirst().orElseThrow();
    System.out.println(leader.name() + " is the leader and replicates cart changes.");
    return leader;
  }

  private static void awaitCart(List<Server> servers, String customer, String items)
      throws InterruptedException {
    for (Server server : servers) {
      await(
          customer + "'s cart on " + server.name(),
          () -> server.carts().items(customer).equals(items));
      System.out.println(server.name() + ": the cart of " + customer + " contains " + items + ".");
    }
  }

  private static void await(String what, BooleanSupplier holds) throws InterruptedException {
    long end = System.nanoTime() + PATIENCE.toNanos();
    while (!holds.getAsBoolean()) {
      if (System.nanoTime() - end > 0) {
        throw new IllegalStateException("Timed out waiting for " + what);
      }
      Thread.sleep(20);
    }
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }

  private static int freePort() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }
}
