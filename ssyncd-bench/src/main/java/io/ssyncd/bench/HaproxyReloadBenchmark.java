package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyExample;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.awaitility.Awaitility;

/**
 * Reloads the leader's HAProxy under traffic, with the example haproxy.cfg and ssyncd.conf. Counts
 * the clients that change their server, and measures each reload's longest request. That request
 * includes the hold and the time in which no process accepts clients. Requires root.
 */
final class HaproxyReloadBenchmark {
  private static final List<String> NAMES = List.of("lb1", "lb2", "lb3");
  private static final int CONNECTIONS = 4;

  /** Each connection's pause between requests. The longest hold can be missed by this much. */
  private static final Duration THINK_TIME = Duration.ofMillis(5);

  /** The traffic between the end of a hold and the next reload. */
  private static final Duration RELOAD_INTERVAL = Duration.ofSeconds(2);

  private final Path directory;
  private final List<String> cookies;
  private final BenchmarkResults results = new BenchmarkResults();
  private final Set<String> moved = ConcurrentHashMap.newKeySet();
  private final AtomicLong requests = new AtomicLong();
  private final AtomicLong failedRequests = new AtomicLong();
  private final AtomicLong longestNanos = new AtomicLong();
  private volatile boolean finished;

  HaproxyReloadBenchmark(Path directory, int entries) {
    this.directory = directory;
    this.cookies = HaproxyProcess.cookies(0, entries);
  }

  /** Returns whether no client moved and the daemon ended every hold. */
  boolean run(int reloads, ObjectNode out) throws IOException, InterruptedException {
    Path examples = UnpackedDistribution.currentBuild().home().resolve("deploy/examples");
    ClusterSpec spec = SystemBench.baseClusterSpec(directory).useProductionElectionTimeout();
    Map<String, HaproxyProcess> proxies = new LinkedHashMap<>();
    try {
      for (String name : NAMES) {
        HaproxyExample example =
            HaproxyExample.install(examples, directory.resolve("haproxy-" + name));
        spec.addMemberConfigLine(name, example.ssyncdSection());
        HaproxyProcess haproxy = new HaproxyProcess(example.directory());
        proxies.put(name, haproxy);
        Files.writeString(haproxy.configFile(), example.configWithoutNetwork());
        haproxy.start();
      }
      try (DaemonCluster daemons = spec.build()) {
        TestClusterMember leader = daemons.start().awaitLeader();
        HaproxyProcess haproxy = Objects.requireNonNull(proxies.get(leader.name()));
        List<String> servers = haproxy.visit(cookies);
        daemons.awaitRecordCount("haproxy", "shop", cookies.size());
        int timeouts = reloadUnderTraffic(haproxy, servers, reloads);
        out.put("entries", cookies.size());
        out.put("reloads", reloads);
        out.put("requests", requests.get());
        out.put("failedRequests", failedRequests.get());
        out.put("clientsMoved", moved.size());
        out.put("holdsEndedByTimeLimit", timeouts);
        out.put("leaderStayed", daemons.awaitLeader().equals(leader));
        results.writeToJson(out);
        return moved.isEmpty() && timeouts == 0;
      }
    } finally {
      proxies.values().forEach(HaproxyProcess::close);
    }
  }

  /** Returns the number of holds that reached their time limit. */
  private int reloadUnderTraffic(HaproxyProcess haproxy, List<String> servers, int reloads)
      throws IOException, InterruptedException {
    List<CompletableFuture<Void>> connections = new ArrayList<>();
    for (int i = 0; i < CONNECTIONS; i++) {
      Random random = new Random(i);
      connections.add(
          CompletableFuture.runAsync(
              () -> sendRequests(haproxy, servers, random),
              task -> Threads.startDaemon("haproxy-client", task)));
    }
    int timeouts = 0;
    try {
      for (int i = 0; i < reloads; i++) {
        longestNanos.set(0);
        haproxy.reload();
        String filled =
            Awaitility.await("the end of the hold")
                .atMost(DaemonCluster.TIMEOUT)
                .until(
                    () -> haproxy.command("get var proc.ssyncd_filled"),
                    response -> response.contains("value=<"));
        timeouts += filled.contains("value=<0>") ? 1 : 0;
        TimeUnit.MILLISECONDS.sleep(RELOAD_INTERVAL.toMillis());
        results.add("longestHoldSeconds", longestNanos.get() / 1e9);
      }
    } finally {
      finished = true;
    }
    connections.forEach(CompletableFuture::join);
    return timeouts;
  }

  private void sendRequests(HaproxyProcess haproxy, List<String> servers, Random random) {
    while (!finished) {
      int client = random.nextInt(cookies.size());
      long began = System.nanoTime();
      try {
        if (!haproxy.visit(List.of(cookies.get(client))).contains(servers.get(client))) {
          moved.add(cookies.get(client));
        }
      } catch (IOException e) {
        failedRequests.incrementAndGet();
        System.err.println("bench:   A request failed: " + e.getMessage());
      }
      longestNanos.accumulateAndGet(System.nanoTime() - began, Math::max);
      requests.incrementAndGet();
      LockSupport.parkNanos(THINK_TIME.toNanos());
    }
  }
}
