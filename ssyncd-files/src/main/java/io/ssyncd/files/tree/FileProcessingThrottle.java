package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Throttles threads that process many files, so that session replication gets the CPU and the disk
 * first. The threads are not delayed while no sessions are being replicated or while a CPU is idle.
 *
 * <p>Lowering the threads' priority instead would have two drawbacks. The {@code reload} command
 * would inherit the low priority. On a busy host, a low-priority thread would also delay every JVM
 * garbage collection.
 *
 * <p>Thread-safe.
 *
 * <p>On a host without idle CPU, file replication can take up to 16 times as long.
 */
public final class FileProcessingThrottle {
  private static final long MIN_WORK_NANOS = 200_000;

  /**
   * If yielding the CPU takes longer than this, the CPU counts as contended: another thread was
   * waiting for it and will probably need it again.
   */
  private static final long CONTENDED_YIELD_NANOS = 50_000;

  private static final long SLEEP_NANOS = 2_000_000;

  /**
   * The maximum ratio of a throttled thread's waiting time to its working time, so that the thread
   * makes progress even on a busy host.
   */
  private static final int MAX_WAIT_TO_WORK_RATIO = 15;

  /**
   * Limits unflushed file data, because an fsync of the Raft log waits for all pending writes to
   * the disk.
   */
  private static final long MAX_UNSYNCED_BYTES = 2 * 1024 * 1024;

  /** The approximate disk overhead of a file in addition to its content. */
  private static final int PAGE_BYTES = 4096;

  private static final ThreadLocal<long[]> NEXT_YIELD_NANOS =
      ThreadLocal.withInitial(() -> new long[] {System.nanoTime()});

  private final AtomicLong unsyncedBytes = new AtomicLong();
  private volatile BooleanSupplier recordsActive = () -> false;

  /**
   * Sets the condition under which threads are throttled. It returns true while sessions are being
   * replicated.
   */
  public void setThrottlingCondition(BooleanSupplier isReplicatingSessions) {
    recordsActive = isReplicatingSessions;
  }

  /**
   * Yields the CPU if sessions are being replicated. Call this between files, or between the chunks
   * of a file.
   */
  public void yieldCpuToSessionReplication() {
    long[] until = NEXT_YIELD_NANOS.get();
    long before = System.nanoTime();
    if (before - until[0] < 0) {
      return;
    }
    if (recordsActive.getAsBoolean()) {
      NativeFiles.yieldCpu();
      if (System.nanoTime() - before > CONTENDED_YIELD_NANOS) {
        LockSupport.parkNanos(SLEEP_NANOS);
      }
    }
    long after = System.nanoTime();
    until[0] = after + Math.max(MIN_WORK_NANOS, (after - before) / MAX_WAIT_TO_WORK_RATIO);
  }

  /**
   * Throttles the calling thread after it has written {@code bytes} bytes to a file below {@code
   * directory}. While sessions are being replicated, yields the CPU, and flushes the file system
   * whenever the unflushed data exceeds {@link #MAX_UNSYNCED_BYTES}.
   */
  public void throttleAfterWrite(Path directory, int bytes) throws IOException {
    if (unsyncedBytes.addAndGet(bytes + PAGE_BYTES) > MAX_UNSYNCED_BYTES) {
      unsyncedBytes.set(0);
      if (recordsActive.getAsBoolean()) {
        NativeFiles.syncFileSystem(directory);
      }
    }
    yieldCpuToSessionReplication();
  }
}
