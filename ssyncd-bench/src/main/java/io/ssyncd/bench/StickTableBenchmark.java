package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Measures three members with real HAProxy processes and a stick table of one size: the heap per
 * entry beside that of a Pound session, the refill of a restarted HAProxy, and the ingest rate.
 */
final class StickTableBenchmark {
  private static final int ENTRIES_PER_INGEST_ROUND = 150_000;
  private static final int CONNECTIONS = 4;

  /** Requests for the ingest rate skip the servers, which would otherwise limit that rate. */
  private static final String SECTIONS =
      HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE, "web1", "web2", "web3")
          + """
            acl new req.cook(SID) -m beg secret-session-cookie-2
            http-request track-sc0 req.cook(SID) if new
            http-request return status 200 if new
          """;

  private static final int FIRST_NEW_COOKIE = 1_000_000_000;

  private final Path directory;
  private final int entries;
  private final BenchmarkResults results = new BenchmarkResults();

  StickTableBenchmark(Path directory, int entries) {
    this.directory = directory;
    this.entries = entries;
  }

  void run(int rounds, ObjectNode out) throws IOException {
    ClusterSpec spec =
        SystemBench.baseClusterSpec(directory)
            .useProductionElectionTimeout()
            .addConfigLine("haproxy.max-entries = 2000000");
    try (HaproxyCluster cluster = new HaproxyCluster(spec, SECTIONS)) {
      TestClusterMember leader = cluster.start();
      measureHeap(
          "haproxy",
          cluster.daemons(),
          () -> {
            sendRequests(cluster.haproxy(leader), HaproxyProcess.cookies(0, entries));
            settle(cluster, entries);
          });
      for (int round = 0; round < rounds; round++) {
        measureRefill(cluster);
      }
      for (int round = 0; round < rounds; round++) {
        measureIngest(cluster, round * ENTRIES_PER_INGEST_ROUND);
      }
    }
    measurePoundHeap();
    results.writeToJson(out);
    results.writeRatio(out, "leaderHeapToPound", "haproxyLeaderBytesEach", "poundLeaderBytesEach");
    results.writeRatio(
        out, "followerHeapToPound", "haproxyFollowerBytesEach", "poundFollowerBytesEach");
  }

  private void measurePoundHeap() {
    // Without their CPU limit, the standbys fill their Pounds in seconds instead of minutes.
    ClusterSpec spec =
        SystemBench.threeMemberSpec(directory.resolve("pound"))
            .addConfigLine("follower.cpu-percent = 100");
    try (DaemonCluster daemons = spec.build()) {
      TestClusterMember leader = daemons.startPounds().start().awaitLeader();
      measureHeap(
          "pound",
          daemons,
          () -> {
            leader
                .pound(SystemBench.FARM)
                .simulateClientRequests(
                    SessionKeyGenerator.withPaddedPrefix("heap").prefix(), entries);
            daemons.awaitThat(
                "all sessions in every Pound",
                () ->
                    daemons.members().stream()
                        .allMatch(each -> each.pound(SystemBench.FARM).sessionCount() >= entries));
          });
    }
  }

  private void measureHeap(String kind, DaemonCluster daemons, Runnable fill) {
    long empty = LiveHeapMeter.measureBytes(daemons.followers().get(0));
    fill.run();
    long follower = LiveHeapMeter.measureBytes(daemons.followers().get(0));
    long leader = LiveHeapMeter.measureBytes(daemons.awaitLeader());
    results.add(kind + "FollowerBytesEach", (follower - empty) / (double) entries);
    results.add(kind + "LeaderBytesEach", (leader - empty) / (double) entries);
  }

  /** Measures from the start of the leader's new HAProxy process until it has all entries. */
  private void measureRefill(HaproxyCluster cluster) throws IOException {
    HaproxyProcess haproxy = cluster.haproxy(cluster.awaitHealthy());
    List<String> sample = HaproxyProcess.cookies(0, Math.min(entries, 1200));
    List<String> servers = haproxy.visit(sample);
    haproxy.close();
    long began = System.nanoTime();
    cluster.awaitEntries(haproxy.start(), "shop", entries);
    results.add("refillPerSecond", entries / secondsSince(began));
    cluster.awaitHealthy();
    results.add("secondsUntilHealthyAfterRestart", secondsSince(began));
    if (!haproxy.visit(sample).equals(servers)) {
      throw new IllegalStateException("Clients reached other servers after the refill.");
    }
  }

  /**
   * Measures from the first request until the leader has applied all new entries. The standbys'
   * times end when their replicas have the entries, when their HAProxys have them, and when all
   * members are healthy.
   */
  private void measureIngest(HaproxyCluster cluster, int addedBefore) {
    int first = FIRST_NEW_COOKIE + addedBefore;
    List<String> cookies = HaproxyProcess.cookies(first, first + ENTRIES_PER_INGEST_ROUND);
    int total = entries + addedBefore + cookies.size();
    TestClusterMember leader = cluster.daemons().awaitLeader();
    long began = System.nanoTime();
    sendRequests(cluster.haproxy(leader), cookies);
    long served = System.nanoTime();
    awaitApplied(cluster, leader, total);
    results.add("ingestPerSecond", cookies.size() / secondsSince(began));
    results.add("commitSecondsAfterLastResponse", secondsSince(served));
    cluster.daemons().members().forEach(member -> awaitApplied(cluster, member, total));
    results.add("standbyReplicaSecondsAfterLastResponse", secondsSince(served));
    cluster.proxies().forEach(each -> cluster.awaitEntries(each, "shop", total));
    results.add("standbyHaproxySecondsAfterLastResponse", secondsSince(served));
    cluster.awaitHealthy();
    results.add("standbySecondsAfterLastResponse", secondsSince(served));
  }

  private static void awaitApplied(HaproxyCluster cluster, TestClusterMember member, int count) {
    cluster
        .daemons()
        .awaitThat(
            count + " entries on " + member.name(),
            () -> member.status().orElseThrow().at("/sessions/haproxy/shop").asInt() == count);
  }

  private static void settle(HaproxyCluster cluster, int count) {
    cluster.proxies().forEach(each -> cluster.awaitEntries(each, "shop", count));
    cluster.awaitHealthy();
  }

  static void sendRequests(HaproxyProcess haproxy, List<String> cookies) {
    CompletableFuture<?>[] senders = new CompletableFuture<?>[CONNECTIONS];
    for (int i = 0; i < CONNECTIONS; i++) {
      List<String> share =
          cookies.subList(cookies.size() * i / CONNECTIONS, cookies.size() * (i + 1) / CONNECTIONS);
      senders[i] =
          CompletableFuture.runAsync(
              () -> {
                try {
                  haproxy.visitPipelined(share);
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
              },
              task -> Threads.startDaemon("haproxy-client", task));
    }
    CompletableFuture.allOf(senders).join();
  }

  private static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }
}
