package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Measures how many new sessions per second three members replicate, and compares the rate with
 * HAProxy peers and etcd. The products run one after another on the same machine, with the same
 * keys. Each product is restarted and warmed up in every round.
 *
 * <p>The JSON results include:
 *
 * <ul>
 *   <li>{@code sessionsPerSecond}: ssyncd's rate when followers only store the sessions.
 *   <li>{@code withStandbysPoundsPerSecond}: ssyncd's rate when followers also write the sessions
 *       to their own Pound.
 *   <li>{@code leaderBytesASession}, {@code followerBytesASession}: the heap per session, from the
 *       growth of the live heap between 0 and 600,000 sessions.
 *   <li>{@code haproxyPerSecond}, {@code haproxyOneARequestPerSecond}: HAProxy's rate when each
 *       HTTP request creates three stick-table entries, or only one.
 *   <li>{@code etcd64PerSecond}, {@code etcd1024PerSecond}: etcd's rate for 60,000 keys, with 64 or
 *       1,024 concurrent requests.
 *   <li>{@code fdatasyncMs}, {@code loopbackRoundTripMs}: this machine's time to sync 128 bytes to
 *       disk, and its loopback TCP round-trip time.
 *   <li>{@code ...GeneratorCores}: the number of CPU cores that the load generator used.
 *   <li>{@code ratios}: ssyncd's rate divided by the rate of each other product.
 * </ul>
 */
final class ThroughputBenchmark {
  private static final int SESSIONS = 300_000;

  /**
   * The number of keys put into etcd. It is lower than the number of sessions, because etcd is
   * slower.
   */
  private static final int PUTS = 60_000;

  /**
   * The numbers of concurrent etcd requests to measure. More than 1,024 did not increase etcd's
   * throughput.
   */
  private static final int[] ETCD_CLIENTS = {64, 1024};

  private static final long OWN_PID = ProcessHandle.current().pid();

  private final Function<Path, DaemonCluster> clusterWithoutStandbySync;
  private final Function<Path, DaemonCluster> clusterWithStandbySync;
  private final Path directory;
  private final BenchmarkResults rounds = new BenchmarkResults();
  private final boolean haproxyInstalled = isInstalled("haproxy");
  private final boolean etcdInstalled = isInstalled("etcd");

  /**
   * Creates the benchmark without running it.
   *
   * @param clusterWithoutStandbySync creates a cluster in which only the leader writes replicated
   *     sessions to Pound
   * @param clusterWithStandbySync creates a cluster in which the standbys also write them,
   *     continuously, to simulated Pounds that are as slow as real ones
   */
  ThroughputBenchmark(
      Function<Path, DaemonCluster> clusterWithoutStandbySync,
      Function<Path, DaemonCluster> clusterWithStandbySync,
      Path directory) {
    this.clusterWithoutStandbySync = clusterWithoutStandbySync;
    this.clusterWithStandbySync = clusterWithStandbySync;
    this.directory = directory;
  }

  void run(int roundCount, ObjectNode out) throws IOException, InterruptedException {
    for (int i = 1; i <= roundCount; i++) {
      System.err.println("bench: rates, round " + i + " of " + roundCount);
      Path round = Files.createDirectory(directory.resolve("rates" + i));
      measureFdatasyncAndLoopbackLatency(round, rounds);
      measureSsyncd(round.resolve("ssyncd"));
      measureWithStandbySync(round.resolve("slow"));
      if (haproxyInstalled) {
        measureHaproxy(round.resolve("haproxy"));
      }
      if (etcdInstalled) {
        measureEtcd(round.resolve("etcd"));
      }
      SystemBench.deleteRecursively(round);
    }
    out.put("sessions", SESSIONS).put("keyBytes", SessionKeyGenerator.LENGTH);
    rounds.writeToJson(out);
    ObjectNode ratios = out.putObject("ratios");
    rounds.writeRatio(ratios, "toHaproxy", "sessionsPerSecond", "haproxyPerSecond");
    rounds.writeRatio(
        ratios, "toHaproxyOneARequest", "sessionsPerSecond", "haproxyOneARequestPerSecond");
    for (int clients : ETCD_CLIENTS) {
      rounds.writeRatio(
          ratios, "toEtcd" + clients, "sessionsPerSecond", "etcd" + clients + "PerSecond");
    }
  }

  static void measureFdatasyncAndLoopbackLatency(Path directory, BenchmarkResults results)
      throws IOException {
    results.add(
        "fdatasyncMs",
        DiskAndLoopbackLatencyBenchmark.measureFdatasync(directory).percentileMs(50));
    results.add(
        "loopbackRoundTripMs",
        DiskAndLoopbackLatencyBenchmark.measureLoopbackRoundTrips().percentileMs(50));
  }

  private static boolean isInstalled(String command) {
    boolean found =
        Stream.of(System.getenv("PATH").split(":", -1))
            .anyMatch(each -> Files.isExecutable(Path.of(each, command)));
    if (!found) {
      System.err.println(
          "bench: "
              + command
              + " is not installed, so it is not measured: scripts/install-packages benchmarks");
    }
    return found;
  }

  private void measureSsyncd(Path directory) throws IOException, InterruptedException {
    try (DaemonCluster cluster = clusterWithoutStandbySync.apply(directory)) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      TestClusterMember follower = cluster.followers().get(0);
      long emptyFollower = LiveHeapMeter.measureBytes(follower);
      long emptyLeader = LiveHeapMeter.measureBytes(leader);
      double unused = measureSessionRate(cluster, leader, "warm", SESSIONS);
      long pound = leader.pound(SystemBench.FARM).process().pid();
      runAndRecordThroughput(
          "sessions", pound, () -> measureSessionRate(cluster, leader, "client", SESSIONS));
      // Measure the heap last, because a full garbage collection may make the leader lose
      // leadership.
      double held = 2 * SESSIONS;
      rounds.add(
          "followerBytesASession", (LiveHeapMeter.measureBytes(follower) - emptyFollower) / held);
      rounds.add("leaderBytesASession", (LiveHeapMeter.measureBytes(leader) - emptyLeader) / held);
    }
  }

  private void measureWithStandbySync(Path directory) {
    try (DaemonCluster cluster = clusterWithStandbySync.apply(directory)) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      double unused = measureSessionRate(cluster, leader, "warm", SESSIONS);
      rounds.add(
          "withStandbysPoundsPerSecond", measureSessionRate(cluster, leader, "client", SESSIONS));
    }
  }

  /**
   * Creates sessions and returns the rate per second, measured from the first request until all
   * three members have applied all sessions.
   */
  static double measureSessionRate(
      DaemonCluster cluster, TestClusterMember leader, String keyPrefix, int sessions) {
    int expectedSessions = sessions + awaitConvergenceAndCountSessions(cluster);
    long start = System.nanoTime();
    leader
        .pound(SystemBench.FARM)
        .simulateClientRequests(SessionKeyGenerator.withPaddedPrefix(keyPrefix).prefix(), sessions);
    cluster.awaitSessionCount(SystemBench.FARM, expectedSessions);
    return sessions * 1e9 / (System.nanoTime() - start);
  }

  /** Waits until the members have the same replicated state, and returns its number of sessions. */
  static int awaitConvergenceAndCountSessions(DaemonCluster cluster) {
    return cluster
        .awaitReplicatedStateConvergence()
        .path("sessions")
        .path("http")
        .path(SystemBench.FARM)
        .asInt();
  }

  private void measureHaproxy(Path directory) throws IOException, InterruptedException {
    try (HaproxyPeers peers = new HaproxyPeers(directory)) {
      peers.measureInsertRate(
          SessionKeyGenerator.withPaddedPrefix("warm"),
          SESSIONS,
          HaproxyPeers.MAX_KEYS_PER_REQUEST);
      runAndRecordThroughput(
          "haproxy",
          OWN_PID,
          () ->
              peers.measureInsertRate(
                  SessionKeyGenerator.withPaddedPrefix("client"),
                  SESSIONS,
                  HaproxyPeers.MAX_KEYS_PER_REQUEST));
      int fewer = SESSIONS / HaproxyPeers.MAX_KEYS_PER_REQUEST;
      runAndRecordThroughput(
          "haproxyOneARequest",
          OWN_PID,
          () -> peers.measureInsertRate(SessionKeyGenerator.withPaddedPrefix("one"), fewer, 1));
    }
  }

  private void measureEtcd(Path directory) throws IOException, InterruptedException {
    try (EtcdCluster members = new EtcdCluster(directory)) {
      members.measurePutRate(
          SessionKeyGenerator.withPaddedPrefix("warm"), PUTS / 4, ETCD_CLIENTS[0]);
      for (int clients : ETCD_CLIENTS) {
        runAndRecordThroughput(
            "etcd" + clients,
            OWN_PID,
            () ->
                members.measurePutRate(
                    SessionKeyGenerator.withPaddedPrefix("by" + clients), PUTS, clients));
      }
    }
  }

  /**
   * Runs the measurement, and records its rate and the number of CPU cores that the load generator
   * used.
   */
  private void runAndRecordThroughput(
      String name, long loadGeneratorPid, RateMeasurement measurement)
      throws IOException, InterruptedException {
    long before = cpuNanos(loadGeneratorPid);
    long start = System.nanoTime();
    rounds.add(name + "PerSecond", measurement.measureRatePerSecond());
    double cores = (cpuNanos(loadGeneratorPid) - before) / (double) (System.nanoTime() - start);
    rounds.add(name + "GeneratorCores", cores);
  }

  static long cpuNanos(long pid) {
    return ProcessHandle.of(pid)
        .flatMap(process -> process.info().totalCpuDuration())
        .orElseThrow(() -> new IllegalStateException("no process " + pid))
        .toNanos();
  }

  private interface RateMeasurement {
    double measureRatePerSecond() throws IOException, InterruptedException;
  }
}
