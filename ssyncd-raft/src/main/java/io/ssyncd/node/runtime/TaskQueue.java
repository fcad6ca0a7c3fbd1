package io.ssyncd.node.runtime;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Runs blocking tasks one at a time in submission order. Each queue has its own thread, which exits
 * when idle, so a hung task does not block other queues. Thread-safe.
 */
public final class TaskQueue {
  static final int MAX_WAITING = 16;

  private final MemberRuntime runtime;
  private final String owner;
  private final ExecutorService thread;

  /** The tasks that have not started. */
  private final Queue<CancellableTask<?>> waiting = new ConcurrentLinkedQueue<>();

  private final AtomicInteger unfinishedCount = new AtomicInteger();
  private volatile @Nullable CancellableTask<?> running;
  private volatile boolean closed;

  /**
   * @param owner the name of the component that uses this queue, for the error message of a
   *     rejected task
   * @param name the thread name
   */
  public TaskQueue(MemberRuntime runtime, String owner, String name) {
    this.runtime = runtime;
    this.owner = owner;
    // The limit is checked here. The extra places are for a starting task and the final action.
    this.thread = runtime.newPool(name, 1, MAX_WAITING + 2);
  }

  /** Queues a task. The task fails immediately if the queue is full or closed. */
  public synchronized <T> CancellableTask<T> submit(CancellableTask<T> task) {
    if (closed) {
      task.failWithRejectedExecutionException(owner + " is shutting down");
      return task;
    }
    if (unfinishedCount.get() <= MAX_WAITING) {
      unfinishedCount.incrementAndGet();
      waiting.add(task);
      thread.execute(this::runNext);
    } else {
      task.failWithRejectedExecutionException(
          owner + ": " + MAX_WAITING + " writes are already queued; retry later");
    }
    return task;
  }

  /** Returns whether any task is running or queued. */
  public boolean isBusy() {
    return unfinishedCount.get() > 0;
  }

  private void runNext() {
    CancellableTask<?> task = waiting.poll();
    if (task == null) {
      return;
    }
    running = task;
    if (closed) {
      task.cancel();
    }
    task.run(runtime::threadCpuNanos);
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

    // Run the queued tasks on the calling thread. The queue is closed, so each task is cancelled
    // instead of doing its work, and its future completes.
    while (!waiting.isEmpty()) {
      runNext();
    }
    thread.execute(finalAction);
    thread.shutdown();
  }
}
