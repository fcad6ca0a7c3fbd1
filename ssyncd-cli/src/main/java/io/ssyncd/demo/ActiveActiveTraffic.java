package io.ssyncd.demo;

import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** Sends each client's requests to all balancers at once, and measures how well they agree. */
final class ActiveActiveTraffic {
  private static final int LIMIT = 100;
  private static final int BUSY_CLIENTS = 12;
  private static final int WARM_UP_ENTRIES = 60;
  private static final int TIMED_ENTRIES = 45;
  private static final Duration DELIVERY_TIMEOUT = Duration.ofSeconds(60);

  private final List<DemoHaproxy> balancers;
  private final ExecutorService threads =
      Executors.newCachedThreadPool(Threads.daemonFactory("ssyncd-demo-client"));

  record Result(long admittedAt60, long admittedAt600, long alternating, double medianDelayMs) {
    /** The bound is loose, because the excess over the limit grows with the host's load. */
    boolean sharesLimitAndSettles() {
      return admittedAt60 < 2 * LIMIT && alternating == 0;
    }
  }

  private record Sent(int round, String client, Future<String> future) {
    String response() throws IOException, InterruptedException {
      try {
        return future.get();
      } catch (ExecutionException e) {
        throw new IOException("A request failed: " + e.getCause(), e);
      }
    }
  }

  ActiveActiveTraffic(List<DemoHaproxy> balancers) {
    this.balancers = balancers;
  }

  /**
   * Returns the rules for {@link DemoHaproxy}. Plain peers share the table {@code rates}, and leave
   * {@code rates.others} empty. A tarpit plays the servers, which respond after 150 ms.
   */
  static String rules(Path directory) {
    return """
      http-request return status 200 if { path /known } { req.cook(SID),in_table(shop) }
      http-request return status 404 if { path /known }
      http-request track-sc0 req.cook(SID) table rates if { path /limited }
      http-request set-var(txn.others) req.cook(SID),table_http_req_rate(rates.others)
      http-request deny deny_status 429 if { sc_http_req_rate(0),add(txn.others) gt %2$s }
      http-request return status 200 if { path /limited }
      http-response set-header backend %%s
      server web1 '%1$s'
      server web2 '%1$s'
      server web3 '%1$s'
    frontend web
      bind '%1$s'
      timeout tarpit 150ms
      http-request tarpit deny_status 200 if { path /slow }
      http-request return status 200
    backend rates
      stick-table type string size 1k expire 30s peers balancers store http_req_rate(10s)
    backend rates.others
      stick-table type string size 1k expire 30s peers balancers store http_req_rate(10s)
    """
        .formatted(directory.resolve("web.sock"), LIMIT);
  }

  /** Can be called once. */
  Result measure(PrintStream out) throws IOException, InterruptedException {
    try {
      // The first entries also wait until the peers are connected.
      double unused = medianDelayMs("warm-up", WARM_UP_ENTRIES);
      out.println("  One client sends 300 requests, three at a time, one to each balancer.");
      long admittedAt60 = countAdmitted(60);
      long admittedAt600 = countAdmitted(600);
      out.println("  Busy clients start on all balancers at once. Their 150 ms responses overlap.");
      long alternating = countAlternating();
      out.println("  New clients arrive one by one, and the other balancers learn their entries.");
      return new Result(
          admittedAt60, admittedAt600, alternating, medianDelayMs("new", TIMED_ENTRIES));
    } finally {
      threads.shutdownNow();
    }
  }

  private long countAdmitted(int perSecond) throws IOException, InterruptedException {
    Duration interval = Duration.ofSeconds(balancers.size()).dividedBy(perSecond);
    long admitted = 0;
    for (Sent each : sendRounds("/limited", List.of("rate-" + perSecond), LIMIT, interval)) {
      admitted += isOk(each.response()) ? 1 : 0;
    }
    return admitted;
  }

  /** HAProxy stores the server when it responds, so a slow response writes a losing server back. */
  private long countAlternating() throws IOException, InterruptedException {
    List<String> clients = IntStream.range(0, BUSY_CLIENTS).mapToObj(i -> "busy-" + i).toList();
    Duration interval = Duration.ofMillis(60);
    Map<String, Set<String>> lateServers = new HashMap<>();
    for (Sent each : sendRounds("/slow", clients, 50, interval)) {
      String server = DemoHaproxy.backendOf(each.response());
      if (interval.multipliedBy(each.round()).toSeconds() >= 2) {
        lateServers.computeIfAbsent(each.client(), client -> new HashSet<>()).add(server);
      }
    }
    return lateServers.values().stream().filter(servers -> servers.size() > 1).count();
  }

  /** In each round, every client sends one request to every balancer without waiting for it. */
  private List<Sent> sendRounds(String path, List<String> clients, int rounds, Duration interval)
      throws InterruptedException {
    List<Sent> sent = new ArrayList<>();
    long start = System.nanoTime();
    for (int round = 0; round < rounds; round++) {
      TimeUnit.NANOSECONDS.sleep(start + round * interval.toNanos() - System.nanoTime());
      for (String client : clients) {
        for (DemoHaproxy balancer : balancers) {
          sent.add(new Sent(round, client, threads.submit(() -> balancer.get(path, client))));
        }
      }
    }
    return sent;
  }

  /** Returns the median time from a client's first response until all balancers have its entry. */
  private double medianDelayMs(String prefix, int count) throws IOException, InterruptedException {
    List<Long> delays = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      String unused =
          DemoHaproxy.backendOf(balancers.get(i % balancers.size()).get("/", prefix + i));
      long start = System.nanoTime();
      for (DemoHaproxy balancer : balancers) {
        while (!isOk(balancer.get("/known", prefix + i))) {
          if (System.nanoTime() - start > DELIVERY_TIMEOUT.toNanos()) {
            throw new IOException("An entry did not reach all balancers.");
          }
          TimeUnit.MILLISECONDS.sleep(1);
        }
      }
      delays.add(System.nanoTime() - start);
    }
    return delays.stream().sorted().toList().get(count / 2) / 1e6;
  }

  private static boolean isOk(String response) {
    return response.startsWith("200", "HTTP/1.1 ".length());
  }

  static void printComparison(PrintStream out, Result plain, Result ssyncd) {
    out.printf(
        Locale.ROOT,
        """

                                                              plain peers   ssyncd
        Admitted under a limit of 100, at 60 requests/s       %11d %8d
        Admitted under a limit of 100, at 600 requests/s      %11d %8d
        Busy clients, of 12, that still alternate after 2 s   %11d %8d
        Median time until an entry is on all balancers (ms)   %11.1f %8.1f

        Plain peers deliver an entry sooner, because ssyncd first commits it to its log.
        They overwrite each other's counts, unless you configure one table per balancer.
        """,
        plain.admittedAt60(),
        ssyncd.admittedAt60(),
        plain.admittedAt600(),
        ssyncd.admittedAt600(),
        plain.alternating(),
        ssyncd.alternating(),
        plain.medianDelayMs(),
        ssyncd.medianDelayMs());
  }
}
