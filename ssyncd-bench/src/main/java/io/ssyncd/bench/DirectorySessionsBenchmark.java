package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.bench.ReplicationLatencyProbe.Latencies;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Measures session replication while a shared directory is copied from the leader to both other
 * members. The files are moved into the directory of a running cluster, so that the sessions cover
 * the whole copy, including the scan. A run fails after an election, or if the copies differ.
 *
 * <p>The fields {@code alone.*} and {@code copying.*} are the latencies before and during the copy.
 * {@code commit} ends when a majority has reported the session, so it is an upper bound of the
 * commit latency. {@code all} ends when all members have. Both include {@code generator}, the delay
 * of the load generator; see {@link ReplicationLatencyProbe}.
 */
final class DirectorySessionsBenchmark {
  private static final int RATE = Integer.getInteger("ssyncd.bench.rate", 1_000);
  private static final int SECONDS = Integer.getInteger("ssyncd.bench.seconds", 10);
  private static final int MAX_COPY_SECONDS = 900;

  private final Path directory;
  private final int files;
  private final BenchmarkResults results = new BenchmarkResults();

  DirectorySessionsBenchmark(Path directory, int files) {
    this.directory = directory;
    this.files = files;
  }

  boolean run(int rounds, ObjectNode out) throws IOException, InterruptedException {
    boolean passed = true;
    for (int round = 0; round < rounds; round++) {
      passed &= runRound(directory.resolve("sessions" + round));
    }
    out.put("files", files);
    out.put("tls", true);
    out.put("sessionsPerSecond", RATE);
    out.put("passed", passed);
    results.writeToJson(out);
    return passed;
  }

  private boolean runRound(Path own) throws IOException, InterruptedException {
    DirectoryTrees trees = new DirectoryTrees(own, files);
    Path prepared = Files.createDirectory(own.resolve("prepared"));
    trees.generate(prepared, false);
    long elections;
    try (SsyncdReplicator product = new SsyncdReplicator(own, trees, true)) {
      DaemonCluster cluster = product.cluster().startPounds();
      DirectoryMeter meter = new DirectoryMeter("ssyncd", product, trees, results);
      meter.startMembers();
      TestClusterMember leader = cluster.awaitLeader();
      ReplicationLatencyProbe probe = new ReplicationLatencyProbe(cluster, leader);
      probe.measure("warm", RATE, SECONDS);
      addLatencies("alone", probe.measure("alone", RATE, SECONDS));

      long term = ElectionSoak.highestTerm(cluster);
      AtomicBoolean copied = new AtomicBoolean();
      FutureTask<Latencies> load =
          new FutureTask<>(() -> probe.measure("copying", RATE, MAX_COPY_SECONDS, copied::get));
      Thread thread = new Thread(load, "sessions");
      thread.setDaemon(true);
      thread.start();
      long start = System.nanoTime();
      moveEntries(prepared, trees.root(cluster.members().indexOf(leader)));
      meter.awaitCopy();
      copied.set(true);
      results.add("copyS", LatencyBenchmark.secondsSince(start));

      // After an election, the former leader's sessions may never arrive.
      cluster.awaitThat(
          "the last session", () -> load.isDone() || ElectionSoak.highestTerm(cluster) != term);
      elections = ElectionSoak.highestTerm(cluster) - term;
      results.add("elections", (double) elections);
      if (elections == 0) {
        addLatencies("copying", load.get());
      } else {
        load.cancel(true);
      }
    } catch (ExecutionException e) {
      throw new IOException("The load generator failed.", e);
    }
    return trees.areEqual() && elections == 0;
  }

  private static void moveEntries(Path from, Path to) throws IOException {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(from)) {
      for (Path entry : entries) {
        Files.move(entry, to.resolve(from.relativize(entry)));
      }
    }
  }

  private void addLatencies(String phase, Latencies latencies) {
    results.add(phase + ".sessions", latencies.untilSeenOnQuorum().count());
    results.add(phase + ".commitP50Ms", latencies.untilSeenOnQuorum().percentileMs(50));
    results.add(phase + ".commitP99Ms", latencies.untilSeenOnQuorum().percentileMs(99));
    results.add(phase + ".commitMaxMs", latencies.untilSeenOnQuorum().percentileMs(100));
    results.add(phase + ".allP99Ms", latencies.untilSeenOnAllMembers().percentileMs(99));
    results.add(phase + ".generatorP99Ms", latencies.untilInLeaderPound().percentileMs(99));
  }
}
