package io.ssyncd.bench;

import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.MemberPound;
import io.ssyncd.testkit.WatchStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Measures the longest gap between two events in any member's {@code watch} stream, while the
 * leader's Pound creates one session per millisecond.
 */
final class Silences implements AutoCloseable {
  private static final int RATE = 1_000;
  private static final int MOST_SECONDS = 600;
  private static final double NANOS_PER_MS = 1e6;

  private final MemberPound pound;
  private final List<WatchStream> streams = new ArrayList<>();
  private final List<Heard> all = new ArrayList<>();

  /**
   * Tracks the last event time and the longest gap, in nanoseconds, of one member's {@code watch}
   * stream.
   */
  private static final class Heard {
    private final AtomicLong last = new AtomicLong(System.nanoTime());
    private final AtomicLong longest = new AtomicLong();

    void at(long nanos) {
      longest.accumulateAndGet(nanos - last.getAndSet(nanos), Math::max);
    }
  }

  /**
   * Opens a {@code watch} stream to every member and starts creating sessions in the leader's
   * Pound.
   */
  Silences(Cluster cluster, Member leader, String name) throws IOException {
    pound = leader.pound(SystemBench.FARM);
    for (Member member : cluster.members()) {
      Heard heard = new Heard();
      all.add(heard);
      streams.add(WatchStream.open(member.control(), (key, nanos) -> heard.at(nanos)));
    }
    pound.command("rate " + RATE + " " + MOST_SECONDS + " " + Keys.named(name).prefix());
  }

  /** Discards the gaps measured so far. */
  void begin() {
    all.forEach(heard -> heard.longest.set(0));
  }

  /**
   * Returns the longest gap between events since {@link #begin}, including a gap that has not ended
   * yet.
   */
  double longestMs() {
    long now = System.nanoTime();
    return all.stream()
            .mapToLong(heard -> Math.max(heard.longest.get(), now - heard.last.get()))
            .max()
            .orElseThrow()
        / NANOS_PER_MS;
  }

  @Override
  public void close() throws IOException {
    // A new rate command cancels the previous one, which stops the simulator's session load.
    pound.command("rate 1 1 end");
    pound.command("wait");
    for (WatchStream stream : streams) {
      stream.close();
    }
  }
}
