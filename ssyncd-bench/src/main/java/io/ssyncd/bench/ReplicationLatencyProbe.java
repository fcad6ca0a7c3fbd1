package io.ssyncd.bench;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonMember;
import io.ssyncd.testkit.WatchStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Measures the latency from a new session in the leader's Pound until all members have applied the
 * session. Sessions are created at a steady rate.
 *
 * <p>A measurement starts at the time for which the session's creation was scheduled. It ends when
 * this process has received the session on the {@code watch} streams of all three members. The
 * result therefore includes this process's own delays.
 *
 * <p>To expose those delays, the time until the Pound simulator has the session is measured
 * separately.
 */
final class ReplicationLatencyProbe {
  private static final long NANOS_PER_SECOND = 1_000_000_000L;

  private final DaemonCluster cluster;
  private final DaemonMember leader;

  /**
   * Latencies measured from the scheduled creation time of each session.
   *
   * @param untilInLeaderPound until the leader's Pound had the session
   * @param untilSeenOnQuorum until the watch streams of a quorum had delivered the session
   * @param untilSeenOnAllMembers until the watch streams of all members had delivered the session
   */
  record Latencies(
      LatencySamples untilInLeaderPound,
      LatencySamples untilSeenOnQuorum,
      LatencySamples untilSeenOnAllMembers) {}

  ReplicationLatencyProbe(DaemonCluster cluster, DaemonMember leader) {
    this.cluster = cluster;
    this.leader = leader;
  }

  /**
   * Creates sessions at the given rate and returns their latencies. {@code keyPrefix} is the prefix
   * of the session keys, and must differ for each run.
   */
  Latencies measure(String keyPrefix, int sessionsPerSecond, int seconds) throws IOException {
    return measure(keyPrefix, sessionsPerSecond, seconds, () -> false);
  }

  /**
   * Creates sessions at the given rate until {@code shouldStop} returns true or {@code seconds}
   * have passed, and returns their latencies.
   */
  Latencies measure(
      String keyPrefix, int sessionsPerSecond, int seconds, BooleanSupplier shouldStop)
      throws IOException {
    SessionKeyGenerator keys = SessionKeyGenerator.withPaddedPrefix(keyPrefix);
    String prefix = keys.prefix();
    int events = sessionsPerSecond * seconds;
    List<AtomicLongArray> arrivals = new ArrayList<>();
    List<WatchStream> streams = new ArrayList<>();
    for (DaemonMember member : cluster.members()) {
      AtomicLongArray arrived = new AtomicLongArray(events);
      arrivals.add(arrived);
      streams.add(
          WatchStream.open(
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
    for (WatchStream stream : streams) {
      stream.close();
    }
    return computeLatenciesFromArrivalTimes(Arrays.copyOf(due, sent), toPound, arrivals);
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

  private static Latencies computeLatenciesFromArrivalTimes(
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
