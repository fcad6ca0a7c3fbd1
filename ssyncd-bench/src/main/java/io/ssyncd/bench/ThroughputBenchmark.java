package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Measures how many new sessions per second three members replicate, and compares the rate with
 * HAProxy peers and etcd. The products run one after another on the same machine, with the same
 * keys. Each product is restarted and warmed up in every round.
 *
 * <p>The JSON results include the fields of {@link UsageWindow}, and:
 *
 * <ul>
 *   <li>{@code ssyncd.perSecond}: the rate until all members have applied the sessions. The
 *       standbys write to their Pounds meanwhile.
 *   <li>{@code ssyncd.intoPoundsPerSecond}: the rate until both standbys' Pounds hold the sessions.
 *   <li>{@code haproxy.perSecond}: the rate until all peers hold the entries, with one entry per
 *       HTTP request.
 *   <li>{@code etcd.perSecond}: the rate of acknowledged puts.
 *   <li>{@code PRODUCT.rigShare}: the fraction of the CPU time that went to the benchmark's process
 *       and the simulated Pounds.
 *   <li>{@code fdatasyncMs}, {@code loopbackRoundTripMs}: this machine's time to sync 128 bytes to
 *       disk, and its loopback TCP round-trip time.
 *   <li>{@code ratios}: ssyncd's rate divided by the rate of each other product.
 * </ul>
 */
final class ThroughputBenchmark {
  private static final int SESSIONS = 300_000;

  /** Lower than the number of sessions, because etcd is slower. */
  private static final int PUTS = 60_000;

  private static final SessionKeyGenerator WARM_UP_KEYS =
      SessionKeyGenerator.withPaddedPrefix("warm");

  private final Path directory;
  private final BenchmarkResults rounds = new BenchmarkResults();
  private final boolean haproxyInstalled = MeasuredProcess.isInstalled("haproxy");
  private final boolean etcdInstalled = MeasuredProcess.isInstalled("etcd");

  ThroughputBenchmark(Path directory) {
    this.directory = directory;
  }

  void run(int roundCount, ObjectNode out) throws IOException, InterruptedException {
    for (int i = 1; i <= roundCount; i++) {
      System.err.println("bench: rates, round " + i + " of " + roundCount);
      Path round = Files.createDirectory(directory.resolve("rates" + i));
      measureFdatasyncAndLoopbackLatency(round, rounds);
      Optional<UnpackedDistribution> baseline = SystemBench.configuredBaseline();
      if (baseline.isPresent()) {
        // The releases take turns to go first, because the host's speed drifts.
        if (i % 2 == 0) {
          measureRelease("baseline", baseline.get(), round);
        }
        measureRelease("ssyncd", UnpackedDistribution.currentBuild(), round);
        if (i % 2 == 1) {
          measureRelease("baseline", baseline.get(), round);
        }
      } else {
        measureSsyncd(round.resolve("ssyncd"));
        if (haproxyInstalled) {
          measureAndClose("haproxy", new HaproxyPeers(round.resolve("haproxy")), SESSIONS);
        }
        if (etcdInstalled) {
          measureAndClose("etcd", new EtcdCluster(round.resolve("etcd")), PUTS);
        }
      }
      SystemBench.deleteRecursively(round);
    }
    out.put("settings", SsyncdCluster.SETTINGS);
    out.put("sessions", SESSIONS).put("keyBytes", SessionKeyGenerator.LENGTH);
    ObjectNode ratios = out.putObject("ratios");
    rounds.writeRatio(ratios, "toHaproxy", "ssyncd.perSecond", "haproxy.perSecond");
    rounds.writeRatio(
        ratios, "intoPoundsToHaproxy", "ssyncd.intoPoundsPerSecond", "haproxy.perSecond");
    rounds.writeRatio(ratios, "toEtcd", "ssyncd.perSecond", "etcd.perSecond");
    rounds.writeRatio(ratios, "toBaseline", "ssyncd.perSecond", "baseline.perSecond");
    rounds.writeToJson(out);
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

  private void measureSsyncd(Path clusterDirectory) throws IOException, InterruptedException {
    try (SsyncdCluster cluster = new SsyncdCluster(clusterDirectory)) {
      cluster.createRecords(WARM_UP_KEYS, SESSIONS);
      cluster.awaitStandbyPounds();
      long start = System.nanoTime();
      measureRate("ssyncd", cluster, SESSIONS);
      cluster.awaitStandbyPounds();
      rounds.add("ssyncd.intoPoundsPerSecond", SESSIONS / LatencyBenchmark.secondsSince(start));
      cluster.verify();
    }
  }

  /**
   * Does not wait for the standbys' Pounds, because the host's speed drifts during those minutes.
   */
  private void measureRelease(String name, UnpackedDistribution release, Path round)
      throws IOException, InterruptedException {
    try (SsyncdCluster cluster = new SsyncdCluster(round.resolve(name), release)) {
      cluster.createRecords(WARM_UP_KEYS, SESSIONS);
      measureRate(name, cluster, SESSIONS);
    }
  }

  private void measureAndClose(String name, MeasuredCluster cluster, int count)
      throws IOException, InterruptedException {
    try (cluster) {
      cluster.createRecords(WARM_UP_KEYS, count);
      measureRate(name, cluster, count);
      cluster.verify();
    }
  }

  private void measureRate(String name, MeasuredCluster cluster, int count)
      throws IOException, InterruptedException {
    UsageWindow window = new UsageWindow(cluster);
    long start = System.nanoTime();
    cluster.createRecords(SessionKeyGenerator.withPaddedPrefix("client"), count);
    rounds.add(name + ".perSecond", count / LatencyBenchmark.secondsSince(start));
    rounds.add(name + ".rigShare", window.finish(name, rounds));
  }
}
