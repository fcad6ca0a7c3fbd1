package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/**
 * Measures session replication latency while a file set is replicated to all members for the first
 * time.
 */
final class FileSetInitialSyncBenchmark {
  private static final String SET = "bench";
  private static final int FILES = 10_000;
  private static final int FILE_BYTES = 10_000;
  private static final int RATE = Integer.getInteger("ssyncd.bench.rate", 1_000);

  /**
   * The duration of the warm-up and of the baseline run. The baseline run measures session latency
   * while no files are replicated. It lasts about as long as the run that replicates the files, so
   * that their p99 latencies are comparable.
   */
  private static final int SECONDS = 20;

  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final Path directory;
  private final BenchmarkResults rounds = new BenchmarkResults();

  FileSetInitialSyncBenchmark(Path directory) {
    this.directory = directory;
  }

  void run(int roundCount, ObjectNode out) throws IOException {
    for (int i = 1; i <= roundCount; i++) {
      System.err.println("bench: filling, round " + i + " of " + roundCount);
      runRound(Files.createDirectory(directory.resolve("filling" + i)));
    }
    rounds.writeToJson(out);
  }

  private void runRound(Path roundDirectory) throws IOException {
    ClusterSpec spec =
        SystemBench.threeMemberSpec(roundDirectory.resolve("ssyncd"))
            .simulateRealPoundWriteLatency();
    for (String member : List.of("lb1", "lb2", "lb3")) {
      Path memberDirectory = Files.createDirectory(roundDirectory.resolve(member));
      spec.addMemberConfigLine(
          member,
          "files.sets." + SET + " { path = \"" + memberDirectory + "\", collect = by-hand }");
    }
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember leader = cluster.startPounds().start().awaitLeader();
      ReplicationLatencyProbe latency = new ReplicationLatencyProbe(cluster, leader);
      latency.measure("warm", RATE, SECONDS);
      ReplicationLatencyProbe.Latencies baseline = latency.measure("alone", RATE, SECONDS);
      rounds.add("aloneP50Ms", baseline.untilSeenOnAllMembers().percentileMs(50));
      rounds.add("aloneP99Ms", baseline.untilSeenOnAllMembers().percentileMs(99));

      createRandomFiles(roundDirectory.resolve(leader.name()));
      long start = System.nanoTime();
      CompletableFuture<Double> written =
          CompletableFuture.supplyAsync(() -> publishFileSet(leader))
              .thenApply(ExternalCommand.ExitCodeAndOutput::assertSuccess)
              .thenApply(unused -> LatencyBenchmark.secondsSince(start));
      ReplicationLatencyProbe.Latencies duringInitialSync =
          latency.measure("filling", RATE, (int) TIMEOUT.toSeconds(), written::isDone);
      rounds.add("fillingP50Ms", duringInitialSync.untilSeenOnAllMembers().percentileMs(50));
      rounds.add("fillingP99Ms", duringInitialSync.untilSeenOnAllMembers().percentileMs(99));
      rounds.add(
          "p99Ratio",
          duringInitialSync.untilSeenOnAllMembers().percentileMs(99)
              / baseline.untilSeenOnAllMembers().percentileMs(99));
      rounds.add("filledS", written.join());
    }
    SystemBench.deleteRecursively(roundDirectory);
  }

  /**
   * Runs {@code ssyncdctl files write}, which blocks until the new version is accepted or rejected.
   */
  private static ExternalCommand.ExitCodeAndOutput publishFileSet(TestClusterMember member) {
    String tool = UnpackedDistribution.currentBuild().ssyncdctlPath().toString();
    String socket = member.controlSocket().toString();
    return ExternalCommand.run(
        Path.of("."), List.of(tool, "--socket", socket, "files", "write", SET), TIMEOUT);
  }

  private static void createRandomFiles(Path fileSetDirectory) throws IOException {
    Random random = new Random(1);
    byte[] bytes = new byte[FILE_BYTES];
    for (int i = 0; i < FILES; i++) {
      random.nextBytes(bytes);
      Files.write(fileSetDirectory.resolve("f" + i), bytes);
    }
  }
}
