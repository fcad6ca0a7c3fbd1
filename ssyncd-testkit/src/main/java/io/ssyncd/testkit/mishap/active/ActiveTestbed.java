package io.ssyncd.testkit.mishap.active;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.mishap.active.Fault.Kind;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Predicate;

/** Three balancers, a host for the clients and a host for three servers, on one bridge. */
final class ActiveTestbed implements AutoCloseable {
  static final int BALANCERS = 3;

  private final BalancerNetwork network;
  private final List<ActiveBalancer> balancers = new ArrayList<>();
  private final Map<Integer, HttpServer> servers = new HashMap<>();
  private final ExecutorService serverThreads = Executors.newCachedThreadPool();
  private boolean closed;

  ActiveTestbed() throws IOException, InterruptedException {
    network = BalancerNetwork.createWithBalancers(BALANCERS + 2);
  }

  /** Starts the servers and the balancers, without waiting for the daemons. */
  synchronized void start(UnpackedDistribution distribution, Path directory)
      throws IOException, InterruptedException {
    clientHost().run("ip", "route", "add", "local", ActiveClients.NETWORK, "dev", "lo");
    // ARP requests must carry the interface's address, not a client's.
    clientHost().run("sh", "-c", "echo 2 >/proc/sys/net/ipv4/conf/all/arp_announce");
    for (String address : ExampleHaproxy.SERVERS) {
      serverHost().run("ip", "address", "add", address + "/24", "dev", "eth0");
    }
    String router = network.hosts().get(BALANCERS).address();
    for (int i = 0; i < BALANCERS; i++) {
      network.namespaces().get(i).run("ip", "route", "add", ActiveClients.NETWORK, "via", router);
      balancers.add(new ActiveBalancer(distribution, network, i, directory));
    }
    applyOnly(List.of(), balancers);
  }

  NetworkNamespace clientHost() {
    return network.namespaces().get(BALANCERS);
  }

  private NetworkNamespace serverHost() {
    return network.namespaces().get(BALANCERS + 1);
  }

  synchronized List<ActiveBalancer> balancers() {
    return List.copyOf(balancers);
  }

  /** Returns whether a fault of a matching kind has the target. */
  static boolean affects(List<Fault> faults, int target, Predicate<Kind> kinds) {
    return faults.stream()
        .anyMatch(fault -> kinds.test(fault.kind()) && fault.targets().contains(target));
  }

  /**
   * Applies these faults and ends all others.
   *
   * @param byRole the balancers in the order of {@link Fault#targets}
   */
  synchronized void applyOnly(List<Fault> faults, List<ActiveBalancer> byRole)
      throws IOException, InterruptedException {
    if (closed) {
      throw new IOException("The testbed has been removed.");
    }
    for (int i = 0; i < ExampleHaproxy.SERVERS.size(); i++) {
      setServerRunning(i, !affects(faults, i, Kind.SERVER_DEAD::equals));
    }
    for (int role = 0; role < BALANCERS; role++) {
      ActiveBalancer balancer = byRole.get(role);
      for (int other = 0; other < BALANCERS; other++) {
        boolean cut =
            affects(faults, role, Kind::partitions) || affects(faults, other, Kind::partitions);
        balancer.setDropsPacketsFrom(byRole.get(other), cut && other != role);
      }
      balancer.setLinkUp(!affects(faults, role, Kind.HOST_KILLED::equals));
      balancer.setDaemon(
          !affects(faults, role, Kind::killsDaemon),
          affects(faults, role, Kind.DAEMON_HUNG::equals));
      balancer.setHaproxyRunning(!affects(faults, role, Kind::killsHaproxy));
      if (affects(faults, role, Kind::reloads)) {
        balancer.reloadHaproxyIfRunning();
      }
    }
  }

  private void setServerRunning(int index, boolean running)
      throws IOException, InterruptedException {
    HttpServer current = servers.get(index);
    if (running && current == null) {
      InetSocketAddress address = new InetSocketAddress(ExampleHaproxy.SERVERS.get(index), 8080);
      HttpServer server = serverHost().callInNamespace(() -> HttpServer.create(address, 512));
      server.setExecutor(serverThreads);
      server.createContext("/", exchange -> respond("web" + (index + 1), exchange));
      server.start();
      servers.put(index, server);
    } else if (!running && current != null) {
      current.stop(0);
      servers.remove(index);
    }
  }

  /** The request's header Login gives the cookie to set, and Delay the response time in ms. */
  private static void respond(String server, HttpExchange exchange) throws IOException {
    try (exchange) {
      String login = exchange.getRequestHeaders().getFirst("Login");
      String delay = exchange.getRequestHeaders().getFirst("Delay");
      if (login != null) {
        exchange.getResponseHeaders().add("Set-Cookie", "SID=" + login);
      }
      Thread.sleep(delay == null ? 0 : Long.parseLong(delay));
      exchange.getResponseHeaders().add("Backend", server);
      exchange.sendResponseHeaders(200, -1);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** May be called twice, and from a shutdown hook. */
  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    balancers.forEach(ActiveBalancer::close);
    servers.values().forEach(server -> server.stop(0));
    serverThreads.shutdownNow();
    try {
      network.close();
    } catch (IOException | InterruptedException e) {
      System.err.println("mishap-drill: The network could not be removed: " + e);
    }
  }
}
