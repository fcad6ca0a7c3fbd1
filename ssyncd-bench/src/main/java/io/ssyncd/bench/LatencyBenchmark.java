package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;

/**
 * Measures, in several rounds, a cluster's startup time, its replication latency under light load,
 * and the catch-up time of a killed follower.
 *
 * <p>A session's latency is the time from its scheduled creation until all three members have
 * reported it in their {@code ssyncdctl watch} streams. The JSON results include:
 *
 * <ul>
 *   <li>{@code startS}: the time from starting the daemons until a leader replicates sessions.
 *   <li>{@code p50MsAt20}: the median latency during 10 s at 20 sessions per second, after a
 *       warm-up of 20 s at 1,000 per second.
 *   <li>{@code toMajorityP50MsAt20}: the median time until two members have reported a session.
 *   <li>{@code generatorDelayP50Ms}: how far behind schedule the sessions were created.
 *   <li>{@code killedMemberAgreesS}: the time from restarting a killed follower until its log index
 *       and state checksum match those of the other members.
 * </ul>
 *
 * <p>If the property {@code ssyncd.bench.from} names an earlier release, the two releases take
 * turns. The results of the earlier one start with {@code baseline.}.
 */
final class LatencyBenchmark {
  private static final int WARM_UP_RATE = 1_000;
  private static final int WARM_UP_SECONDS = 20;
  private static final int SLOW_RATE = 20;
  private static final int SLOW_SECONDS = 10;

  private final Function<Path, DaemonCluster> clusterFactory;
  private final Path directory;
  private final BenchmarkResults rounds = new BenchmarkResults();

  LatencyBenchmark(Function<Path, DaemonCluster> clusterFactory, Path directory) {
    this.clusterFactory = clusterFactory;
    this.directory = directory;
  }

  void run(int roundCount, ObjectNode out) throws IOException {
    Map<String, UnpackedDistribution> releases = new LinkedHashMap<>();
    releases.put("", UnpackedDistribution.currentBuild());
    SystemBench.configuredBaseline().ifPresent(baseline -> releases.put("baseline.", baseline));
    for (int i = 1; i <= roundCount; i++) {
      System.err.println("bench: latency, round " + i + " of " + roundCount);
      Path round = Files.createDirectory(directory.resolve("latency" + i));
      ThroughputBenchmark.measureFdatasyncAndLoopbackLatency(round, rounds);
      for (Map.Entry<String, UnpackedDistribution> release : releases.entrySet()) {
        Path clusterDirectory = round.resolve(release.getKey() + "ssyncd");
        try (DaemonCluster cluster = clusterFactory.apply(clusterDirectory)) {
          cluster.members().forEach(member -> member.setInstalledDistribution(release.getValue()));
          measureRound(cluster.startPounds(), release.getKey());
        }
      }
      SystemBench.deleteRecursively(round);
    }
    rounds.writeToJson(out);
  }

  private void measureRound(DaemonCluster cluster, String prefix) throws IOException {
    long start = System.nanoTime();
    TestClusterMember leader = cluster.start().awaitLeader();
    rounds.add(prefix + "startS", secondsSince(start));
    ReplicationLatencyProbe latency = new ReplicationLatencyProbe(cluster, leader);
    latency.measure("warm", WARM_UP_RATE, WARM_UP_SECONDS);
    // The standbys' backlog would otherwise compete with the measured sessions for the CPU.
    for (TestClusterMember standby : cluster.followers()) {
      cluster.awaitThat(
          "the sessions of the warm-up in the Pound of " + standby.name(),
          () -> standby.pound(SystemBench.FARM).sessionCount() >= WARM_UP_RATE * WARM_UP_SECONDS);
    }
    ReplicationLatencyProbe.Latencies slow = latency.measure("slow", SLOW_RATE, SLOW_SECONDS);
    rounds.add(prefix + "p50MsAt20", slow.untilSeenOnAllMembers().percentileMs(50));
    rounds.add(prefix + "toMajorityP50MsAt20", slow.untilSeenOnQuorum().percentileMs(50));
    rounds.add(prefix + "generatorDelayP50Ms", slow.untilInLeaderPound().percentileMs(50));
    TestClusterMember killed = cluster.followers().get(0);
    killed.kill();
    start = System.nanoTime();
    killed.start();
    cluster.awaitReplicatedStateConvergence();
    rounds.add(prefix + "killedMemberAgreesS", secondsSince(start));
  }

  static double secondsSince(long sinceNanos) {
    return (System.nanoTime() - sinceNanos) / 1e9;
  }
}
