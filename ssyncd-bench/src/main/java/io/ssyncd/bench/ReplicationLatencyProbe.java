package io.ssyncd.bench;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.WatchCommandClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Creates sessions in the leader's Pound at a steady rate, and measures how long each session takes
 * to reach all members.
 *
 * <p>A measurement starts when the session is scheduled to be created. It ends when the {@code
 * watch} streams of all three members have delivered the session to the benchmark process.
 *
 * <p>The result therefore includes delays in the benchmark process itself. To show how large they
 * are, the probe also measures the time until the session exists in the leader's simulated Pound.
 */
final class ReplicationLatencyProbe {
  private static final long NANOS_PER_SECOND = 1_000_000_000L;

  private final DaemonCluster cluster;
  private final TestClusterMember leader;

  /**
   * The latencies of one run. Each is measured from the time at which a session was scheduled to be
   * created.
   *
   * @param untilInLeaderPound the time until the session existed in the leader's Pound
   * @param untilSeenOnQuorum the time until a majority of the members had reported the session on
   *     their watch streams
   * @param untilSeenOnAllMembers the time until every member had reported the session on its watch
   *     stream
   */
  record Latencies(
      LatencySamples untilInLeaderPound,
      LatencySamples untilSeenOnQuorum,
      LatencySamples untilSeenOnAllMembers) {}

  ReplicationLatencyProbe(DaemonCluster cluster, TestClusterMember leader) {
    this.cluster = cluster;
    this.leader = leader;
  }

  /**
   * Creates sessions at the given rate and returns their replication latencies.
   *
   * @param keyPrefix the prefix of the session keys; it must differ for each run, so that the
   *     sessions are new
   */
  Latencies measure(String keyPrefix, int sessionsPerSecond, int seconds) throws IOException {
    return measure(keyPrefix, sessionsPerSecond, seconds, () -> false);
  }

  Latencies measure(
      String keyPrefix, int sessionsPerSecond, int seconds, BooleanSupplier shouldStop)
      throws IOException {
    SessionKeyGenerator keys = SessionKeyGenerator.withPaddedPrefix(keyPrefix);
    String prefix = keys.prefix();
    int events = sessionsPerSecond * seconds;
    List<AtomicLongArray> arrivals = new ArrayList<>();
    List<WatchCommandClient> streams = new ArrayList<>();
    for (TestClusterMember member : cluster.members()) {
      AtomicLongArray arrived = new AtomicLongArray(events);
      arrivals.add(arrived);
      streams.add(
          WatchCommandClient.open(
              member.controlSocket(),
              (key, nanos) -> {
                if (key.startsWith(prefix)) {
                  arrived.set(Integer.parseInt(key.substring(prefix.length())), nanos);
                }
              }));
    }
    long[] due = new long[events];
    long[] toPound = new long[events];
    int sent = createSessionsAtFixedRate(keys, sessionsPerSecond, due, toPound, shouldStop);
    cluster.awaitThat(
        "the last event everywhere",
        () -> arrivals.stream().allMatch(arrived -> arrived.get(sent - 1) != 0));
    for (WatchCommandClient stream : streams) {
      stream.close();
    }
    return computeLatencies(Arrays.copyOf(due, sent), toPound, arrivals);
  }

  /**
   * Creates sessions in the leader's Pound at the given rate. Returns the number created, which is
   * at least one.
   */
  private int createSessionsAtFixedRate(
      SessionKeyGenerator keys,
      int sessionsPerSecond,
      long[] scheduledNanos,
      long[] poundArrivalNanos,
      BooleanSupplier shouldStop) {
    long start = System.nanoTime() + NANOS_PER_SECOND / 10;
    for (int i = 0; i < scheduledNanos.length; i++) {
      scheduledNanos[i] = start + i * NANOS_PER_SECOND / sessionsPerSecond;
      for (long left = scheduledNanos[i] - System.nanoTime();
          left > 0;
          left = scheduledNanos[i] - System.nanoTime()) {
        LockSupport.parkNanos(left);
      }
      leader.pound(SystemBench.FARM).runSimulatorCommand("add 0/0 " + keys.key(i) + " 0");
      poundArrivalNanos[i] = System.nanoTime();
      if (shouldStop.getAsBoolean()) {
        return i + 1;
      }
    }
    return scheduledNanos.length;
  }

  private static Latencies computeLatencies(
      long[] scheduledNanos,
      long[] poundArrivalNanos,
      List<AtomicLongArray> arrivalNanosPerMember) {
    long[] late = new long[scheduledNanos.length];
    long[] toMajority = new long[scheduledNanos.length];
    long[] toAll = new long[scheduledNanos.length];
    for (int i = 0; i < scheduledNanos.length; i++) {
      int event = i;
      long[] sorted =
          arrivalNanosPerMember.stream().mapToLong(a -> a.get(event)).sorted().toArray();
      if (sorted[0] == 0) {
        throw new IllegalStateException("event " + i + " did not arrive at every member");
      }
      late[i] = poundArrivalNanos[i] - scheduledNanos[i];
      toMajority[i] = sorted[sorted.length / 2] - scheduledNanos[i];
      toAll[i] = sorted[sorted.length - 1] - scheduledNanos[i];
    }
    return new Latencies(
        new LatencySamples(late), new LatencySamples(toMajority), new LatencySamples(toAll));
  }
}
