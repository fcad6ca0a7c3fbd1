package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Leaves processors and disk to sessions while threads go through many files; without sessions, or
 * with a processor to spare, these lose no time. A lower priority would not do: {@code reload}
 * would inherit it, and on a busy host such a thread would hold all others up at the next garbage
 * collection. Thread-safe.
 */
final class Pace {
  private static final long LEAST_WORK_NANOS = 200_000;

  /** If giving way took longer, somebody wanted the processor, and will again in a moment. */
  private static final long WANTED_NANOS = 50_000;

  private static final long REST_NANOS = 2_000_000;

  /** However busy the host is, a thread waits no more than so many times as long as it works. */
  private static final int MOST_WAIT = 15;

  /** A sync of the log waits for all that is on its way to the disk. */
  private static final long MOST_UNSYNCED_BYTES = 2 * 1024 * 1024;

  /** What a file takes beside its contents, roughly. */
  private static final int PAGE_BYTES = 4096;

  private static final ThreadLocal<long[]> WORKS_UNTIL_NANOS =
      ThreadLocal.withInitial(() -> new long[] {System.nanoTime()});

  private final AtomicLong unsyncedBytes = new AtomicLong();
  private volatile BooleanSupplier traffic = () -> false;

  /** See {@link io.ssyncd.files.Blobs#giveWayTo}. */
  void giveWayTo(BooleanSupplier sessionsCome) {
    traffic = sessionsCome;
  }

  /** Between two files, or pieces of one. */
  void giveWay() {
    long[] until = WORKS_UNTIL_NANOS.get();
    long before = System.nanoTime();
    if (before - until[0] < 0) {
      return;
    }
    if (traffic.getAsBoolean()) {
      NativeFiles.yieldProcessor();
      if (System.nanoTime() - before > WANTED_NANOS) {
        LockSupport.parkNanos(REST_NANOS);
      }
    }
    long after = System.nanoTime();
    until[0] = after + Math.max(LEAST_WORK_NANOS, (after - before) / MOST_WAIT);
  }

  /** The same after a write below a directory, whose disk gets it in small steps. */
  void wrote(Path directory, int bytes) throws IOException {
    if (unsyncedBytes.addAndGet(bytes + PAGE_BYTES) > MOST_UNSYNCED_BYTES) {
      unsyncedBytes.set(0);
      if (traffic.getAsBoolean()) {
        NativeFiles.sync(directory);
      }
    }
    giveWay();
  }
}
