package io.ssyncd.node.base;

import io.ssyncd.log.concurrent.Threads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Runs blocking tasks one at a time in submission order. Each queue has its own thread, which exits
 * when idle, so a hung task does not block other queues. Thread-safe.
 */
public final class TaskQueue {
  static final int MAX_WAITING = 16;

  private final String owner;
  private final ThreadPoolExecutor thread;
  private final AtomicInteger unfinishedCount = new AtomicInteger();
  private volatile @Nullable CancellableTask<?> running;
  private volatile boolean closed;

  /**
   * @param owner the name of the component that uses this queue, for the error message of a
   *     rejected task
   * @param name the thread name
   */
  public TaskQueue(String owner, String name) {
    this.owner = owner;
    this.thread =
        new ThreadPoolExecutor(
            1,
            1,
            5,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(MAX_WAITING),
            Threads.daemonFactory(name));
    thread.allowCoreThreadTimeOut(true);
  }

  /** Queues a task. The task fails immediately if the queue is full or closed. */
  public synchronized <T> CancellableTask<T> submit(CancellableTask<T> task) {
    if (closed) {
      task.failWithRejectedExecutionException(owner + " is shutting down");
      return task;
    }
    try {
      unfinishedCount.incrementAndGet();
      thread.execute(() -> run(task));
    } catch (RejectedExecutionException e) {
      unfinishedCount.decrementAndGet();
      task.failWithRejectedExecutionException(
          owner + ": " + MAX_WAITING + " writes are already queued; retry later");
    }
    return task;
  }

  /** Returns whether any task is running or queued. */
  public boolean isBusy() {
    return unfinishedCount.get() > 0;
  }

  private void run(CancellableTask<?> task) {
    running = task;
    if (closed) {
      task.cancel();
    }
    task.run();
    running = null;
    unfinishedCount.decrementAndGet();
  }

  /**
   * Cancels the running and queued tasks, runs {@code finalAction} on the queue's thread, and shuts
   * the thread down.
   */
  public synchronized void close(Runnable finalAction) {
    if (closed) {
      return;
    }
    closed = true;
    CancellableTask<?> now = running;
    if (now != null) {
      now.cancel();
    }
    List<Runnable> waiting = new ArrayList<>();
    thread.getQueue().drainTo(waiting);
    // Run the queued tasks on the calling thread. The queue is closed, so each task is cancelled
    // instead of doing its work, and its future completes.
    waiting.forEach(Runnable::run);
    thread.execute(finalAction);
    thread.shutdown();
  }
}
