package io.ssyncd.node.feed;

/**
 * Limits background work to a percentage of one CPU core by enforcing a proportional pause after
 * each task. Thread-safe.
 */
final class CpuBudget {
  private static final long SECOND = 1_000_000_000L;
  private static final int WINDOW = 60;

  private final int percent;
  private final long[] spent = new long[WINDOW];
  private final long beganNanos = System.nanoTime();
  private long second;
  private long freeNanos = beganNanos;

  /** Creates a budget that allows the given percentage of one core, averaged over many tasks. */
  CpuBudget(int percent) {
    this.percent = percent;
  }

  /** Returns whether the pause after the previous task is over, so that the next task may start. */
  synchronized boolean isFree(long nowNanos) {
    return nowNanos - freeNanos >= 0;
  }

  /** Records the CPU time of a finished task and extends the pause accordingly. */
  synchronized void spent(long cpuNanos, long nowNanos) {
    long begin = freeNanos - nowNanos > 0 ? freeNanos : nowNanos;
    freeNanos = begin + cpuNanos * (100 - percent) / percent;
    roll(nowNanos);
    spent[(int) (second % WINDOW)] += cpuNanos;
  }

  /** Returns the CPU usage over the last minute as a fraction of one core. */
  synchronized double share(long nowNanos) {
    roll(nowNanos);
    long sum = 0;
    for (long each : spent) {
      sum += each;
    }
    return (double) sum / (WINDOW * SECOND);
  }

  /** Returns the CPU limit as a fraction of one core. */
  double bound() {
    return percent / 100.0;
  }

  private void roll(long nowNanos) {
    long now = (nowNanos - beganNanos) / SECOND;
    for (long each = Math.max(second + 1, now - WINDOW + 1); each <= now; each++) {
      spent[(int) (each % WINDOW)] = 0;
    }
    second = Math.max(second, now);
  }
}
