package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;

/**
 * Measures, in several rounds, a cluster's startup time, its replication latency just after startup
 * and in steady state, and the catch-up time of a killed follower.
 */
final class LatencyRounds {
  private static final int RATE = 1_000;
  private static final int FIRST_SECONDS = 15;
  private static final int SECONDS = 8;
  private static final int SLOW_RATE = 20;
  private static final int SLOW_SECONDS = 4;

  private final Function<Path, Cluster> clusters;
  private final Path directory;
  private final Rounds rounds = new Rounds();

  LatencyRounds(Function<Path, Cluster> clusters, Path directory) {
    this.clusters = clusters;
    this.directory = directory;
  }

  void run(int count, ObjectNode out) throws IOException {
    for (int i = 1; i <= count; i++) {
      System.err.println("bench: latency, round " + i + " of " + count);
      Path round = Files.createDirectory(directory.resolve("latency" + i));
      RateRounds.floor(round, rounds);
      try (Cluster cluster = clusters.apply(round.resolve("ssyncd"))) {
        life(cluster.startPounds());
      }
      SystemBench.delete(round);
    }
    rounds.write(out);
  }

  private void life(Cluster cluster) throws IOException {
    long start = System.nanoTime();
    Member leader = cluster.start().awaitLeader();
    rounds.add("startS", seconds(start));
    EventLatency latency = new EventLatency(cluster, leader);
    EventLatency.Times first = latency.run("first", RATE, FIRST_SECONDS);
    rounds.add("first15sP50Ms", first.toAll().ms(50));
    EventLatency.Times then = latency.run("then", RATE, SECONDS);
    rounds.add("p50Ms", then.toAll().ms(50));
    rounds.add("p99Ms", then.toAll().ms(99));
    rounds.add("toMajorityP50Ms", then.toMajority().ms(50));
    rounds.add("toldLateP99Ms", then.told().ms(99));
    rounds.add("p50MsAt20", latency.run("slow", SLOW_RATE, SLOW_SECONDS).toAll().ms(50));
    Member killed = cluster.followers().get(0);
    killed.kill();
    start = System.nanoTime();
    killed.start();
    cluster.awaitEqual();
    rounds.add("killedMemberAgreesS", seconds(start));
  }

  static double seconds(long sinceNanos) {
    return (System.nanoTime() - sinceNanos) / 1e9;
  }
}
