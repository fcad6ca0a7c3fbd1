package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Measures the library's leases and transactions. Each phase has a new {@link MapCluster}.
 *
 * <ul>
 *   <li>{@code speed} takes turns with etcd. The map's caller is inside the leader or a follower,
 *       and etcd's gRPC client connects to the member with the same role. {@code Cycle} is the time
 *       to acquire and release a free lease. {@code etcdPlainCycle} replaces etcd's lock service
 *       with one transaction.
 *   <li>{@code takeover} stops the member that runs an exclusive job, and measures the time until
 *       the job starts on another member.
 *   <li>{@code cpu} reads the members' CPU time, in percent of a core, while they hold leases.
 * </ul>
 */
final class LeaseBenchmark {
  private static final List<String> PHASES = List.of("speed", "takeover", "cpu");

  private static final int TTL_MS = 5000;
  private static final int MIN_TTL_MS = 500;
  private static final int RENEWAL_INTERVAL_MS = TTL_MS / 5;

  private static final int CYCLES = 500;
  private static final int TRANSACTIONS = 15_000;
  private static final int IN_FLIGHT = 64;

  /** The JIT compiler optimises code that runs once per commit only after about 15,000 commits. */
  private static final int WARM_UP_CYCLES = 12_000;

  private static final int POLL_MS = 50;
  private static final int SETTLE_SECONDS = 20;
  private static final int CPU_SECONDS = 10;

  /** The members share the leases evenly. With jobs, each also waits for every lease. */
  private record Load(String name, int leases, int ttlMs, boolean withWaitingJobs) {}

  private static final List<Load> LOADS =
      List.of(
          new Load("idle", 0, TTL_MS, /* withWaitingJobs= */ false),
          new Load("held10000", 10_000, TTL_MS, /* withWaitingJobs= */ false),
          new Load("held100000", 100_000, TTL_MS, /* withWaitingJobs= */ false),
          new Load("shortTtl10000", 10_000, MIN_TTL_MS, /* withWaitingJobs= */ false),
          new Load("waitingJobs10000", 10_000, TTL_MS, /* withWaitingJobs= */ true));

  private record JobStart(int member, long token, long nanos) {}

  private final Path directory;
  private final int rounds;
  private int series;
  private long entries;
  private long lastEtcdLease;
  private long lostLeases;

  LeaseBenchmark(Path directory, int rounds) {
    this.directory = directory;
    this.rounds = rounds;
  }

  /** Returns false if a member lost leases, because its CPU time is then too low. */
  boolean run(ObjectNode out) throws IOException, InterruptedException {
    List<String> phases =
        List.of(System.getProperty("ssyncd.bench.phases", String.join(",", PHASES)).split(",", -1));
    if (!PHASES.containsAll(phases)) {
      throw new IllegalArgumentException("The phases " + phases + " must be among " + PHASES + ".");
    }
    out.put("timeToLiveMs", TTL_MS);
    for (String phase : phases) {
      try (MapCluster members = new MapCluster(directory.resolve("leases-" + phase))) {
        switch (phase) {
          case "speed" -> measureSpeed(members, out.putObject(phase));
          case "takeover" -> measureTakeovers(members, out.putObject(phase));
          default -> measureCpu(members, out.putObject(phase));
        }
      }
    }
    return lostLeases == 0;
  }

  private void measureSpeed(MapCluster members, ObjectNode out)
      throws IOException, InterruptedException {
    BenchmarkResults warmUp = new BenchmarkResults();
    BenchmarkResults results = new BenchmarkResults();
    try (EtcdCluster etcd = new EtcdCluster(directory.resolve("leases-etcd"))) {
      runSpeedRound(members, etcd, warmUp);
      for (int member : List.of(members.leader(), members.follower())) {
        runSeries(members, member, "cycle", WARM_UP_CYCLES, TTL_MS);
        transact(members, member, 4 * TRANSACTIONS);
      }
      for (int round = 0; round < rounds; round++) {
        runSpeedRound(members, etcd, results);
      }
      members.requireEntries(entries);
      etcd.requireNoElection();
    }
    warmUp.writeMeans(out.putObject("beforeWarmUp"));
    results.writeToJson(out);
    for (String role : List.of("Leader", "Follower")) {
      for (String name : List.of("CycleMsOn" + role, "TransactionsPerSecondOn" + role)) {
        results.writeRatio(out, "ratioOf" + name, "map" + name, "etcd" + name);
      }
    }
  }

  private void runSpeedRound(MapCluster members, EtcdCluster etcd, BenchmarkResults results)
      throws IOException {
    for (boolean onLeader : new boolean[] {true, false}) {
      String role = onLeader ? "Leader" : "Follower";
      int member = onLeader ? members.leader() : members.follower();
      results.add("mapCycleMsOn" + role, runSeries(members, member, "cycle", CYCLES, TTL_MS));
      try (EtcdClient client = etcd.connect(onLeader)) {
        results.add("etcdCycleMsOn" + role, cycleEtcd(client, /* useLockService= */ true));
        results.add("etcdPlainCycleMsOn" + role, cycleEtcd(client, /* useLockService= */ false));
      }

      results.add("mapTransactionsPerSecondOn" + role, transact(members, member, TRANSACTIONS));
      SessionKeyGenerator keys = SessionKeyGenerator.withPaddedPrefix(nextPrefix());
      long began = System.nanoTime();
      etcd.callConcurrently(
          onLeader,
          i -> EtcdRequest.createAll(/* leaseId= */ 0, keys.key(2 * i), keys.key(2 * i + 1)),
          TRANSACTIONS,
          IN_FLIGHT);
      results.add(
          "etcdTransactionsPerSecondOn" + role, TRANSACTIONS * 1e9 / (System.nanoTime() - began));
    }
  }

  private double transact(MapCluster members, int member, int count) throws IOException {
    entries += 2L * count;
    return runSeries(members, member, "transact", count, IN_FLIGHT);
  }

  /** Both systems reuse one name, so each acquisition proves the previous release. */
  private double cycleEtcd(EtcdClient client, boolean useLockService) throws IOException {
    String name = SessionKeyGenerator.withPaddedPrefix(nextPrefix()).key(0);
    return MapBenchmark.medianMillis(
        CYCLES,
        unused -> {
          long lease = ++lastEtcdLease;
          client.call(EtcdRequest.grant(lease, TTL_MS / 1000));
          client.call(
              useLockService ? EtcdRequest.lock(lease, name) : EtcdRequest.createAll(lease, name));
          client.call(EtcdRequest.revoke(lease));
        });
  }

  private void measureTakeovers(MapCluster members, ObjectNode out)
      throws IOException, InterruptedException {
    BenchmarkResults results = new BenchmarkResults();
    for (int round = 0; round < rounds; round++) {
      // The rounds stop the holder at evenly spaced times between two renewals.
      long holdMs = RENEWAL_INTERVAL_MS + (long) RENEWAL_INTERVAL_MS * round / rounds;
      for (boolean kill : new boolean[] {true, false}) {
        for (boolean onLeader : new boolean[] {true, false}) {
          results.add(
              (kill ? "killed" : "closed") + (onLeader ? "LeaderSeconds" : "FollowerSeconds"),
              measureTakeover(members, onLeader, kill, holdMs));
        }
      }
    }
    results.writeToJson(out);
  }

  private double measureTakeover(MapCluster members, boolean onLeader, boolean kill, long holdMs)
      throws IOException, InterruptedException {
    int holder = onLeader ? members.leader() : members.follower();
    List<Integer> others = List.of((holder + 1) % MapCluster.SIZE, (holder + 2) % MapCluster.SIZE);
    String prefix = nextPrefix();
    members.request(holder, "compete", prefix, 1, TTL_MS);
    JobStart first = awaitJob(members, List.of(holder));
    for (int member : others) {
      members.request(member, "compete", prefix, 1, TTL_MS);
    }
    TimeUnit.MILLISECONDS.sleep(holdMs);
    // Ask another member, because a request of the holder would renew the lease.
    if (members.request(others.get(0), "leader").equals(Integer.toString(holder)) != onLeader) {
      throw new IOException("The holder's role has changed, so the results are invalid.");
    }

    long began = System.nanoTime();
    if (kill) {
      members.kill(holder);
    } else {
      members.beginShutdown(holder);
    }
    JobStart next = awaitJob(members, others);
    if (next.nanos() - began < 0 || next.token() <= first.token()) {
      throw new IOException(next + " is not a valid successor of " + first + ".");
    }

    for (int member : others) {
      members.request(member, "withdraw");
    }
    members.restart(holder);
    return (next.nanos() - began) / 1e9;
  }

  private static JobStart awaitJob(MapCluster members, List<Integer> candidates)
      throws IOException, InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
    while (System.nanoTime() - deadline < 0) {
      for (int member : candidates) {
        String[] job = members.request(member, "job").split(" ", -1);
        if (!job[0].equals(MapBenchmarkMember.NO_JOB)) {
          return new JobStart(member, Long.parseLong(job[0]), Long.parseLong(job[1]));
        }
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MS);
    }
    throw new IOException("None of the members " + candidates + " runs the job after a minute.");
  }

  private void measureCpu(MapCluster members, ObjectNode out)
      throws IOException, InterruptedException {
    BenchmarkResults results = new BenchmarkResults();
    // A young JVM spends more on compiling than on the leases.
    runSeries(members, members.follower(), "cycle", WARM_UP_CYCLES / 2, TTL_MS);
    for (Load load : LOADS) {
      int leader = members.leader();
      applyLoad(members, load);
      TimeUnit.SECONDS.sleep(SETTLE_SECONDS);
      for (int round = 0; round < rounds; round++) {
        List<ProcessCounters> counters = new ArrayList<>();
        for (int i = 0; i < MapCluster.SIZE; i++) {
          counters.add(ProcessCounters.read(members.pid((leader + i) % MapCluster.SIZE)));
        }
        TimeUnit.SECONDS.sleep(CPU_SECONDS);
        for (int i = 0; i < MapCluster.SIZE; i++) {
          results.add(
              load.name() + (i == 0 ? "Leader" : "Follower"),
              counters.get(i).usageUntilNow().cpuPercent());
        }
      }
      removeLoad(members);
    }
    results.writeToJson(out);
    out.put("lostLeases", lostLeases);
  }

  private void applyLoad(MapCluster members, Load load) throws IOException {
    for (int holder = 0; holder < MapCluster.SIZE; holder++) {
      String prefix = nextPrefix();
      int share = (load.leases() + holder) / MapCluster.SIZE;
      members.request(holder, "hold", prefix, share, load.ttlMs());
      for (int member = 0; load.withWaitingJobs() && member < MapCluster.SIZE; member++) {
        members.request(member, "compete", prefix, share, load.ttlMs());
      }
    }
  }

  private void removeLoad(MapCluster members) throws IOException {
    // Withdraw all jobs first, or each released lease would start one.
    for (int member = 0; member < MapCluster.SIZE; member++) {
      members.request(member, "withdraw");
    }
    for (int member = 0; member < MapCluster.SIZE; member++) {
      lostLeases += Long.parseLong(members.request(member, "release"));
    }
  }

  private double runSeries(MapCluster members, int member, String command, int count, int parameter)
      throws IOException {
    return Double.parseDouble(members.request(member, command, nextPrefix(), count, parameter));
  }

  private String nextPrefix() {
    return "series" + series++ + "x";
  }
}
