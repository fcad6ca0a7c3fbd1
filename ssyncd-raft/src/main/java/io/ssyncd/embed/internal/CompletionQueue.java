package io.ssyncd.embed.internal;

import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Completes users' futures away from the node's threads. One thread normally handles a whole batch,
 * and more are added while continuations block. Thread-safe.
 */
final class CompletionQueue {
  private static final int MAX_THREADS = 1024;
  private static final ThreadLocal<Boolean> IN_CONTINUATION = ThreadLocal.withInitial(() -> false);

  private final Executor threads;
  private final Queue<Runnable> ordinary = new ConcurrentLinkedQueue<>();

  /**
   * Completions that a continuation may be waiting for. They go first, and ignore the thread limit.
   */
  private final Queue<Runnable> nested = new ConcurrentLinkedQueue<>();

  private final Semaphore freeThreads = new Semaphore(MAX_THREADS);
  private final AtomicLong added = new AtomicLong();
  private final AtomicLong started = new AtomicLong();
  private long addedAtLastTick;

  CompletionQueue(Executor threads) {
    this.threads = threads;
  }

  static boolean isInContinuation() {
    return IN_CONTINUATION.get();
  }

  void add(Runnable task, boolean requestedByContinuation) {
    added.incrementAndGet();
    (requestedByContinuation ? nested : ordinary).add(task);
  }

  /** Call after adding tasks. */
  void dispatch() {
    if (started.get() < added.get()) {
      boolean belowLimit = freeThreads.tryAcquire();
      if (belowLimit || !nested.isEmpty()) {
        threads.execute(() -> drain(belowLimit));
      }
    }
  }

  /** Doubles the number of threads if tasks have been waiting since the previous call. */
  synchronized void tick() {
    long overdue = addedAtLastTick - started.get();
    addedAtLastTick = added.get();
    int free = freeThreads.availablePermits();
    for (long i = Math.max(1, Math.min(overdue, Math.min(free, MAX_THREADS - free))); i > 0; i--) {
      dispatch();
    }
  }

  private void drain(boolean belowLimit) {
    IN_CONTINUATION.set(true);
    try {
      for (Runnable task = next(belowLimit); task != null; task = next(belowLimit)) {
        started.incrementAndGet();
        task.run();
      }
    } finally {
      IN_CONTINUATION.set(false);
      if (belowLimit) {
        freeThreads.release();
      }
    }
  }

  private @Nullable Runnable next(boolean belowLimit) {
    Runnable task = nested.poll();
    return task == null && belowLimit ? ordinary.poll() : task;
  }

  /** Waits until no task is running, or until the timeout if a continuation blocks. */
  void awaitIdle(Duration timeout) throws InterruptedException {
    if (!isInContinuation()
        && freeThreads.tryAcquire(MAX_THREADS, timeout.toNanos(), TimeUnit.NANOSECONDS)) {
      freeThreads.release(MAX_THREADS);
    }
  }
}
