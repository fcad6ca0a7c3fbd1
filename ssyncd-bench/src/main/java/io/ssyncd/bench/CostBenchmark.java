package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Measures what ssyncd costs to run with real HAProxys, beside an earlier release, etcd and plain
 * peers. Each product's cluster starts once.
 *
 * <p>The phases are:
 *
 * <ul>
 *   <li>{@code idle}: CPU time, wake-ups, memory and disk writes with the initial entries.
 *   <li>{@code busy}: the same at 200 new entries a second. The products take turns, because
 *       together they would saturate two cores.
 *   <li>{@code slow}: the same at 20 new entries a second, for all products together.
 *   <li>{@code disk}: one long round at each of those rates, for all products together.
 *   <li>{@code lag}: the time from a response until both standbys' HAProxys have the entry. If the
 *       settings select active-active mode, {@code lag.fromFollower} is the same for a follower's
 *       clients.
 *   <li>{@code ingest}: new entries a second. Each round adds an equal share of the final size.
 *   <li>{@code refill}: the rate at which a standby's restarted HAProxy receives the full table.
 *   <li>{@code loss}, only on request: the loss window, in another cluster with simulated Pounds.
 * </ul>
 *
 * <p>The output's {@code summary} has the medians, and {@code summaryOfMeans} also reflects rare
 * work. The run fails after an election, if a load falls behind, or if any HAProxy ends with other
 * keys or servers than the leader's.
 *
 * <p>Results are named {@code PRODUCT.PHASE.FIELD}, such as {@code ssyncd.busy.leaderCpuPercent}.
 * {@link UsageWindow} describes most fields, and {@link CostSummary} the ratios. The others are:
 *
 * <ul>
 *   <li>{@code perSecond}: the entries per second, until all HAProxys have them and, during the
 *       ingest, the log has committed them.
 *   <li>{@code secondsUntilQuiet}: the duration of a refill including its background work.
 *   <li>{@code entries}: the table's size after the round.
 * </ul>
 */
final class CostBenchmark {
  private static final int BUSY_RATE = 200;
  private static final int SLOW_RATE = 20;
  private static final int LOSS_RATE = 1_000;

  /** The length of a round under steady load. The other durations scale with it. */
  private static final int SECONDS = Integer.getInteger("ssyncd.bench.seconds", 60);

  /** Work that runs once a minute falls into three of five such rounds, and so into the median. */
  private static final int IDLE_SECONDS = Math.max(1, SECONDS * 3 / 5);

  /** One product's share of a round at the busy rate. */
  private static final int TURN_SECONDS = Math.max(1, SECONDS / 4);

  /** Long enough to include a new log segment and etcd's periodic work. */
  private static final int DISK_SECONDS = SECONDS * 10;

  /**
   * The JVM compiles a method at its 200th call, which takes 200 s for work that runs once a
   * second. The clusters therefore run this long under load, and as long again without.
   */
  private static final int WARM_UP_SECONDS = Math.max(1, SECONDS * 5 / 3);

  private static final int LAG_SECONDS = Math.max(1, SECONDS / 30);
  private static final int LOSS_SECONDS = Math.min(5, SECONDS);

  /** The time after a change of the load that is not measured. */
  private static final int SETTLE_SECONDS = 2;

  /** The load enlarges the tables, so the phases always run in this order. */
  private static final List<String> HAPROXY_PHASES =
      List.of("idle", "busy", "slow", "disk", "lag", "ingest", "refill");

  private static final String LOSS_PHASE = "loss";

  /** One product's share of a round. The names of its results start with the prefix. */
  private interface Turn {
    void measure(StickTableCluster cluster, String prefix) throws IOException, InterruptedException;
  }

  private final Map<String, UnpackedDistribution> releases = new LinkedHashMap<>();
  private final Map<String, MeasuredCluster> clusters = new LinkedHashMap<>();
  private final Map<String, StickTableCluster> balancers = new LinkedHashMap<>();
  private final BenchmarkResults results = new BenchmarkResults();
  private final List<String> problems = new ArrayList<>();
  private final Path directory;
  private final int rounds;
  private final int initialEntries;
  private final int finalEntries;

  CostBenchmark(Path directory, int rounds) {
    this.directory = directory;
    this.rounds = rounds;
    int[] sizes = SystemBench.configuredWorkloadSizes("20000,1000000");
    initialEntries = sizes[0];
    finalEntries = sizes[sizes.length - 1];
    releases.put(CostSummary.SSYNCD, UnpackedDistribution.currentBuild());
    SystemBench.configuredBaseline().ifPresent(from -> releases.put(CostSummary.BASELINE, from));
  }

  /** Returns false after an election or a load that fell behind. Throws if a record is lost. */
  boolean run(ObjectNode out) throws IOException, InterruptedException {
    String selected = System.getProperty("ssyncd.bench.phases", String.join(",", HAPROXY_PHASES));
    List<String> phases = new ArrayList<>(List.of(selected.split(",", -1)));
    boolean measuresLoss = phases.remove(LOSS_PHASE);
    if (!HAPROXY_PHASES.containsAll(phases)) {
      throw new IllegalArgumentException(
          "The phases " + selected + " must be loss or among " + HAPROXY_PHASES + ".");
    }
    if (rounds < 1 || SECONDS < 1 || initialEntries < BUSY_RATE) {
      throw new IllegalArgumentException(
          "The benchmark needs at least one round, one second and " + BUSY_RATE + " entries.");
    }
    ProcessCounters.requireMappedWritesAreCounted(directory);
    ThroughputBenchmark.measureFdatasyncAndLoopbackLatency(directory, results);
    out.put("settings", SsyncdCluster.SETTINGS).put("tls", true);
    out.put("loadSeconds", SECONDS).put("idleSeconds", IDLE_SECONDS);
    CostSummary summary = new CostSummary(results, out);
    if (!phases.isEmpty()) {
      runWithHaproxy(HAPROXY_PHASES.stream().filter(phases::contains).toList(), summary);
    }
    if (measuresLoss) {
      measureLossWindow();
      summary.report(LOSS_PHASE);
    }
    problems.forEach(out.putArray("problems")::add);
    results.writeToJson(out);
    return problems.isEmpty();
  }

  private void runWithHaproxy(List<String> phases, CostSummary summary)
      throws IOException, InterruptedException {
    try {
      startClusters();
      fillAndWarmUp();
      for (String phase : phases) {
        switch (phase) {
          case "idle" -> measureTogether(phase, rounds, IDLE_SECONDS);
          case "busy" -> measureBusyInTurns();
          case "slow" -> measureUnderLoad(phase, SLOW_RATE, rounds, SECONDS);
          case "disk" -> {
            measureUnderLoad("disk.slow", SLOW_RATE, 1, DISK_SECONDS);
            measureUnderLoad("disk.busy", BUSY_RATE, 1, DISK_SECONDS);
          }
          case "lag" -> takeTurns(phase, this::measureLag);
          case "ingest" -> measureIngest();
          case "refill" -> measureRefill();
          default -> throw new AssertionError(phase);
        }
        summary.report(phase);
      }
      for (MeasuredCluster cluster : clusters.values()) {
        cluster.verify();
      }
      System.err.println("bench: cost, every member has every entry");
    } finally {
      clusters.values().forEach(MeasuredCluster::close);
    }
  }

  private void startClusters() throws IOException, InterruptedException {
    for (Map.Entry<String, UnpackedDistribution> release : releases.entrySet()) {
      String name = release.getKey();
      StickTableCluster.WithSsyncd cluster =
          new StickTableCluster.WithSsyncd(directory.resolve(name), release.getValue());
      start(name, cluster);
      if (!cluster.usesClassArchive()) {
        reportProblem(name + " runs without its class archive");
      }
    }
    start(CostSummary.PEERS, new StickTableCluster.WithPlainPeers(directory.resolve("peers")));
    if (MeasuredProcess.isInstalled("etcd")) {
      clusters.put(
          CostSummary.ETCD, new EtcdCluster(directory.resolve("etcd"), /* peerTls= */ true));
    }
  }

  private void start(String name, StickTableCluster cluster) throws IOException {
    System.err.println("bench: cost, starting " + name);
    clusters.put(name, cluster);
    balancers.put(name, cluster);
    cluster.start();
  }

  /** Creates the last records at the busy rate, to warm up the code that runs once per commit. */
  private void fillAndWarmUp() throws IOException, InterruptedException {
    System.err.println("bench: cost, warming up");
    int seconds = Math.min(WARM_UP_SECONDS, initialEntries / BUSY_RATE);
    checkLeaders("the start");
    for (MeasuredCluster cluster : clusters.values()) {
      cluster.createRecords(
          SessionKeyGenerator.withPaddedPrefix("fill"), initialEntries - BUSY_RATE * seconds);
    }
    for (SteadyLoad load : startLoads("warm", BUSY_RATE, seconds).values()) {
      boolean unused = load.await();
    }
    TimeUnit.SECONDS.sleep(WARM_UP_SECONDS);
  }

  private Map<String, SteadyLoad> startLoads(String keyPrefix, int rate, int seconds) {
    Map<String, SteadyLoad> loads = new LinkedHashMap<>();
    clusters.forEach(
        (name, cluster) -> loads.put(name, new SteadyLoad(cluster, keyPrefix, rate, seconds)));
    return loads;
  }

  private void measureUnderLoad(String phase, int rate, int count, int seconds)
      throws IOException, InterruptedException {
    Map<String, SteadyLoad> loads = startLoads(phase, rate, SETTLE_SECONDS + count * seconds);
    measureTogether(phase, count, seconds);
    for (Map.Entry<String, SteadyLoad> load : loads.entrySet()) {
      awaitLoad(load.getValue(), load.getKey(), phase);
    }
  }

  private void awaitLoad(SteadyLoad load, String product, String phase)
      throws IOException, InterruptedException {
    if (!load.await()) {
      reportProblem("the load of " + product + " fell behind during " + phase);
    }
  }

  /** At this rate, all products together saturate two cores, which changes how they batch. */
  private void measureBusyInTurns() throws IOException, InterruptedException {
    List<Map.Entry<String, MeasuredCluster>> order = new ArrayList<>(clusters.entrySet());
    for (int round = 1; round <= rounds; round++) {
      announce("busy", round, rounds);
      for (Map.Entry<String, MeasuredCluster> cluster : order) {
        SteadyLoad load =
            new SteadyLoad(
                cluster.getValue(), "busy" + round, BUSY_RATE, SETTLE_SECONDS + TURN_SECONDS);
        TimeUnit.SECONDS.sleep(SETTLE_SECONDS);
        UsageWindow window = new UsageWindow(cluster.getValue());
        awaitLoad(load, cluster.getKey(), "busy");
        window.finish(cluster.getKey() + ".busy", results);
      }
      Collections.reverse(order);
    }
    checkLeaders("busy");
  }

  /**
   * Measures consecutive windows that all clusters share, so that they also share any noise. No
   * client watches or polls a daemon meanwhile.
   */
  private void measureTogether(String phase, int count, int seconds)
      throws IOException, InterruptedException {
    TimeUnit.SECONDS.sleep(SETTLE_SECONDS);
    Schedule schedule = Schedule.everySeconds(seconds);
    for (int round = 1; round <= count; round++) {
      announce(phase, round, count);
      Map<String, UsageWindow> windows = new LinkedHashMap<>();
      for (Map.Entry<String, MeasuredCluster> cluster : clusters.entrySet()) {
        windows.put(cluster.getKey(), new UsageWindow(cluster.getValue()));
      }
      schedule.awaitDue(round);
      for (Map.Entry<String, UsageWindow> window : windows.entrySet()) {
        window.getValue().finish(window.getKey() + "." + phase, results);
      }
    }
    checkLeaders(phase);
  }

  private void measureLag(StickTableCluster cluster, String prefix)
      throws IOException, InterruptedException {
    addLatency(prefix, cluster.measureLag(0, LAG_SECONDS));
    if (SsyncdCluster.SETTINGS.contains("active-active")) {
      addLatency(prefix + "fromFollower.", cluster.measureLag(1, LAG_SECONDS));
    }
  }

  /** The rounds together grow the tables to the refill's size, or at least by the initial size. */
  private void measureIngest() throws IOException, InterruptedException {
    int present =
        balancers.values().stream().mapToInt(StickTableCluster::entryCount).max().orElseThrow();
    int count = Math.max(finalEntries - present, initialEntries) / rounds;
    takeTurns(
        "ingest",
        (cluster, prefix) -> {
          long began = System.nanoTime();
          grow(cluster, count);
          cluster.awaitCommitted();
          results.add(prefix + "perSecond", count / LatencyBenchmark.secondsSince(began));
          results.add(prefix + "entries", cluster.entryCount());
          cluster.awaitQuiet();
        });
  }

  private void measureRefill() throws IOException, InterruptedException {
    for (StickTableCluster cluster : balancers.values()) {
      grow(cluster, finalEntries - cluster.entryCount());
      cluster.awaitQuiet();
    }
    takeTurns(
        "refill",
        (cluster, prefix) -> {
          double seconds = cluster.measureRefill();
          long full = System.nanoTime();
          cluster.awaitQuiet();
          results.add(prefix + "perSecond", cluster.entryCount() / seconds);
          results.add(prefix + "secondsUntilQuiet", seconds + LatencyBenchmark.secondsSince(full));
          results.add(prefix + "entries", cluster.entryCount());
        });
  }

  private static void grow(StickTableCluster cluster, int count) {
    for (int left = count; left > 0; left -= SessionKeyGenerator.KEYS_PER_PREFIX) {
      cluster.createRecords(
          SessionKeyGenerator.withPaddedPrefix("after" + cluster.entryCount()),
          Math.min(left, SessionKeyGenerator.KEYS_PER_PREFIX));
    }
  }

  /** Reverses the order after each round, so that neither release always runs first. */
  private void takeTurns(String phase, Turn turn) throws IOException, InterruptedException {
    // etcd has no part in these phases, and their load could make it elect another leader.
    try (MeasuredCluster etcd = clusters.remove(CostSummary.ETCD)) {
      if (etcd != null) {
        etcd.verify();
      }
    }
    List<Map.Entry<String, StickTableCluster>> order = new ArrayList<>(balancers.entrySet());
    for (int round = 1; round <= rounds; round++) {
      announce(phase, round, rounds);
      for (Map.Entry<String, StickTableCluster> cluster : order) {
        turn.measure(cluster.getValue(), cluster.getKey() + "." + phase + ".");
        checkLeaders(phase);
      }
      Collections.reverse(order);
    }
  }

  private void measureLossWindow() throws IOException, InterruptedException {
    for (Map.Entry<String, UnpackedDistribution> release : releases.entrySet()) {
      String name = release.getKey() + "." + LOSS_PHASE;
      try (SsyncdCluster cluster = new SsyncdCluster(directory.resolve(name), release.getValue())) {
        cluster.createRecords(SessionKeyGenerator.withPaddedPrefix("fill"), initialEntries);
        cluster.createRecordsAtRate(
            SessionKeyGenerator.withPaddedPrefix("warm"), LOSS_RATE, WARM_UP_SECONDS);
        cluster.awaitStandbyPounds();
        for (int round = 1; round <= rounds; round++) {
          announce(name, round, rounds);
          SessionKeyGenerator keys = SessionKeyGenerator.withPaddedPrefix(LOSS_PHASE + round);
          addLatency(name + ".", LossWindowProbe.measure(cluster, keys, LOSS_RATE, LOSS_SECONDS));
        }
        cluster.verify();
      }
    }
  }

  private void addLatency(String prefix, LatencySamples samples) {
    results.add(prefix + "p50Ms", samples.percentileMs(50));
    results.add(prefix + "p99Ms", samples.percentileMs(99));
    results.add(prefix + "maxMs", samples.percentileMs(100));
  }

  private void checkLeaders(String phase) {
    balancers.forEach(
        (name, cluster) -> {
          if (cluster.followLeader()) {
            reportProblem(name + " had an election during " + phase);
          }
        });
  }

  private void reportProblem(String problem) {
    System.err.println("bench: The run continues, but will fail because " + problem + ".");
    problems.add(problem);
  }

  private static void announce(String phase, int round, int count) {
    System.err.println("bench: cost, " + phase + ", round " + round + " of " + count);
  }
}
