package io.ssyncd.demo;

import com.sun.net.httpserver.HttpServer;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Compares ssyncd with plain peers, using real HAProxy processes. */
public final class HaproxyDemo {
  private static final int CLIENTS = 1200;
  private static final int BACKENDS = 3;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final long POLL_INTERVAL_MS = 20;

  private final PrintStream out;
  private final List<HttpServer> backends = new CopyOnWriteArrayList<>();
  private final List<HaproxyDemoBalancer> started = new CopyOnWriteArrayList<>();

  private record MovedClients(long afterFailover, long afterRestart) {}

  private interface BalancerCheck {
    boolean holds(HaproxyDemoBalancer balancer) throws IOException;
  }

  private interface Comparison {
    /** Returns whether ssyncd behaved as promised. */
    boolean runIn(Path directory) throws IOException, InterruptedException, LogRefusedException;
  }

  public HaproxyDemo(PrintStream out) {
    this.out = out;
  }

  /** Runs the failover demo, and returns 0 if no client moved with ssyncd, otherwise 1. */
  public int runFailover() throws IOException, InterruptedException {
    return run(this::compareFailovers);
  }

  /** Lets all balancers serve, and returns 0 if ssyncd shared the limit and settled conflicts. */
  public int runActiveActive() throws IOException, InterruptedException {
    return run(this::compareActiveActive);
  }

  private int run(Comparison comparison) throws IOException, InterruptedException {
    Path directory = Files.createTempDirectory("ssyncd-demo");
    Runtime.getRuntime()
        .addShutdownHook(Threads.newThread("ssyncd-demo-cleanup", () -> cleanUp(directory)));
    try {
      return comparison.runIn(directory) ? 0 : 1;
    } catch (IOException | LogRefusedException e) {
      out.println("The demo cannot continue. " + e.getMessage());
      return 1;
    } finally {
      cleanUp(directory);
    }
  }

  private boolean compareFailovers(Path directory)
      throws IOException, InterruptedException, LogRefusedException {
    startBackends();
    MovedClients plain =
        injectFaults(
            createBalancers(directory, /* withSsyncd= */ false, /* activeActive= */ false));
    MovedClients ssyncd =
        injectFaults(createBalancers(directory, /* withSsyncd= */ true, /* activeActive= */ false));
    out.println();
    printRow("Clients that moved, of %,d".formatted(CLIENTS), "plain peers", "ssyncd");
    printRow("The serving balancer is killed", plain.afterFailover(), ssyncd.afterFailover());
    printRow("Everything is restarted", plain.afterRestart(), ssyncd.afterRestart());
    return ssyncd.afterFailover() + ssyncd.afterRestart() == 0;
  }

  private boolean compareActiveActive(Path directory)
      throws IOException, InterruptedException, LogRefusedException {
    ActiveActiveTraffic.Result plain =
        serveOnAll(createBalancers(directory, /* withSsyncd= */ false, /* activeActive= */ true));
    ActiveActiveTraffic.Result ssyncd =
        serveOnAll(createBalancers(directory, /* withSsyncd= */ true, /* activeActive= */ true));
    ActiveActiveTraffic.printComparison(out, plain, ssyncd);
    return ssyncd.sharesLimitAndSettles();
  }

  private ActiveActiveTraffic.Result serveOnAll(List<HaproxyDemoBalancer> balancers)
      throws IOException, InterruptedException, LogRefusedException {
    HaproxyDemoBalancer unused = startAll(balancers);
    for (HaproxyDemoBalancer each : balancers) {
      await(List.of(each), "started", its -> its.haproxy.entryCount() >= 0);
    }
    ActiveActiveTraffic.Result result =
        new ActiveActiveTraffic(balancers.stream().map(each -> each.haproxy).toList()).measure(out);
    balancers.forEach(HaproxyDemoBalancer::crash);
    return result;
  }

  private void printRow(String event, Object plain, Object ssyncd) {
    out.printf("%-32s %12s %8s%n", event, plain, ssyncd);
  }

  private void startBackends() throws IOException {
    for (int i = 1; i <= BACKENDS; i++) {
      String name = "web" + i;
      HttpServer backend =
          HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
      backend.createContext(
          "/",
          exchange -> {
            try (exchange) {
              exchange.getResponseHeaders().set("Backend", name);
              exchange.sendResponseHeaders(200, -1);
            }
          });
      backend.start();
      backends.add(backend);
    }
  }

  private List<HaproxyDemoBalancer> createBalancers(
      Path parent, boolean withSsyncd, boolean activeActive) throws IOException {
    out.printf("Three HAProxy processes with %s:%n", withSsyncd ? "ssyncd" : "plain peers");
    Path directory = parent.resolve(withSsyncd ? "ssyncd" : "plain");
    String servers =
        backends.stream()
            .map(each -> "  server web%1$s 127.0.0.1:%1$s\n".formatted(each.getAddress().getPort()))
            .collect(Collectors.joining());
    SortedMap<String, LogConfig.MemberAddress> members = Demo.allocateMemberAddresses();
    List<HaproxyDemoBalancer> balancers = new ArrayList<>();
    for (Map.Entry<String, LogConfig.MemberAddress> member : members.entrySet()) {
      Map<String, Path> peers = new TreeMap<>();
      for (String peer : withSsyncd ? Set.of("ssyncd") : members.keySet()) {
        peers.put(peer, DemoHaproxy.peerSocket(directory.resolve(peer)));
      }
      peers.remove(member.getKey());
      Path own = directory.resolve(member.getKey());
      String rules = activeActive ? ActiveActiveTraffic.rules(own) : servers;
      DemoHaproxy haproxy = new DemoHaproxy(own, member.getValue().port(), peers, rules);
      balancers.add(
          new HaproxyDemoBalancer(
              own, haproxy, withSsyncd ? members : new TreeMap<>(), activeActive));
    }
    started.addAll(balancers);
    return balancers;
  }

  private MovedClients injectFaults(List<HaproxyDemoBalancer> balancers)
      throws IOException, InterruptedException, LogRefusedException {
    HaproxyDemoBalancer first = startAll(balancers);
    List<String> original = sendRequests(first);
    for (HaproxyDemoBalancer each : balancers) {
      await(List.of(each), "received all entries", its -> its.haproxy.entryCount() == CLIENTS);
    }
    out.printf("  %,d clients used %s. All three stick tables have them.%n", CLIENTS, first.name);

    first.crash();
    HaproxyDemoBalancer second = await(balancers, "took over", HaproxyDemoBalancer::mayServe);
    List<String> afterFailover = sendRequests(second);
    out.printf("  Killed %s. The clients returned through %s.%n", first.name, second.name);

    balancers.forEach(HaproxyDemoBalancer::crash);
    HaproxyDemoBalancer third = startAll(balancers);
    List<String> afterRestart = sendRequests(third);
    out.printf("  Killed and restarted everything. The clients returned through %s.%n", third.name);
    balancers.forEach(HaproxyDemoBalancer::crash);
    return new MovedClients(
        countMoved(original, afterFailover), countMoved(afterFailover, afterRestart));
  }

  /** Starts the balancers, and returns the one that serves. */
  private static HaproxyDemoBalancer startAll(List<HaproxyDemoBalancer> balancers)
      throws IOException, InterruptedException, LogRefusedException {
    for (HaproxyDemoBalancer each : balancers) {
      each.start();
    }
    return await(balancers, "became ready", HaproxyDemoBalancer::mayServe);
  }

  private static HaproxyDemoBalancer await(
      List<HaproxyDemoBalancer> candidates, String event, BalancerCheck check)
      throws IOException, InterruptedException {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (System.nanoTime() - deadline < 0) {
      for (HaproxyDemoBalancer each : candidates) {
        if (check.holds(each)) {
          return each;
        }
      }
      TimeUnit.MILLISECONDS.sleep(POLL_INTERVAL_MS);
    }
    throw new IOException("No balancer " + event + " within " + TIMEOUT.toSeconds() + " s.");
  }

  private static List<String> sendRequests(HaproxyDemoBalancer balancer) throws IOException {
    List<String> reached = new ArrayList<>();
    for (int client = 0; client < CLIENTS; client++) {
      reached.add(balancer.haproxy.request(client));
    }
    return reached;
  }

  private static long countMoved(List<String> before, List<String> after) {
    return IntStream.range(0, CLIENTS).filter(i -> !before.get(i).equals(after.get(i))).count();
  }

  private synchronized void cleanUp(Path directory) {
    started.forEach(HaproxyDemoBalancer::crash);
    backends.forEach(backend -> backend.stop(0));
    backends.clear();
    try {
      if (Files.exists(directory)) {
        OwnFiles.deleteRecursively(directory);
      }
    } catch (IOException e) {
      out.println("The demo could not remove " + directory + ": " + e);
    }
  }
}
