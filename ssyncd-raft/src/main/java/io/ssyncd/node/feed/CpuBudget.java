package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;

/**
 * Limits background work to a percentage of one CPU core by enforcing a proportional pause after
 * each task. Thread-safe.
 */
final class CpuBudget {
  private static final long NANOS_PER_SECOND = 1_000_000_000L;
  private static final int WINDOW_SECONDS = 60;

  private final int percent;
  private final Pacer pacer;
  private final long[] spent = new long[WINDOW_SECONDS];
  private final long beganNanos;
  private long second;
  private long nextAllowedNanos;

  /** Creates a budget that allows the given percentage of one core, averaged over many tasks. */
  CpuBudget(MemberRuntime runtime, int percent) {
    this.beganNanos = runtime.nanoTime();
    this.nextAllowedNanos = beganNanos;
    this.percent = percent;
    this.pacer = new Pacer((100.0 - percent) / percent, Duration.ZERO);
  }

  /** Returns whether the pause after the previous task is over, so that the next task may start. */
  synchronized boolean mayStartNextTask(long nowNanos) {
    return nowNanos - nextAllowedNanos >= 0;
  }

  /** Records the CPU time of a finished task and extends the pause accordingly. */
  synchronized void recordUsage(long cpuNanos, long nowNanos) {
    long begin = nextAllowedNanos - nowNanos > 0 ? nextAllowedNanos : nowNanos;
    nextAllowedNanos = begin + pacer.pauseNanos(cpuNanos);
    recordUsageWithoutPause(cpuNanos, nowNanos);
  }

  /** Includes a task in the reported usage, but does not delay the next task. */
  synchronized void recordUsageWithoutPause(long cpuNanos, long nowNanos) {
    discardUsageOlderThanWindow(nowNanos);
    spent[(int) (second % WINDOW_SECONDS)] += cpuNanos;
  }

  /** Returns the CPU usage over the last minute as a fraction of one core. */
  synchronized double averageCoresUsedInLastMinute(long nowNanos) {
    discardUsageOlderThanWindow(nowNanos);
    long sum = 0;
    for (long each : spent) {
      sum += each;
    }
    return (double) sum / (WINDOW_SECONDS * NANOS_PER_SECOND);
  }

  /** Returns the CPU limit as a fraction of one core. */
  double limitInCores() {
    return percent / 100.0;
  }

  private void discardUsageOlderThanWindow(long nowNanos) {
    long now = (nowNanos - beganNanos) / NANOS_PER_SECOND;
    for (long each = Math.max(second + 1, now - WINDOW_SECONDS + 1); each <= now; each++) {
      spent[(int) (each % WINDOW_SECONDS)] = 0;
    }
    second = Math.max(second, now);
  }
}
