package io.ssyncd.embed.internal;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;

/**
 * Completes users' futures away from the node's threads. One thread normally handles a whole batch.
 * If a continuation blocks it, the next {@link #dispatch} starts another. Thread-safe.
 */
final class CompletionQueue {
  private static final int MAX_THREADS = 256;

  private final Executor threads;
  private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
  private final Semaphore freeThreads = new Semaphore(MAX_THREADS);

  CompletionQueue(Executor threads) {
    this.threads = threads;
  }

  void add(Runnable task) {
    tasks.add(task);
  }

  /** Call after adding tasks, and periodically. */
  void dispatch() {
    if (!tasks.isEmpty() && freeThreads.tryAcquire()) {
      threads.execute(this::drain);
    }
  }

  private void drain() {
    try {
      for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
        task.run();
      }
    } finally {
      freeThreads.release();
    }
  }
}
