package io.ssyncd.bench;

import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.WatchStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Measures, at a steady rate, the latency from a new session in the leader's Pound until all
 * members have applied it.
 *
 * <p>The clock starts at the session's scheduled time, before the command is written to the Pound
 * simulator. It stops when the last of three watch streams has delivered the session to this
 * process. The result therefore includes the overhead of this process. The delay until the
 * simulator has the session is measured separately, so that a pause of this process is not mistaken
 * for a pause of ssyncd.
 */
final class EventLatency {
  private static final long SECOND = 1_000_000_000L;

  private final Cluster cluster;
  private final Member leader;

  /**
   * Latencies measured from the scheduled creation time of each session.
   *
   * @param told until the leader's Pound had the session
   * @param toMajority until the watch streams of a quorum had delivered the session
   * @param toAll until the watch streams of all members had delivered the session
   */
  record Times(Durations told, Durations toMajority, Durations toAll) {}

  EventLatency(Cluster cluster, Member leader) {
    this.cluster = cluster;
    this.leader = leader;
  }

  /**
   * Creates sessions at the given rate and returns their latencies. {@code name} is the prefix of
   * the session keys, and must differ for each run.
   */
  Times run(String name, int perSecond, int seconds) throws IOException {
    return run(name, perSecond, seconds, () -> false);
  }

  /**
   * Creates sessions at the given rate until {@code over} returns true or {@code seconds} have
   * passed, and returns their latencies.
   */
  Times run(String name, int perSecond, int seconds, BooleanSupplier over) throws IOException {
    Keys keys = Keys.named(name);
    String prefix = keys.prefix();
    int events = perSecond * seconds;
    List<AtomicLongArray> arrivals = new ArrayList<>();
    List<WatchStream> streams = new ArrayList<>();
    for (Member member : cluster.members()) {
      AtomicLongArray arrived = new AtomicLongArray(events);
      arrivals.add(arrived);
      streams.add(
          WatchStream.open(
              member.control(),
              (key, nanos) -> {
                if (key.startsWith(prefix)) {
                  arrived.set(Integer.parseInt(key.substring(prefix.length())), nanos);
                }
              }));
    }
    long[] due = new long[events];
    long[] told = new long[events];
    int sent = send(keys, perSecond, due, told, over);
    cluster.awaitThat(
        "the last event everywhere",
        () -> arrivals.stream().allMatch(arrived -> arrived.get(sent - 1) != 0));
    for (WatchStream stream : streams) {
      stream.close();
    }
    return times(Arrays.copyOf(due, sent), told, arrivals);
  }

  /**
   * Creates sessions in the leader's Pound at the given rate. Returns the number created, which is
   * at least one.
   */
  private int send(Keys keys, int perSecond, long[] due, long[] told, BooleanSupplier over) {
    long start = System.nanoTime() + SECOND / 10;
    for (int i = 0; i < due.length; i++) {
      due[i] = start + i * SECOND / perSecond;
      for (long left = due[i] - System.nanoTime(); left > 0; left = due[i] - System.nanoTime()) {
        LockSupport.parkNanos(left);
      }
      leader.pound(SystemBench.FARM).command("add 0/0 " + keys.of(i) + " 0");
      told[i] = System.nanoTime();
      if (over.getAsBoolean()) {
        return i + 1;
      }
    }
    return due.length;
  }

  private static Times times(long[] due, long[] told, List<AtomicLongArray> arrivals) {
    long[] late = new long[due.length];
    long[] toMajority = new long[due.length];
    long[] toAll = new long[due.length];
    for (int i = 0; i < due.length; i++) {
      int event = i;
      long[] sorted = arrivals.stream().mapToLong(a -> a.get(event)).sorted().toArray();
      if (sorted[0] == 0) {
        throw new IllegalStateException("event " + i + " did not arrive at every member");
      }
      late[i] = told[i] - due[i];
      toMajority[i] = sorted[sorted.length / 2] - due[i];
      toAll[i] = sorted[sorted.length - 1] - due[i];
    }
    return new Times(new Durations(late), new Durations(toMajority), new Durations(toAll));
  }
}
