package io.ssyncd.embed.internal;

import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.concurrent.locks.StampedLock;
import java.util.function.Supplier;

/**
 * Keeps local reads from seeing a part of a transaction. Other writes take no lock. Lookups and
 * scans use separate locks, so that a lookup never queues behind a writer that waits for a scan.
 */
final class ReadIsolation {
  private final StampedLock lookups = new StampedLock();

  /** Fair, so that overlapping scans cannot starve the log's thread. */
  private final ReadWriteLock scans = new ReentrantReadWriteLock(/* fair= */ true);

  /** Runs a short read without side effects. It may run twice. */
  <T> T lookUp(Supplier<T> read) {
    long stamp = lookups.tryOptimisticRead();
    T result = read.get();
    return lookups.validate(stamp) ? result : holding(lookups.asReadLock(), read);
  }

  /** Runs a long read, during which no transaction is applied. */
  <T> T scan(Supplier<T> read) {
    return holding(scans.readLock(), read);
  }

  /** Applies a batch that contains transactions. The whole batch waits only once for scans. */
  <T> T excludeScans(Supplier<T> batch) {
    return holding(scans.writeLock(), batch);
  }

  /** Applies the writes of one transaction, within {@link #excludeScans}. */
  void excludeLookups(Runnable writes) {
    long stamp = lookups.writeLock();
    try {
      writes.run();
    } finally {
      lookups.unlockWrite(stamp);
    }
  }

  private static <T> T holding(Lock lock, Supplier<T> action) {
    lock.lock();
    try {
      return action.get();
    } finally {
      lock.unlock();
    }
  }
}
