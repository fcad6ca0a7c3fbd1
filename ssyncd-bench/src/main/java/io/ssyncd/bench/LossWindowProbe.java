package io.ssyncd.bench;

import io.ssyncd.testkit.WatchCommandClient;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;

/**
 * Measures an upper bound on the loss window: the time from Pound's event until the session is on
 * the disks of a quorum.
 *
 * <p>A sample starts when the session is due in the simulated Pound, so it includes any time during
 * which Pound is blocked. It ends when one {@code watch} stream reports that the leader has applied
 * the session, which happens only after the commit.
 */
final class LossWindowProbe {
  private LossWindowProbe() {}

  /** Creates sessions for one second as a warm-up, and then measures for {@code seconds}. */
  static LatencySamples measure(
      SsyncdCluster cluster, SessionKeyGenerator keys, int perSecond, int seconds)
      throws IOException, InterruptedException {
    int count = perSecond * (1 + seconds);
    String prefix = keys.prefix();
    AtomicLongArray appliedNanos = new AtomicLongArray(count);
    CountDownLatch missing = new CountDownLatch(count);
    WatchCommandClient watch =
        WatchCommandClient.open(
            cluster.leaderControlSocket(),
            (key, nanos) -> {
              if (key.startsWith(prefix)
                  && appliedNanos.compareAndSet(
                      Integer.parseInt(key.substring(prefix.length())), 0, nanos)) {
                missing.countDown();
              }
            });
    try (watch) {
      Schedule schedule = Schedule.perSecond(perSecond);
      cluster.createRecordsAtRate(keys, perSecond, 1 + seconds);
      if (!missing.await(1, TimeUnit.MINUTES)) {
        throw new IOException(
            "The leader did not report " + missing.getCount() + " of " + count + " sessions.");
      }
      // The simulator creates its first session after one interval.
      return new LatencySamples(
          IntStream.range(perSecond, count)
              .mapToLong(i -> appliedNanos.get(i) - schedule.dueNanos(i + 1))
              .toArray());
    }
  }
}
