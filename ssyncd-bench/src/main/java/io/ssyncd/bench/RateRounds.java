package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Measures how many new sessions per second three members replicate, and compares the rate with
 * HAProxy peers and etcd. The products run one after another on the same machine, with the same
 * keys. Each product is restarted and warmed up in every round.
 */
final class RateRounds {
  private static final int SESSIONS = 300_000;

  /**
   * The number of keys put into etcd. It is lower than the number of sessions, because etcd is
   * slower.
   */
  private static final int PUTS = 60_000;

  /**
   * The numbers of concurrent etcd requests to measure. More than 1,024 did not increase etcd's
   * throughput.
   */
  private static final int[] ETCD_CLIENTS = {64, 1024};

  private static final long OWN = ProcessHandle.current().pid();

  private final Function<Path, Cluster> replicating;
  private final Function<Path, Cluster> writing;
  private final Path directory;
  private final Rounds rounds = new Rounds();
  private final boolean besideHaproxy = isInstalled("haproxy");
  private final boolean besideEtcd = isInstalled("etcd");

  /**
   * Creates the benchmark without running it.
   *
   * @param replicating creates a cluster whose standbys write to Pound only on promotion
   * @param writing creates a cluster whose standbys write continuously to simulated Pounds that are
   *     as slow as real ones
   */
  RateRounds(Function<Path, Cluster> replicating, Function<Path, Cluster> writing, Path directory) {
    this.replicating = replicating;
    this.writing = writing;
    this.directory = directory;
  }

  void run(int count, ObjectNode out) throws IOException, InterruptedException {
    for (int i = 1; i <= count; i++) {
      System.err.println("bench: rates, round " + i + " of " + count);
      Path round = Files.createDirectory(directory.resolve("rates" + i));
      floor(round, rounds);
      ours(round.resolve("ssyncd"));
      withStandbysPounds(round.resolve("slow"));
      if (besideHaproxy) {
        haproxy(round.resolve("haproxy"));
      }
      if (besideEtcd) {
        etcd(round.resolve("etcd"));
      }
      SystemBench.delete(round);
    }
    out.put("sessions", SESSIONS).put("keyBytes", Keys.LENGTH);
    rounds.write(out);
    ObjectNode ratios = out.putObject("ratios");
    rounds.ratio(ratios, "toHaproxy", "sessionsPerSecond", "haproxyPerSecond");
    rounds.ratio(
        ratios, "toHaproxyOneARequest", "sessionsPerSecond", "haproxyOneARequestPerSecond");
    for (int clients : ETCD_CLIENTS) {
      rounds.ratio(ratios, "toEtcd" + clients, "sessionsPerSecond", "etcd" + clients + "PerSecond");
    }
  }

  static void floor(Path directory, Rounds rounds) throws IOException {
    rounds.add("fdatasyncMs", MachineFloor.syncs(directory).ms(50));
    rounds.add("loopbackRoundTripMs", MachineFloor.roundTrips().ms(50));
  }

  private static boolean isInstalled(String command) {
    boolean found =
        Stream.of(System.getenv("PATH").split(":", -1))
            .anyMatch(each -> Files.isExecutable(Path.of(each, command)));
    if (!found) {
      System.err.println(
          "bench: "
              + command
              + " is not installed, so it is not measured: scripts/install-packages benchmarks");
    }
    return found;
  }

  private void ours(Path directory) throws IOException, InterruptedException {
    try (Cluster cluster = replicating.apply(directory)) {
      Member leader = cluster.startPounds().start().awaitLeader();
      Member follower = cluster.followers().get(0);
      long emptyFollower = LiveHeap.bytes(follower);
      long emptyLeader = LiveHeap.bytes(leader);
      double unused = fill(cluster, leader, "warm", SESSIONS);
      long pound = leader.pound(SystemBench.FARM).process().pid();
      rate("sessions", pound, () -> fill(cluster, leader, "client", SESSIONS));
      // Measure the heap last, because a full garbage collection may make the leader lose
      // leadership.
      double held = 2 * SESSIONS;
      rounds.add("followerBytesASession", (LiveHeap.bytes(follower) - emptyFollower) / held);
      rounds.add("leaderBytesASession", (LiveHeap.bytes(leader) - emptyLeader) / held);
    }
  }

  private void withStandbysPounds(Path directory) {
    try (Cluster cluster = writing.apply(directory)) {
      Member leader = cluster.startPounds().start().awaitLeader();
      double unused = fill(cluster, leader, "warm", SESSIONS);
      rounds.add("withStandbysPoundsPerSecond", fill(cluster, leader, "client", SESSIONS));
    }
  }

  /**
   * Creates sessions and returns the rate per second, measured from the first request until all
   * three members have applied all sessions.
   */
  static double fill(Cluster cluster, Member leader, String name, int sessions) {
    int then = sessions + held(cluster);
    long start = System.nanoTime();
    leader.pound(SystemBench.FARM).traffic(Keys.named(name).prefix(), sessions);
    cluster.awaitSessions(SystemBench.FARM, then);
    return sessions * 1e9 / (System.nanoTime() - start);
  }

  /** Waits until the members have the same replicated state, and returns its number of sessions. */
  static int held(Cluster cluster) {
    return cluster.awaitEqual().path("sessions").path("http").path(SystemBench.FARM).asInt();
  }

  private void haproxy(Path directory) throws IOException, InterruptedException {
    try (HaproxyPeers peers = new HaproxyPeers(directory)) {
      peers.fill(Keys.named("warm"), SESSIONS, HaproxyPeers.MOST_KEYS);
      rate(
          "haproxy", OWN, () -> peers.fill(Keys.named("client"), SESSIONS, HaproxyPeers.MOST_KEYS));
      int fewer = SESSIONS / HaproxyPeers.MOST_KEYS;
      rate("haproxyOneARequest", OWN, () -> peers.fill(Keys.named("one"), fewer, 1));
    }
  }

  private void etcd(Path directory) throws IOException, InterruptedException {
    try (EtcdMembers members = new EtcdMembers(directory)) {
      members.put(Keys.named("warm"), PUTS / 4, ETCD_CLIENTS[0]);
      for (int clients : ETCD_CLIENTS) {
        rate("etcd" + clients, OWN, () -> members.put(Keys.named("by" + clients), PUTS, clients));
      }
    }
  }

  /**
   * Runs the measurement, and records its rate and the number of CPU cores that the load generator
   * used.
   */
  private void rate(String name, long generator, Measured measured)
      throws IOException, InterruptedException {
    long before = processorNanos(generator);
    long start = System.nanoTime();
    rounds.add(name + "PerSecond", measured.perSecond());
    double cores = (processorNanos(generator) - before) / (double) (System.nanoTime() - start);
    rounds.add(name + "GeneratorCores", cores);
  }

  static long processorNanos(long pid) {
    return ProcessHandle.of(pid)
        .flatMap(process -> process.info().totalCpuDuration())
        .orElseThrow(() -> new IllegalStateException("no process " + pid))
        .toNanos();
  }

  private interface Measured {
    double perSecond() throws IOException, InterruptedException;
  }
}
