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
 * From a new session in the leader's Pound to its being in the tables of all members, at a steady
 * rate.
 *
 * <p>The clock starts at the moment the session is due, before the stand-in is told over its
 * standard input, and stops when the last of three watch streams has delivered the session to this
 * process: both hand-overs, and any delay of this process, count against ssyncd. How late the
 * stand-in had been told is measured as well, so that a pause here is not taken for one there.
 */
final class EventLatency {
  private static final long SECOND = 1_000_000_000L;

  private final Cluster cluster;
  private final Member leader;

  /**
   * All since a session was due.
   *
   * @param told until the leader's Pound had it
   * @param toMajority until the second member's stream told it
   * @param toAll until the last one's did
   */
  record Times(Durations told, Durations toMajority, Durations toAll) {}

  EventLatency(Cluster cluster, Member leader) {
    this.cluster = cluster;
    this.leader = leader;
  }

  /** Measures; {@code name} is that of this run's keys, which must be new. */
  Times run(String name, int perSecond, int seconds) throws IOException {
    return run(name, perSecond, seconds, () -> false);
  }

  /** The same until something is over, and for so many seconds at the most. */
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

  /** Says how many it has sent: one at least. */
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
