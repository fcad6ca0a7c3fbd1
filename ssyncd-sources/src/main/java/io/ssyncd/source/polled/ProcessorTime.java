package io.ssyncd.source.polled;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;

/** Reads the current thread's CPU time, to measure the cost of a scan. */
public final class ProcessorTime {
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private ProcessorTime() {}

  /**
   * Returns the current thread's CPU time in nanoseconds, or {@link System#nanoTime} if the JVM
   * cannot measure it.
   */
  public static long nanos() {
    long nanos = THREADS.isCurrentThreadCpuTimeSupported() ? THREADS.getCurrentThreadCpuTime() : -1;
    return nanos < 0 ? System.nanoTime() : nanos;
  }
}
