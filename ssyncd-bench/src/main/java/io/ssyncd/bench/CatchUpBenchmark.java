package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Measures the time from the start of an empty member's JVM until it has applied all committed
 * writes. The cluster has default settings and 200 MB of state. All links have a round trip of 30
 * ms, and a writer replaces 2 MB a second.
 *
 * <p>In the phase {@code log}, the leader still has all entries. In the phase {@code snapshot}, the
 * state has been written twice, so the leader has compacted its log.
 */
final class CatchUpBenchmark {
  static final int VALUE_BYTES = 10_000;

  private static final int ENTRIES = 20_000;
  private static final int WRITES_PER_SECOND = 200;
  private static final int FILL_IN_FLIGHT = 64;
  private static final Duration ROUND_TRIP = Duration.ofMillis(30);
  private static final Duration GIVE_UP = Duration.ofSeconds(90);

  private CatchUpBenchmark() {}

  /** Returns whether the member caught up in every round. */
  static boolean run(Path directory, int rounds, ObjectNode out)
      throws IOException, InterruptedException {
    BenchmarkResults results = new BenchmarkResults();
    boolean passed = true;
    for (int round = 0; round < rounds; round++) {
      for (String phase :
          System.getProperty("ssyncd.bench.phases", "log,snapshot").split(",", -1)) {
        try (MapCluster members =
            MapCluster.behindProxies(directory, SystemBench.configuredBaseline())) {
          passed &= measure(members, phase, results);
        }
        SystemBench.deleteRecursively(directory);
      }
    }
    results.writeToJson(out);
    return passed;
  }

  private static boolean measure(MapCluster members, String phase, BenchmarkResults results)
      throws IOException, InterruptedException {
    int fills =
        switch (phase) {
          case "log" -> 1;
          case "snapshot" -> 2;
          default -> throw new IllegalArgumentException("There is no phase " + phase + ".");
        };
    int writer = members.leader();
    int empty = (writer + 1) % MapCluster.SIZE;
    members.killAndErase(empty);
    for (int i = 0; i < fills; i++) {
      members.request(writer, "fill", "state", ENTRIES, FILL_IN_FLIGHT);
    }
    members.setRoundTrip(ROUND_TRIP);
    members.request(writer, "overwrite", "state", ENTRIES, WRITES_PER_SECOND);
    long began = System.nanoTime();
    members.restart(empty);
    boolean caughtUp =
        Boolean.parseBoolean(members.request(empty, "catch-up", GIVE_UP.toSeconds()));
    double seconds = (System.nanoTime() - began) / 1e9;
    results.add(phase + (caughtUp ? "CatchUpS" : "GaveUpAfterS"), seconds);
    long writes = Long.parseLong(members.request(writer, "overwritten"));
    results.add(phase + "CommittedMbPerSecond", writes * VALUE_BYTES / 1e6 / seconds);
    if (caughtUp) {
      members.requireEntries(ENTRIES);
    }
    return caughtUp;
  }
}
