package io.ssyncd.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Runs the system benchmarks on this machine, with three daemon processes that each have a Pound
 * simulator process. Prints the results as one JSON document, and the progress to standard error.
 * It enforces no performance limits, but exits with 1 if a benchmark's checks fail.
 */
public final class SystemBench {
  static final String FARM = "bench";

  private static final boolean TLS = Boolean.getBoolean("ssyncd.bench.tls");

  private static final ObjectMapper JSON = new ObjectMapper();

  private final Path directory;
  private final ObjectNode out = JSON.createObjectNode();
  private boolean passed = true;

  private SystemBench(Path directory) {
    this.directory = directory;
  }

  /**
   * Runs the benchmarks named in the optional comma-separated argument. The default is {@code
   * rates,latency}.
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    Path directory = Files.createTempDirectory("ssyncd-bench");
    SystemBench bench = new SystemBench(directory);
    bench.run(args.length == 0 ? "rates,latency" : args[0]);
    System.out.println(JSON.writerWithDefaultPrettyPrinter().writeValueAsString(bench.out));
    // Cleanup is not in a finally block, because a cleanup error would hide the original exception.
    // After a failure, scripts/bench deletes the directory.
    deleteRecursively(directory);
    System.exit(bench.passed ? 0 : 1);
  }

  private void run(String commaSeparatedBenchmarkNames) throws IOException, InterruptedException {
    out.put("at", Instant.now().toString());
    out.put("cpus", Runtime.getRuntime().availableProcessors());
    out.put("java", Runtime.version().toString());
    out.put("kernel", System.getProperty("os.version"));
    out.put("daemonJavaOptions", System.getenv().getOrDefault("SSYNCD_JAVA_OPTS", ""));
    out.put("tls", TLS);
    for (String measurement : commaSeparatedBenchmarkNames.split(",", -1)) {
      System.err.println("bench: " + measurement);
      switch (measurement) {
        case "cost" ->
            passed &=
                new CostBenchmark(directory, configuredRoundCount(5)).run(addResultSection("cost"));
        case "rates" ->
            new ThroughputBenchmark(directory)
                .run(configuredRoundCount(5), addResultSection("rates"));
        case "latency" ->
            new LatencyBenchmark(SystemBench::clusterWithStandbySync, directory)
                .run(configuredRoundCount(5), addResultSection("latency"));
        case "filling" ->
            new FileSetInitialSyncBenchmark(directory)
                .run(configuredRoundCount(3), addResultSection("filling"));
        case "data" ->
            new DatasetCopyBenchmark(directory, configuredWorkloadSizes("1000")[0])
                .run(configuredRoundCount(5), addResultSection("data"));
        case "data-large" -> runLargeDatasetBenchmark();
        case "directories-first-copy" ->
            passed &=
                new DirectoryBenchmark(directory.resolve("dc"), configuredWorkloadSizes("50000")[0])
                    .runFirstCopy(
                        configuredRoundCount(1), addResultSection("directoriesFirstCopy"));
        case "directories-sessions" ->
            passed &=
                new DirectorySessionsBenchmark(directory, configuredWorkloadSizes("50000")[0])
                    .run(configuredRoundCount(1), addResultSection("directoriesSessions"));
        case "directories-large" ->
            passed &=
                new DirectoryBenchmark(
                        directory.resolve("dl"), configuredWorkloadSizes("1000000")[0])
                    .runLarge(
                        System.getProperty("ssyncd.bench.keep", ""),
                        configuredRoundCount(3),
                        addResultSection("directoriesLarge"));
        case "growth" -> new SessionScalingBenchmark(directory).run(addResultSection("growth"));
        case "failover" ->
            passed &=
                new FailoverBenchmark(directory)
                    .run(
                        configuredWorkloadSizes("50000"),
                        configuredRoundCount(5),
                        addResultSection("failover"));
        case "elections" ->
            ElectionSoak.run(
                directory,
                Duration.ofMinutes(configuredRoundCount(5)),
                addResultSection("elections"));
        case "upgrade" -> {
          UnpackedDistribution from =
              UnpackedDistribution.fromDirectory(Path.of(System.getProperty("ssyncd.bench.from")));
          passed &=
              new RollingUpgradeBenchmark(directory, from)
                  .run(configuredWorkloadSizes("10000")[0], addResultSection("upgrade"));
        }
        case "pound-fill" ->
            new PoundFillBenchmark(directory, configuredWorkloadSizes("100000")[0])
                .run(configuredRoundCount(5), addResultSection("poundFill"));
        case "haproxy" -> {
          ObjectNode section = addResultSection("haproxy");
          for (int entries : configuredWorkloadSizes("100000,1000000")) {
            new StickTableBenchmark(directory.resolve("h" + entries), entries)
                .run(configuredRoundCount(5), section.putObject(Integer.toString(entries)));
          }
        }
        case "haproxy-reload" ->
            passed &=
                new HaproxyReloadBenchmark(directory, configuredWorkloadSizes("2000")[0])
                    .run(configuredRoundCount(30), addResultSection("haproxyReload"));
        case "embed" ->
            MapBenchmark.run(directory, configuredRoundCount(5), addResultSection("embed"));
        case "catch-up" ->
            passed &=
                CatchUpBenchmark.run(
                    directory.resolve("catch-up"),
                    configuredRoundCount(3),
                    addResultSection("catchUp"));
        case "leases" ->
            passed &=
                new LeaseBenchmark(directory, configuredRoundCount(5))
                    .run(addResultSection("leases"));
        case "haproxy-lag" ->
            passed &=
                new StandbyLagBenchmark(directory)
                    .run(configuredRoundCount(3), addResultSection("haproxyLag"));
        case "haproxy-active" ->
            passed &=
                new ActiveActiveBenchmark(directory)
                    .run(configuredRoundCount(3), addResultSection("haproxyActive"));
        case "haproxy-overrides" ->
            new OverridesBenchmark(directory, configuredWorkloadSizes("100000")[0])
                .run(configuredRoundCount(25), addResultSection("haproxyOverrides"));
        case "parser" -> ParserBenchmarkRunner.run(addResultSection("parser"));
        case "recent-sink" -> XtRecentWriteBenchmark.run(addResultSection("recentSink"));
        case "new-clients" ->
            XtRecentDetectionLatencyBenchmark.run(directory, addResultSection("newClients"));
        case "maps" -> NftMapBenchmark.run(directory, addResultSection("maps"));
        case "poll" -> XtRecentPollingCpuBenchmark.run(directory, addResultSection("poll"));
        default -> throw new IllegalArgumentException("no measurement " + measurement);
      }
    }
  }

  private void runLargeDatasetBenchmark() throws IOException {
    LargeDatasetBenchmark.run(
        directory,
        configuredWorkloadSizes("100000")[0],
        configuredRoundCount(1),
        addResultSection("dataLarge"));
  }

  private ObjectNode addResultSection(String name) {
    return out.putObject(name);
  }

  /** Returns the earlier release that the property {@code ssyncd.bench.from} names, if any. */
  static Optional<UnpackedDistribution> configuredBaseline() {
    return Optional.ofNullable(System.getProperty("ssyncd.bench.from"))
        .map(home -> UnpackedDistribution.fromDirectory(Path.of(home)));
  }

  private static int configuredRoundCount(int defaultValue) {
    return Integer.getInteger("ssyncd.bench.rounds", defaultValue);
  }

  /**
   * Returns the sizes to benchmark, from the property {@code ssyncd.bench.sizes}. A size is a
   * number of sessions, or of files in a dataset or a shared directory.
   */
  static int[] configuredWorkloadSizes(String defaultValue) {
    return Arrays.stream(System.getProperty("ssyncd.bench.sizes", defaultValue).split(",", -1))
        .mapToInt(Integer::parseInt)
        .toArray();
  }

  /**
   * Returns a cluster specification whose members fsync their Raft logs by default, as in
   * production. The test kit's default is not to fsync.
   */
  static ClusterSpec baseClusterSpec(Path directory) {
    ClusterSpec spec = ClusterSpec.inDirectory(directory);
    return TLS ? spec.enableTls() : spec;
  }

  /**
   * Builds a cluster whose standbys continuously write the replicated sessions to their simulated
   * Pounds. The simulators are slowed down to the write speed of a real Pound.
   */
  private static DaemonCluster clusterWithStandbySync(Path directory) {
    return threeMemberSpec(directory).simulateRealPoundWriteLatency().build();
  }

  /**
   * Returns the specification of a three-member cluster with one farm and the production election
   * timeout.
   */
  static ClusterSpec threeMemberSpec(Path directory) {
    return baseClusterSpec(directory).useProductionElectionTimeout().addFarm(FARM, "4x86400");
  }

  static void deleteRecursively(Path directory) throws IOException {
    if (Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
      try (Stream<Path> entries = Files.list(directory)) {
        for (Path entry : entries.toList()) {
          deleteRecursively(entry);
        }
      }
    }
    Files.delete(directory);
  }
}
