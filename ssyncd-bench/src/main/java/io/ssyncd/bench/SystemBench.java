package io.ssyncd.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.Durability;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Distribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Runs the system benchmarks on this machine, with three daemon processes that each have a Pound
 * simulator process. Prints the results as one JSON document, and the progress to standard error.
 * It enforces no performance limits, but exits with 1 if clients lost their backends.
 */
public final class SystemBench {
  static final String FARM = "bench";

  private static final boolean TLS = Boolean.getBoolean("ssyncd.bench.tls");

  private static final Durability DURABILITY =
      Durability.valueOf(
          System.getProperty("ssyncd.bench.durability", "fsync").toUpperCase(Locale.ROOT));

  private static final ObjectMapper JSON = new ObjectMapper();

  private final Path directory;
  private final ObjectNode out = JSON.createObjectNode();
  private boolean asItShould = true;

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
    // This is not in a finally block, because a cleanup error would hide the original exception.
    // After a failure, scripts/bench deletes the directory.
    delete(directory);
    System.exit(bench.asItShould ? 0 : 1);
  }

  private void run(String which) throws IOException, InterruptedException {
    out.put("at", Instant.now().toString());
    out.put("cpus", Runtime.getRuntime().availableProcessors());
    out.put("java", Runtime.version().toString());
    out.put("kernel", System.getProperty("os.version"));
    out.put("tls", TLS);
    out.put("durability", DURABILITY.name().toLowerCase(Locale.ROOT));
    for (String measurement : which.split(",", -1)) {
      System.err.println("bench: " + measurement);
      switch (measurement) {
        case "rates" ->
            new RateRounds(SystemBench::replicating, SystemBench::writing, directory)
                .run(rounds(5), out("rates"));
        case "latency" ->
            new LatencyRounds(SystemBench::writing, directory).run(rounds(5), out("latency"));
        case "filling" -> new Filling(directory).run(rounds(3), out("filling"));
        case "data" -> {
          new DataCopy(directory).run(rounds(3), out("data"));
          largeDataset();
        }
        case "data-large" -> largeDataset();
        case "growth" -> new Growth(directory).run(out("growth"));
        case "failover" ->
            asItShould = new Failover(directory).run(sizes("50000"), rounds(3), out("failover"));
        case "upgrade" -> {
          Distribution from = Distribution.in(Path.of(System.getProperty("ssyncd.bench.from")));
          asItShould = new Upgrade(directory, from).run(sizes("10000")[0], out("upgrade"));
        }
        case "parser" -> ParserRates.run(out("parser"));
        case "recent-sink" -> RecentSinkRates.run(out("recentSink"));
        case "new-clients" -> NewClients.run(directory, out("newClients"));
        case "maps" -> MapCosts.run(directory, out("maps"));
        case "poll" -> PollShare.run(directory, out("poll"));
        default -> throw new IllegalArgumentException("no measurement " + measurement);
      }
    }
  }

  private void largeDataset() throws IOException {
    LargeDataset.run(directory, sizes("100000")[0], rounds(1), out("dataLarge"));
  }

  private ObjectNode out(String name) {
    return out.putObject(name);
  }

  private static int rounds(int otherwise) {
    return Integer.getInteger("ssyncd.bench.rounds", otherwise);
  }

  /**
   * Returns the sizes to benchmark, from the property {@code ssyncd.bench.sizes}. A size is a
   * number of sessions, or of files in a dataset.
   */
  static int[] sizes(String otherwise) {
    return Arrays.stream(System.getProperty("ssyncd.bench.sizes", otherwise).split(",", -1))
        .mapToInt(Integer::parseInt)
        .toArray();
  }

  /**
   * Returns a cluster specification whose members fsync their Raft logs by default, as in
   * production. The test kit's default is not to fsync.
   */
  static ClusterSpec spec(Path directory) {
    ClusterSpec spec = ClusterSpec.in(directory).line("cluster.durability = " + DURABILITY);
    return TLS ? spec.tls() : spec;
  }

  /** Builds a cluster whose standbys write sessions to Pound only on promotion. */
  private static Cluster replicating(Path directory) {
    return three(directory).writtenOnPromotion().build();
  }

  /**
   * Builds a cluster whose standbys continuously write sessions to simulated Pounds that are as
   * slow as real ones.
   */
  private static Cluster writing(Path directory) {
    return three(directory).slowPounds().build();
  }

  /**
   * Returns the specification of a three-member cluster with one farm and the production election
   * timeout.
   */
  static ClusterSpec three(Path directory) {
    return spec(directory).defaultElectionTimeout().farm(FARM, "4x86400");
  }

  static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }
}
