package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Measures what ssyncd costs to run, beside etcd and HAProxy peers. One ssyncd cluster per table
 * size and one cluster of each other product run throughout. No client watches or polls a member
 * while its CPU time is counted.
 *
 * <p>Results are named {@code CLUSTER.PHASE.FIELD}, such as {@code
 * ssyncd25000.busy.leaderCpuPercent}; {@link UsageWindow} describes the fields and {@link
 * CostSummary} the ratios. Each phase runs all its rounds before the next begins:
 *
 * <ol>
 *   <li>{@code slow}: 20 new sessions per second, in all ssyncd clusters at once.
 *   <li>{@code idle}: no load, measured in all clusters at once.
 *   <li>{@code busy}: 1,000 new records per second, in one cluster at a time. HAProxy's leader also
 *       handles one HTTP request per record.
 *   <li>{@code loss}: the same load, with the {@link LossWindowProbe}.
 * </ol>
 *
 * <p>If the property {@code ssyncd.bench.from} names an earlier release, that release replaces the
 * other products. It gets one cluster per size, such as {@code ssyncd25000Baseline}.
 *
 * <p>The load enlarges the tables, so the quiet phases come first. The field {@code sessions} is
 * the table's size at the start of a {@code busy} or {@code loss} round.
 *
 * <p>In the first three phases, five rounds cover each second of a minute equally often, so the
 * means give timers of 10, 20, 30 and 60 s their true weight. A quiet window lasts 36 s, so work
 * that runs once a minute falls into three of five windows and also shows in the median.
 */
final class CostBenchmark {
  private static final int BUSY_RATE = 1_000;
  private static final int SLOW_RATE = 20;
  private static final int BUSY_SECONDS = Integer.getInteger("ssyncd.bench.seconds", 12);
  private static final int QUIET_SECONDS = 3 * BUSY_SECONDS;

  /** The length of a warm-up, of a loss window measurement and of HAProxy's busy window. */
  private static final int SHORT_SECONDS = Math.min(5, BUSY_SECONDS);

  /** The time for the standbys to finish writing to Pound after a load. */
  private static final int SETTLE_SECONDS = 3;

  private static final List<String> PHASES = List.of("slow", "idle", "busy", "loss");

  private final Optional<UnpackedDistribution> baseline = SystemBench.configuredBaseline();
  private final int[] sizes =
      Arrays.stream(SystemBench.configuredWorkloadSizes("25000,500000"))
          .sorted()
          .distinct()
          .toArray();
  private final Map<String, MeasuredCluster> clusters = new LinkedHashMap<>();
  private final Map<String, SsyncdCluster> ssyncdClusters = new LinkedHashMap<>();
  private final BenchmarkResults results = new BenchmarkResults();
  private final List<String> lateLoads = new ArrayList<>();
  private final Path directory;
  private final int rounds;

  CostBenchmark(Path directory, int rounds) {
    this.directory = directory;
    this.rounds = rounds;
  }

  /** Returns false if a load fell behind its rate. Throws after an election or a lost record. */
  boolean run(ObjectNode out) throws IOException, InterruptedException {
    List<String> phases =
        List.of(System.getProperty("ssyncd.bench.phases", String.join(",", PHASES)).split(",", -1));
    if (!PHASES.containsAll(phases)) {
      throw new IllegalArgumentException("The phases " + phases + " must be among " + PHASES + ".");
    }
    if (rounds < 1 || BUSY_SECONDS < 1 || sizes[0] < BUSY_RATE * SHORT_SECONDS) {
      throw new IllegalArgumentException(
          "The benchmark needs at least one round, one second and "
              + BUSY_RATE * SHORT_SECONDS
              + " sessions.");
    }
    ProcessCounters.requireMappedWritesAreCounted(directory);
    ThroughputBenchmark.measureFdatasyncAndLoopbackLatency(directory, results);
    try {
      startClusters();
      if (phases.contains("slow")) {
        measureSlow();
      }
      if (phases.contains("idle")) {
        measureTogether(clusters, "idle");
      }
      if (phases.contains("busy")) {
        measureBusy();
      }
      if (phases.contains("loss")) {
        measureLossWindow();
      }
      for (MeasuredCluster cluster : clusters.values()) {
        cluster.verify();
      }
    } finally {
      clusters.values().forEach(MeasuredCluster::close);
    }
    List<String> names = Arrays.stream(sizes).mapToObj(CostBenchmark::clusterName).toList();
    lateLoads.forEach(out.putArray("lateLoads")::add);
    out.put("settings", SsyncdCluster.SETTINGS);
    out.put("busySeconds", BUSY_SECONDS).put("quietSeconds", QUIET_SECONDS);
    new CostSummary(results::median).write(names, out.putObject("summary"));
    new CostSummary(results::mean).write(names, out.putObject("summaryOfMeans"));
    results.writeToJson(out);
    results.writeMeans(out.putObject("means"));
    return lateLoads.isEmpty();
  }

  private void startClusters() throws IOException, InterruptedException {
    for (int size : sizes) {
      startSsyncd(clusterName(size), UnpackedDistribution.currentBuild(), size);
      if (baseline.isPresent()) {
        startSsyncd(clusterName(size) + CostSummary.BASELINE, baseline.get(), size);
      }
    }
    if (baseline.isPresent()) {
      return;
    }
    if (MeasuredProcess.isInstalled("etcd")) {
      addAndFill("etcd", new EtcdCluster(directory.resolve("etcd")), sizes[0]);
    }
    if (MeasuredProcess.isInstalled("haproxy")) {
      addAndFill("haproxy", new HaproxyPeers(directory.resolve("haproxy")), sizes[0]);
    }
  }

  private static String clusterName(int size) {
    return "ssyncd" + size;
  }

  private void startSsyncd(String name, UnpackedDistribution release, int size)
      throws IOException, InterruptedException {
    SsyncdCluster cluster = new SsyncdCluster(directory.resolve(name), release);
    ssyncdClusters.put(name, cluster);
    addAndFill(name, cluster, size);
    cluster.awaitStandbyPounds();
  }

  /** Reverses every second round of a comparison, so that neither release always runs first. */
  private <T> List<Map.Entry<String, T>> inOrderOfRound(Map<String, T> measured, int round) {
    List<Map.Entry<String, T>> order = new ArrayList<>(measured.entrySet());
    if (baseline.isPresent() && round % 2 == 0) {
      Collections.reverse(order);
    }
    return order;
  }

  /** Creates the last records at the busy rate, to warm up the code that runs once per batch. */
  private void addAndFill(String name, MeasuredCluster cluster, int size)
      throws IOException, InterruptedException {
    System.err.println("bench: cost, filling " + name);
    clusters.put(name, cluster);
    cluster.createRecords(
        SessionKeyGenerator.withPaddedPrefix("fill"), size - BUSY_RATE * SHORT_SECONDS);
    cluster.createRecordsAtRate(
        SessionKeyGenerator.withPaddedPrefix("warm"), BUSY_RATE, SHORT_SECONDS);
  }

  private void measureSlow() throws IOException, InterruptedException {
    List<SteadyLoad> loads = new ArrayList<>();
    for (SsyncdCluster cluster : ssyncdClusters.values()) {
      loads.add(
          new SteadyLoad(cluster, "slow", SLOW_RATE, SETTLE_SECONDS + rounds * QUIET_SECONDS));
    }
    measureTogether(ssyncdClusters, "slow");
    for (SteadyLoad load : loads) {
      awaitLoad(load, "slow");
    }
  }

  /** Measures consecutive windows that all clusters share, so that they also share any noise. */
  private void measureTogether(Map<String, ? extends MeasuredCluster> measured, String phase)
      throws IOException, InterruptedException {
    TimeUnit.SECONDS.sleep(SETTLE_SECONDS);
    Schedule schedule = Schedule.everySeconds(QUIET_SECONDS);
    for (int round = 1; round <= rounds; round++) {
      announce(phase, round);
      Map<String, UsageWindow> windows = new LinkedHashMap<>();
      for (Map.Entry<String, ? extends MeasuredCluster> cluster : measured.entrySet()) {
        windows.put(cluster.getKey(), new UsageWindow(cluster.getValue()));
      }
      schedule.awaitDue(round);
      for (Map.Entry<String, UsageWindow> window : windows.entrySet()) {
        window.getValue().finish(window.getKey() + "." + phase, results);
      }
    }
  }

  private void measureBusy() throws IOException, InterruptedException {
    // Windows of 12 s that start every 48 s cover each second of a minute once in five rounds.
    Schedule schedule = Schedule.everySeconds(clusters.size() * BUSY_SECONDS);
    for (int round = 1; round <= rounds; round++) {
      schedule.awaitDue(round - 1);
      announce("busy", round);
      ssyncdClusters.forEach(
          (name, cluster) -> results.add(name + ".busy.sessions", cluster.sessionCount()));
      for (Map.Entry<String, MeasuredCluster> entry : inOrderOfRound(clusters, round)) {
        MeasuredCluster cluster = entry.getValue();
        int seconds = cluster instanceof HaproxyPeers ? SHORT_SECONDS : BUSY_SECONDS;
        // The first second is not measured, because the standbys write to Pound up to 1 s later.
        SteadyLoad load = new SteadyLoad(cluster, "busy" + round, BUSY_RATE, 1 + seconds);
        TimeUnit.SECONDS.sleep(1);
        UsageWindow window = new UsageWindow(cluster);
        awaitLoad(load, entry.getKey() + ".busy, round " + round);
        window.finish(entry.getKey() + ".busy", results);
      }
    }
  }

  private void measureLossWindow() throws IOException, InterruptedException {
    for (int round = 1; round <= rounds; round++) {
      announce("loss", round);
      SessionKeyGenerator keys = SessionKeyGenerator.withPaddedPrefix("loss" + round);
      for (Map.Entry<String, SsyncdCluster> entry : inOrderOfRound(ssyncdClusters, round)) {
        String prefix = entry.getKey() + ".loss.";
        results.add(prefix + "sessions", entry.getValue().sessionCount());
        LatencySamples samples =
            LossWindowProbe.measure(entry.getValue(), keys, BUSY_RATE, SHORT_SECONDS);
        results.add(prefix + "p50Ms", samples.percentileMs(50));
        results.add(prefix + "p99Ms", samples.percentileMs(99));
        results.add(prefix + "maxMs", samples.percentileMs(100));
      }
    }
  }

  private void awaitLoad(SteadyLoad load, String name) throws IOException, InterruptedException {
    if (!load.await()) {
      System.err.println(
          "bench: The load fell behind (" + name + "), so the run fails. Use a quieter machine.");
      lateLoads.add(name);
    }
  }

  private void announce(String phase, int round) {
    System.err.println("bench: cost, " + phase + ", round " + round + " of " + rounds);
  }
}
