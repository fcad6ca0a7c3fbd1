package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;

/**
 * Measures, in several rounds, a cluster's startup time, its replication latency just after startup
 * and in steady state, and the catch-up time of a killed follower.
 */
final class LatencyBenchmark {
  private static final int RATE = 1_000;
  private static final int FIRST_SECONDS = 15;
  private static final int SECONDS = 8;
  private static final int SLOW_RATE = 20;
  private static final int SLOW_SECONDS = 4;

  private final Function<Path, DaemonCluster> clusterFactory;
  private final Path directory;
  private final BenchmarkResults rounds = new BenchmarkResults();

  LatencyBenchmark(Function<Path, DaemonCluster> clusterFactory, Path directory) {
    this.clusterFactory = clusterFactory;
    this.directory = directory;
  }

  void run(int roundCount, ObjectNode out) throws IOException {
    for (int i = 1; i <= roundCount; i++) {
      System.err.println("bench: latency, round " + i + " of " + roundCount);
      Path round = Files.createDirectory(directory.resolve("latency" + i));
      ThroughputBenchmark.measureFdatasyncAndLoopbackLatency(round, rounds);
      try (DaemonCluster cluster = clusterFactory.apply(round.resolve("ssyncd"))) {
        measureRound(cluster.startPounds());
      }
      SystemBench.deleteRecursively(round);
    }
    rounds.writeMediansAndPerRoundValues(out);
  }

  private void measureRound(DaemonCluster cluster) throws IOException {
    long start = System.nanoTime();
    DaemonMember leader = cluster.start().awaitLeader();
    rounds.add("startS", secondsSince(start));
    ReplicationLatencyProbe latency = new ReplicationLatencyProbe(cluster, leader);
    ReplicationLatencyProbe.Latencies first = latency.measure("first", RATE, FIRST_SECONDS);
    rounds.add("first15sP50Ms", first.untilSeenOnAllMembers().percentileMs(50));
    ReplicationLatencyProbe.Latencies steadyState = latency.measure("then", RATE, SECONDS);
    rounds.add("p50Ms", steadyState.untilSeenOnAllMembers().percentileMs(50));
    rounds.add("p99Ms", steadyState.untilSeenOnAllMembers().percentileMs(99));
    rounds.add("toMajorityP50Ms", steadyState.untilSeenOnQuorum().percentileMs(50));
    rounds.add("toldLateP99Ms", steadyState.untilInLeaderPound().percentileMs(99));
    rounds.add(
        "p50MsAt20",
        latency.measure("slow", SLOW_RATE, SLOW_SECONDS).untilSeenOnAllMembers().percentileMs(50));
    DaemonMember killed = cluster.followers().get(0);
    killed.kill();
    start = System.nanoTime();
    killed.start();
    cluster.awaitSameReplicatedStateOnRunningMembers();
    rounds.add("killedMemberAgreesS", secondsSince(start));
  }

  static double secondsSince(long sinceNanos) {
    return (System.nanoTime() - sinceNanos) / 1e9;
  }
}
