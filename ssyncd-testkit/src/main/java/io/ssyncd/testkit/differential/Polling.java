package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.DaemonCluster;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;

/** Waits for conditions. The interval starts short and grows, to leave CPU time for the daemons. */
final class Polling {
  /**
   * How long an entry may take to reach another balancer before the drill compares the setups
   * anyway. It normally takes milliseconds; the rest is a margin for an overloaded host.
   */
  static final Duration SHARING_LIMIT = Duration.ofSeconds(5);

  private static final long MAX_INTERVAL_MS = 500;

  private Polling() {}

  static void until(String description, Callable<Boolean> condition) {
    untilPresent(description, () -> condition.call() ? Optional.of(description) : Optional.empty());
  }

  /**
   * Waits for at most {@link #SHARING_LIMIT}. The caller's comparison shows what has not arrived.
   */
  static void allowSharing(Callable<Boolean> hasArrived) {
    long endNanos = System.nanoTime() + SHARING_LIMIT.toNanos();
    until("shared entries", () -> hasArrived.call() || System.nanoTime() - endNanos >= 0);
  }

  static <T> T untilPresent(String description, Callable<Optional<T>> probe) {
    return Awaitility.await(description)
        .pollInSameThread()
        .dontCatchUncaughtExceptions()
        .atMost(DaemonCluster.TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(
            (count, before) -> Duration.ofMillis(Math.min(1L + count * count / 8, MAX_INTERVAL_MS)))
        .until(probe, Optional::isPresent)
        .orElseThrow();
  }
}
