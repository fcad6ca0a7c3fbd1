package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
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
 *
 * <p>The JSON results for each size include:
 *
 * <ul>
 *   <li>{@code sessionsPerSecond}: the replication rate of the sessions added last (at most
 *       50,000).
 *   <li>{@code processorUsASession}: the CPU microseconds that the three daemons together spent on
 *       each of those sessions.
 *   <li>{@code snapshotS}: the time for all members to take a Raft snapshot while 1,000 sessions
 *       per second arrive.
 *   <li>{@code longestSilenceMs}: the longest pause in replication during the snapshot, as seen by
 *       {@code ssyncdctl watch}.
 *   <li>{@code restartS}: the catch-up time of a restarted follower that kept its data.
 *   <li>{@code freshMemberS}: the catch-up time of a follower whose data was deleted.
 *   <li>{@code promotionS}: the time from killing the leader until a new leader replicates
 *       sessions.
 *   <li>{@code leaderLiveMb}, {@code followerLiveMb}: the heap after a full garbage collection.
 * </ul>
 */
final class SessionScalingBenchmark {
  /**
   * The maximum number of new sessions over which the replication rate is measured. If one step of
   * the benchmark adds more sessions than this, only the last ones are timed.
   */
  private static final int MAX_TIMED_SESSIONS = 50_000;

  private static final double MB = 1 << 20;

  /**
   * The client address to pass to the {@code purge} command, which this benchmark uses only to
   * trigger a Raft snapshot. No client has this address, so no record is deleted.
   */
  private static final String UNUSED_ADDRESS = "192.0.2.1";

  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private final int[] sizes =
      SystemBench.configuredWorkloadSizes("10000,100000,500000,1000000,2000000");

  private final Path directory;

  SessionScalingBenchmark(Path directory) {
    this.directory = directory;
  }

  void run(ObjectNode out) throws IOException, InterruptedException {
    try (DaemonCluster cluster =
        SystemBench.baseClusterSpec(directory.resolve("growth"))
            .useProductionElectionTimeout()
            .addFarm(SystemBench.FARM, "4x86400")
            .addConfigLine("http.max-sessions = 12000000")
            .setEnvironmentVariable("SSYNCD_JAVA_OPTS", "-Xmx4g")
            .build()) {
      cluster.startPounds().start().awaitLeader();
      out.put("emptyMb", toMebibytes(LiveHeapMeter.measureBytes(cluster.followers().get(0))));
      for (int size : sizes) {
        System.err.println("bench: " + size + " sessions");
        measureAtSessionCount(cluster, size, out.withArray("sizes").addObject());
      }
    }
  }

  private static void measureAtSessionCount(DaemonCluster cluster, int sessionCount, ObjectNode out)
      throws IOException, InterruptedException {
    out.put("sessions", sessionCount);
    addSessionsAndMeasureRate(cluster, sessionCount, out);
    TestClusterMember leader = cluster.awaitLeader();
    TestClusterMember follower = cluster.followers().get(0);
    printAndRecordResult(out, "leaderResidentMb", leader.daemonProcess().residentKb() / 1024.0);
    printAndRecordResult(out, "followerResidentMb", follower.daemonProcess().residentKb() / 1024.0);

    long start = System.nanoTime();
    leader.sendRequest(ControlSocketClient.newRequest("digest"));
    printAndRecordResult(out, "digestS", LatencyBenchmark.secondsSince(start));
    measureRaftSnapshotUnderLoad(cluster, leader, sessionCount, out);
    printAndRecordResult(out, "diskMb", toMebibytes(directorySizeBytes(follower.dataDirectory())));

    follower.kill();
    printAndRecordResult(out, "restartS", measureStartupCatchUpSeconds(cluster, follower));
    follower.kill();
    follower.deleteDataDirectory();
    printAndRecordResult(out, "freshMemberS", measureStartupCatchUpSeconds(cluster, follower));
    printAndRecordResult(out, "followerLiveMb", toMebibytes(LiveHeapMeter.measureBytes(follower)));
    // Measure the leader's heap last, because the full garbage collection may make it lose
    // leadership.
    printAndRecordResult(out, "leaderLiveMb", toMebibytes(LiveHeapMeter.measureBytes(leader)));
    cluster.awaitReplicatedStateConvergence();
    cluster.awaitThat("a standby is current", () -> isAnyStandbyInSync(cluster));

    TestClusterMember next = cluster.awaitLeader();
    next.kill();
    start = System.nanoTime();
    cluster.awaitLeader();
    printAndRecordResult(out, "promotionS", LatencyBenchmark.secondsSince(start));
    measureStartupCatchUpSeconds(cluster, next);
  }

  private static void addSessionsAndMeasureRate(
      DaemonCluster cluster, int targetSessionCount, ObjectNode out) {
    TestClusterMember leader = cluster.awaitLeader();
    int missing = targetSessionCount - awaitConvergenceAndCountSessions(cluster);
    int timed = Math.min(MAX_TIMED_SESSIONS, missing / 2);
    String name = Integer.toString(targetSessionCount);
    double unused = measureSessionRate(cluster, leader, "before" + name, missing - timed);
    long before = totalCpuNanos(cluster);
    double rate = measureSessionRate(cluster, leader, "timed" + name, timed);
    printAndRecordResult(out, "sessionsPerSecond", rate);
    printAndRecordResult(
        out, "processorUsASession", (totalCpuNanos(cluster) - before) / 1e3 / timed);
  }

  private static long totalCpuNanos(DaemonCluster cluster) {
    return cluster.members().stream()
        .mapToLong(member -> cpuNanos(member.daemonProcess().pid()))
        .sum();
  }

  /**
   * Creates sessions and returns the rate per second, measured from the first request until all
   * three members have applied all sessions.
   */
  private static double measureSessionRate(
      DaemonCluster cluster, TestClusterMember leader, String keyPrefix, int sessions) {
    int expectedSessions = sessions + awaitConvergenceAndCountSessions(cluster);
    long start = System.nanoTime();
    leader
        .pound(SystemBench.FARM)
        .simulateClientRequests(SessionKeyGenerator.withPaddedPrefix(keyPrefix).prefix(), sessions);
    cluster.awaitSessionCount(SystemBench.FARM, expectedSessions);
    return sessions * 1e9 / (System.nanoTime() - start);
  }

  /** Waits until the members have the same replicated state, and returns its number of sessions. */
  private static int awaitConvergenceAndCountSessions(DaemonCluster cluster) {
    return cluster
        .awaitReplicatedStateConvergence()
        .path("sessions")
        .path("http")
        .path(SystemBench.FARM)
        .asInt();
  }

  private static long cpuNanos(long pid) {
    return ProcessHandle.of(pid)
        .flatMap(process -> process.info().totalCpuDuration())
        .orElseThrow(() -> new IllegalStateException("no process " + pid))
        .toNanos();
  }

  /**
   * Times a Raft snapshot on all members while sessions arrive at a steady rate. The {@code purge}
   * command triggers the snapshot.
   */
  private static void measureRaftSnapshotUnderLoad(
      DaemonCluster cluster, TestClusterMember leader, int sessionCount, ObjectNode out)
      throws IOException {
    long before = countCompletedPurges(leader);
    try (ReplicationPauseMonitor gapMonitor =
        new ReplicationPauseMonitor(cluster, leader, "during" + sessionCount)) {
      CompletableFuture<Void> purge = CompletableFuture.runAsync(() -> triggerRaftSnapshot(leader));
      cluster.awaitThat("the purge is committed", () -> countCompletedPurges(leader) > before);
      gapMonitor.reset();
      long start = System.nanoTime();
      purge.join();
      printAndRecordResult(out, "snapshotS", LatencyBenchmark.secondsSince(start));
      printAndRecordResult(out, "longestSilenceMs", gapMonitor.longestGapMs());
    }
  }

  private static void triggerRaftSnapshot(TestClusterMember leader) {
    try {
      ControlSocketClient.send(
          leader.controlSocket(),
          ControlSocketClient.newRequest("purge").put("address", UNUSED_ADDRESS),
          TIMEOUT);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static long countCompletedPurges(TestClusterMember leader) {
    return leader
        .readDaemonLog()
        .lines()
        .filter(line -> line.contains("The purge is complete"))
        .count();
  }

  private static double measureStartupCatchUpSeconds(
      DaemonCluster cluster, TestClusterMember member) {
    long start = System.nanoTime();
    member.start();
    cluster.awaitReplicatedStateConvergence();
    return LatencyBenchmark.secondsSince(start);
  }

  /**
   * Returns whether at least one follower's Pound holds all replicated sessions. The other follower
   * may never get there: the benchmark killed its daemon earlier, and Pound can stop sending
   * session events after an abrupt disconnect.
   */
  private static boolean isAnyStandbyInSync(DaemonCluster cluster) {
    return cluster.followers().stream()
        .map(follower -> follower.status().orElse(MissingNode.getInstance()))
        .anyMatch(
            status ->
                status.at("/materialise/sinks/0/lagEntries").asLong(-1) == 0
                    && "VERIFIED".equals(status.at("/sinks/0/state").asText()));
  }

  private static long directorySizeBytes(Path directory) {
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

  private static double toMebibytes(long bytes) {
    return bytes / MB;
  }

  private static void printAndRecordResult(ObjectNode out, String name, double value) {
    System.err.println("bench:   " + name + " " + BenchmarkResults.roundForReport(value));
    out.put(name, BenchmarkResults.roundForReport(value));
  }
}
