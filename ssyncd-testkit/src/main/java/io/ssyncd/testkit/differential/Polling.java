package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.DaemonCluster;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;

/** Waits for conditions. The interval starts short and grows, to leave CPU time for the daemons. */
final class Polling {
  private static final long MAX_INTERVAL_MS = 500;

  private Polling() {}

  static void until(String description, Callable<Boolean> condition) {
    untilPresent(description, () -> condition.call() ? Optional.of(description) : Optional.empty());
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
