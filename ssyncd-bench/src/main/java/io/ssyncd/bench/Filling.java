package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.Distribution;
import io.ssyncd.testkit.Member;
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
final class Filling {
  private static final String SET = "bench";
  private static final int FILES = 10_000;
  private static final int FILE_BYTES = 10_000;
  private static final int RATE = Integer.getInteger("ssyncd.bench.rate", 1_000);

  /**
   * The duration of the warm-up and of the baseline run without file replication. It is about as
   * long as the run with file replication, because a p99 depends on the run's length.
   */
  private static final int SECONDS = 20;

  private static final Duration MOST = Duration.ofMinutes(5);

  private final Path directory;
  private final Rounds rounds = new Rounds();

  Filling(Path directory) {
    this.directory = directory;
  }

  void run(int count, ObjectNode out) throws IOException {
    for (int i = 1; i <= count; i++) {
      System.err.println("bench: filling, round " + i + " of " + count);
      round(Files.createDirectory(directory.resolve("filling" + i)));
    }
    rounds.write(out);
  }

  private void round(Path round) throws IOException {
    ClusterSpec spec = SystemBench.three(round.resolve("ssyncd")).slowPounds();
    for (String member : List.of("lb1", "lb2", "lb3")) {
      Path own = Files.createDirectory(round.resolve(member));
      spec.lineOf(member, "files.sets." + SET + " { path = \"" + own + "\", collect = by-hand }");
    }
    try (Cluster cluster = spec.build()) {
      Member leader = cluster.startPounds().start().awaitLeader();
      EventLatency latency = new EventLatency(cluster, leader);
      latency.run("warm", RATE, SECONDS);
      EventLatency.Times alone = latency.run("alone", RATE, SECONDS);
      rounds.add("aloneP50Ms", alone.toAll().ms(50));
      rounds.add("aloneP99Ms", alone.toAll().ms(99));

      fill(round.resolve(leader.name()));
      long start = System.nanoTime();
      CompletableFuture<Double> written =
          CompletableFuture.supplyAsync(() -> write(leader))
              .thenApply(Command.Result::ok)
              .thenApply(unused -> LatencyRounds.seconds(start));
      EventLatency.Times filling =
          latency.run("filling", RATE, (int) MOST.toSeconds(), written::isDone);
      rounds.add("fillingP50Ms", filling.toAll().ms(50));
      rounds.add("fillingP99Ms", filling.toAll().ms(99));
      rounds.add("p99Ratio", filling.toAll().ms(99) / alone.toAll().ms(99));
      rounds.add("filledS", written.join());
    }
    SystemBench.delete(round);
  }

  /**
   * Runs {@code ssyncdctl files write}, which blocks until the new version is accepted or rejected.
   */
  private static Command.Result write(Member by) {
    String tool = Distribution.built().ssyncdctl().toString();
    String socket = by.control().toString();
    return Command.run(
        Path.of("."), List.of(tool, "--socket", socket, "files", "write", SET), MOST);
  }

  private static void fill(Path set) throws IOException {
    Random random = new Random(1);
    byte[] bytes = new byte[FILE_BYTES];
    for (int i = 0; i < FILES; i++) {
      random.nextBytes(bytes);
      Files.write(set.resolve("f" + i), bytes);
    }
  }
}
