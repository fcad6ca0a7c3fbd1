package io.ssyncd.bench;

import java.io.IOException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** Creates records in a cluster at a fixed rate, on a background thread. */
final class SteadyLoad {
  /** How much longer than planned the load may take before it no longer counts as that rate. */
  private static final double MAX_OVERRUN = 1.1;

  private final FutureTask<Double> elapsedSeconds;
  private final int plannedSeconds;

  /**
   * Starts the load. The caller must not send the cluster other load until {@link #await} returns.
   */
  SteadyLoad(MeasuredCluster cluster, String keyPrefix, int perSecond, int seconds) {
    plannedSeconds = seconds;
    elapsedSeconds =
        new FutureTask<>(
            () -> {
              long start = System.nanoTime();
              cluster.createRecordsAtRate(
                  SessionKeyGenerator.withPaddedPrefix(keyPrefix), perSecond, seconds);
              return LatencyBenchmark.secondsSince(start);
            });
    Thread thread = new Thread(elapsedSeconds, "steady-load");
    thread.setDaemon(true);
    thread.start();
  }

  /** Waits for the last record, and returns whether the cluster kept up. */
  boolean await() throws IOException, InterruptedException {
    try {
      return elapsedSeconds.get() <= plannedSeconds * MAX_OVERRUN;
    } catch (ExecutionException e) {
      throw new IOException("The load generator failed.", e);
    }
  }
}
