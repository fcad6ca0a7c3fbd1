package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * Compares a replicated map with etcd. Both run as three processes with fsync and default settings,
 * and take turns in each round. The map's writer is inside a member, and etcd's is a gRPC client.
 */
final class MapBenchmark {
  private static final int PUTS = 50_000;
  private static final int SINGLE_PUTS = 2000;

  /** The JIT compiler optimises code that runs once per commit only after about 15,000 commits. */
  private static final int WARM_UP_SINGLE_PUTS = 30_000;

  private static final List<Integer> IN_FLIGHT = List.of(64, 1024);

  private final MapCluster members;
  private int series;
  private long written;

  interface Operation {
    void run(int number) throws IOException;
  }

  private MapBenchmark(MapCluster members) {
    this.members = members;
  }

  static void run(Path directory, int rounds, ObjectNode out)
      throws IOException, InterruptedException {
    Optional<UnpackedDistribution> baseline = SystemBench.configuredBaseline();
    if (baseline.isPresent()) {
      compareReleases(directory, baseline.get(), rounds, out);
      return;
    }
    BenchmarkResults warmUp = new BenchmarkResults();
    BenchmarkResults results = new BenchmarkResults();
    try (MapCluster members = new MapCluster(directory.resolve("map"));
        EtcdCluster etcd = new EtcdCluster(directory.resolve("etcd"))) {
      MapBenchmark bench = new MapBenchmark(members);
      bench.runRound(etcd, warmUp);
      bench.write(members.leader(), WARM_UP_SINGLE_PUTS, 1);
      bench.write(members.follower(), WARM_UP_SINGLE_PUTS, 1);
      bench.runRound(etcd, new BenchmarkResults());
      for (int round = 0; round < rounds; round++) {
        bench.runRound(etcd, results);
      }
      members.requireEntries(bench.written);
    }
    warmUp.writeMeans(out.putObject("beforeWarmUp"));
    writeResults(results, "etcd", out);
  }

  /** Measures an earlier release in place of etcd. */
  private static void compareReleases(
      Path directory, UnpackedDistribution release, int rounds, ObjectNode out) throws IOException {
    BenchmarkResults results = new BenchmarkResults();
    try (MapCluster current = new MapCluster(directory.resolve("map"));
        MapCluster earlier = new MapCluster(directory.resolve("baseline"), release)) {
      Map<String, MapBenchmark> builds =
          Map.of("map", new MapBenchmark(current), "baseline", new MapBenchmark(earlier));
      for (int round = 0; round <= rounds; round++) {
        BenchmarkResults target = round == 0 ? new BenchmarkResults() : results;
        int singlePuts = round == 0 ? WARM_UP_SINGLE_PUTS / 2 : SINGLE_PUTS;
        for (String name :
            round % 2 == 0 ? List.of("map", "baseline") : List.of("baseline", "map")) {
          MapBenchmark bench = Objects.requireNonNull(builds.get(name));
          for (int inFlight : IN_FLIGHT) {
            target.add(
                name + "PerSecondWith" + inFlight,
                bench.write(bench.members.leader(), PUTS, inFlight));
          }
          target.add(name + "LeaderMs", bench.write(bench.members.leader(), singlePuts, 1));
          target.add(name + "FollowerMs", bench.write(bench.members.follower(), singlePuts, 1));
          bench.members.requireEntries(bench.written);
        }
      }
    }
    writeResults(results, "baseline", out);
  }

  private static void writeResults(BenchmarkResults results, String other, ObjectNode out) {
    results.writeToJson(out);
    for (String name : List.of("PerSecondWith64", "PerSecondWith1024", "LeaderMs", "FollowerMs")) {
      results.writeRatio(out, "ratioOf" + name, "map" + name, other + name);
    }
  }

  private void runRound(EtcdCluster etcd, BenchmarkResults results) throws IOException {
    for (int inFlight : IN_FLIGHT) {
      results.add("mapPerSecondWith" + inFlight, write(members.leader(), PUTS, inFlight));
      long began = System.nanoTime();
      etcd.createRecords(SessionKeyGenerator.withPaddedPrefix(nextPrefix()), PUTS, inFlight);
      results.add("etcdPerSecondWith" + inFlight, PUTS * 1e9 / (System.nanoTime() - began));
    }
    for (boolean onLeader : new boolean[] {true, false}) {
      String name = onLeader ? "LeaderMs" : "FollowerMs";
      results.add(
          "map" + name, write(onLeader ? members.leader() : members.follower(), SINGLE_PUTS, 1));
      SessionKeyGenerator keys = SessionKeyGenerator.withPaddedPrefix(nextPrefix());
      try (EtcdClient client = etcd.connect(onLeader)) {
        results.add(
            "etcd" + name,
            medianMillis(SINGLE_PUTS, i -> client.call(EtcdRequest.put(keys.key(i)))));
      }
    }
  }

  static double medianMillis(int count, Operation operation) throws IOException {
    long[] nanos = new long[count];
    for (int i = 0; i < count; i++) {
      long began = System.nanoTime();
      operation.run(i);
      nanos[i] = System.nanoTime() - began;
    }
    Arrays.sort(nanos);
    return nanos[count / 2] / 1e6;
  }

  private String nextPrefix() {
    return "series" + series++ + "x";
  }

  private double write(int member, int count, int inFlight) throws IOException {
    written += count;
    return Double.parseDouble(members.request(member, "put", nextPrefix(), count, inFlight));
  }
}
