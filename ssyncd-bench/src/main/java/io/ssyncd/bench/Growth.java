package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Measures how resource use and recovery times grow with the number of sessions, by filling one
 * cluster to each size in turn. The simulated Pounds accept writes instantly, unlike real ones, so
 * the times cover only ssyncd.
 */
final class Growth {
  /** At most this many of the sessions added for each size are timed. */
  private static final int TIMED = 50_000;

  private static final double MB = 1 << 20;

  /** An address that no client has, so that purging it deletes no record. */
  private static final String NOBODY = "192.0.2.1";

  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private final int[] sizes = SystemBench.sizes("10000,100000,500000,1000000,2000000");

  private final Path directory;

  Growth(Path directory) {
    this.directory = directory;
  }

  void run(ObjectNode out) throws IOException, InterruptedException {
    try (Cluster cluster =
        SystemBench.spec(directory.resolve("growth"))
            .defaultElectionTimeout()
            .farm(SystemBench.FARM, "4x86400")
            .line("http.max-sessions = 12000000")
            .environment("SSYNCD_JAVA_OPTS", "-Xmx4g")
            .build()) {
      cluster.startPounds().start().awaitLeader();
      out.put("emptyMb", mb(LiveHeap.bytes(cluster.followers().get(0))));
      for (int size : sizes) {
        System.err.println("bench: " + size + " sessions");
        at(cluster, size, out.withArray("sizes").addObject());
      }
    }
  }

  private static void at(Cluster cluster, int size, ObjectNode out)
      throws IOException, InterruptedException {
    out.put("sessions", size);
    fill(cluster, size, out);
    Member leader = cluster.awaitLeader();
    Member follower = cluster.followers().get(0);
    put(out, "leaderResidentMb", leader.daemon().residentKb() / 1024.0);
    put(out, "followerResidentMb", follower.daemon().residentKb() / 1024.0);

    long start = System.nanoTime();
    leader.ask(ControlCall.request("digest"));
    put(out, "digestS", LatencyRounds.seconds(start));
    snapshot(cluster, leader, size, out);
    put(out, "diskMb", mb(bytes(follower.data())));

    follower.kill();
    put(out, "restartS", start(cluster, follower));
    follower.kill();
    follower.wipe();
    put(out, "freshMemberS", start(cluster, follower));
    put(out, "followerLiveMb", mb(LiveHeap.bytes(follower)));
    // Measure the leader's heap last, because the full garbage collection may make it lose
    // leadership.
    put(out, "leaderLiveMb", mb(LiveHeap.bytes(leader)));
    cluster.awaitEqual();
    cluster.awaitThat("a standby is current", () -> isStandbyCurrent(cluster));

    Member next = cluster.awaitLeader();
    next.kill();
    start = System.nanoTime();
    cluster.awaitLeader();
    put(out, "promotionS", LatencyRounds.seconds(start));
    start(cluster, next);
  }

  private static void fill(Cluster cluster, int size, ObjectNode out) {
    Member leader = cluster.awaitLeader();
    int missing = size - RateRounds.held(cluster);
    int timed = Math.min(TIMED, missing / 2);
    String name = Integer.toString(size);
    double unused = RateRounds.fill(cluster, leader, "before" + name, missing - timed);
    long before = processorNanos(cluster);
    double rate = RateRounds.fill(cluster, leader, "timed" + name, timed);
    put(out, "sessionsPerSecond", rate);
    put(out, "processorUsASession", (processorNanos(cluster) - before) / 1e3 / timed);
  }

  /** Returns the CPU time used by all daemons together. */
  private static long processorNanos(Cluster cluster) {
    return cluster.members().stream()
        .mapToLong(member -> RateRounds.processorNanos(member.daemon().pid()))
        .sum();
  }

  /**
   * Times a Raft snapshot on all members while sessions arrive at a steady rate. A purge triggers
   * the snapshot.
   */
  private static void snapshot(Cluster cluster, Member leader, int size, ObjectNode out)
      throws IOException {
    long before = purges(leader);
    try (Silences silences = new Silences(cluster, leader, "during" + size)) {
      CompletableFuture<Void> purge = CompletableFuture.runAsync(() -> purge(leader));
      cluster.awaitThat("the purge is committed", () -> purges(leader) > before);
      silences.begin();
      long start = System.nanoTime();
      purge.join();
      put(out, "snapshotS", LatencyRounds.seconds(start));
      put(out, "longestSilenceMs", silences.longestMs());
    }
  }

  private static void purge(Member leader) {
    try {
      ControlCall.ask(
          leader.control(), ControlCall.request("purge").put("address", NOBODY), PATIENCE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static long purges(Member leader) {
    return leader.output().lines().filter(line -> line.contains("The purge is complete")).count();
  }

  private static double start(Cluster cluster, Member member) {
    long start = System.nanoTime();
    member.start();
    cluster.awaitEqual();
    return LatencyRounds.seconds(start);
  }

  /**
   * Returns whether at least one follower's Pound holds all replicated sessions. The other follower
   * was killed earlier, which may have stopped its Pound from sending session events.
   */
  private static boolean isStandbyCurrent(Cluster cluster) {
    return cluster.followers().stream()
        .map(follower -> follower.status().orElse(MissingNode.getInstance()))
        .anyMatch(
            status ->
                status.at("/materialise/sinks/0/lagEntries").asLong(-1) == 0
                    && "VERIFIED".equals(status.at("/sinks/0/state").asText()));
  }

  private static long bytes(Path directory) {
    try (Stream<Path> files = Files.walk(directory)) {
      long bytes = 0;
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        bytes += Files.size(file);
      }
      return bytes;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static double mb(long bytes) {
    return bytes / MB;
  }

  private static void put(ObjectNode out, String name, double value) {
    System.err.println("bench:   " + name + " " + Rounds.rounded(value));
    out.put(name, Rounds.rounded(value));
  }
}
