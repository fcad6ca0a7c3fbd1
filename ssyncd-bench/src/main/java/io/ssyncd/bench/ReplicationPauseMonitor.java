package io.ssyncd.bench;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.RestartablePoundSimulator;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.WatchCommandClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Measures the longest pause in replication while the leader's Pound creates one session per
 * millisecond. A pause is the gap between two events in any member's {@code ssyncdctl watch}
 * stream.
 */
final class ReplicationPauseMonitor implements AutoCloseable {
  private static final int RATE = 1_000;
  private static final int MAX_SECONDS = 600;
  private static final double NANOS_PER_MS = 1e6;

  private final RestartablePoundSimulator pound;
  private final List<WatchCommandClient> streams = new ArrayList<>();
  private final List<MemberPauseTracker> trackers = new ArrayList<>();

  /**
   * Tracks the longest gap between two events in one member's {@code watch} stream. All times are
   * in nanoseconds.
   */
  private static final class MemberPauseTracker {
    private final AtomicLong last = new AtomicLong(System.nanoTime());
    private final AtomicLong longest = new AtomicLong();

    void onChangeReceived(long arrivalTimeNanos) {
      longest.accumulateAndGet(arrivalTimeNanos - last.getAndSet(arrivalTimeNanos), Math::max);
    }
  }

  /**
   * Opens a {@code watch} stream to every member and starts creating sessions in the leader's
   * Pound.
   *
   * @param name the text with which the keys of the new sessions start
   */
  ReplicationPauseMonitor(DaemonCluster cluster, TestClusterMember leader, String name)
      throws IOException {
    pound = leader.pound(SystemBench.FARM);
    for (TestClusterMember member : cluster.members()) {
      MemberPauseTracker tracker = new MemberPauseTracker();
      trackers.add(tracker);
      streams.add(
          WatchCommandClient.open(
              member.controlSocket(), (key, nanos) -> tracker.onChangeReceived(nanos)));
    }
    pound.runSimulatorCommand(
        "rate "
            + RATE
            + " "
            + MAX_SECONDS
            + " "
            + SessionKeyGenerator.withPaddedPrefix(name).prefix());
  }

  void reset() {
    trackers.forEach(tracker -> tracker.longest.set(0));
  }

  /**
   * Returns the longest gap between events since {@link #reset}, including a gap that has not ended
   * yet.
   */
  double longestGapMs() {
    long now = System.nanoTime();
    return trackers.stream()
            .mapToLong(tracker -> Math.max(tracker.longest.get(), now - tracker.last.get()))
            .max()
            .orElseThrow()
        / NANOS_PER_MS;
  }

  @Override
  public void close() throws IOException {
    // Stop the load from the Pound simulator. A new "rate" command replaces the running one, so
    // request just one session per second for one second, and wait for that to finish.
    pound.runSimulatorCommand("rate 1 1 end");
    pound.runSimulatorCommand("wait");
    for (WatchCommandClient stream : streams) {
      stream.close();
    }
  }
}
