package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.RestartablePoundSimulator;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Counts the elections in a healthy cluster under heavy load, for each value of {@code
 * cluster.timers}. No fault is injected, so every new Raft term is a needless election.
 *
 * <p>The leader's Pound is offered 20,000 requests a second for 500,000 sessions, and the standbys
 * write the sessions to their Pounds. One busy thread per CPU competes with the daemons.
 */
final class ElectionSoak {
  private static final int REQUESTS_PER_SECOND = 20_000;
  private static final int SESSIONS = 500_000;

  /** With this short TTL, each repeated request is replicated instead of being thinned out. */
  private static final String FARM_SPEC = "4x300";

  private ElectionSoak() {}

  static void run(Path directory, Duration durationPerSetting, ObjectNode out) throws IOException {
    for (TimerSetting timers : TimerSetting.values()) {
      System.err.println("bench: elections, " + timers.configValue() + " timers");
      Path own = directory.resolve("e-" + timers.configValue());
      try (DaemonCluster cluster =
          SystemBench.baseClusterSpec(own).addFarm(SystemBench.FARM, FARM_SPEC).build()) {
        timers.configure(cluster);
        cluster.startPounds().start().awaitLeader();
        measure(cluster, durationPerSetting, out.putObject(timers.configValue()));
      }
      SystemBench.deleteRecursively(own);
    }
  }

  private static void measure(DaemonCluster cluster, Duration duration, ObjectNode out) {
    long firstTerm = highestTerm(cluster);
    long start = System.nanoTime();
    long requests = 0;
    ExecutorService busyThreads = Executors.newCachedThreadPool();
    try {
      for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
        busyThreads.execute(ElectionSoak::spinUntilInterrupted);
      }
      // The load comes in slices of one second, so that it follows the leader after an election.
      for (int slice = 0; System.nanoTime() - start < duration.toNanos(); slice++) {
        RestartablePoundSimulator pound = cluster.awaitLeader().pound(SystemBench.FARM);
        String keyPrefix = "slice" + slice % (SESSIONS / REQUESTS_PER_SECOND) + "-";
        pound.runSimulatorCommand("rate " + REQUESTS_PER_SECOND + " 1 " + keyPrefix);
        requests += Long.parseLong(pound.runSimulatorCommand("wait"));
      }
    } finally {
      busyThreads.shutdownNow();
    }
    double seconds = (System.nanoTime() - start) / 1e9;
    out.put("seconds", Math.round(seconds));
    out.put("requestsPerSecond", Math.round(requests / seconds));
    out.put("needlessElections", highestTerm(cluster) - firstTerm);
  }

  /** Waits for the status of every member, so that a crashed daemon fails the run. */
  static long highestTerm(DaemonCluster cluster) {
    return cluster.members().stream()
        .map(member -> cluster.await("the status of " + member.name(), member::status))
        .mapToLong(status -> status.required("term").asLong())
        .max()
        .orElseThrow();
  }

  private static void spinUntilInterrupted() {
    while (!Thread.currentThread().isInterrupted()) {
      Thread.onSpinWait();
    }
  }
}
