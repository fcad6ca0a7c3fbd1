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
 * Tasks that block: one at a time, in the order of the calls, on a thread that is there while there
 * is something to do. One that hangs holds no other queue. Thread-safe.
 */
public final class TaskQueue {
  /** How many may wait. */
  static final int MAX_WAITING = 16;

  private final String owner;
  private final ThreadPoolExecutor thread;
  private final AtomicInteger open = new AtomicInteger();
  private volatile @Nullable Task<?> running;
  private volatile boolean closed;

  /**
   * @param owner whose tasks they are, for refusals
   * @param name the thread's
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

  /** Runs a task when those before are done; one too many, or too late, fails at once. */
  public synchronized <T> Task<T> submit(Task<T> task) {
    if (closed) {
      task.refuse(owner + " is shutting down");
      return task;
    }
    try {
      open.incrementAndGet();
      thread.execute(() -> run(task));
    } catch (RejectedExecutionException e) {
      open.decrementAndGet();
      task.refuse(owner + ": " + MAX_WAITING + " writes are already queued; retry later");
    }
    return task;
  }

  /** Whether a task runs or waits. */
  public boolean isBusy() {
    return open.get() > 0;
  }

  private void run(Task<?> task) {
    running = task;
    if (closed) {
      task.stop();
    }
    task.run();
    running = null;
    open.decrementAndGet();
  }

  /** Stops the task that runs and those that wait, then runs {@code last}, and ends. */
  public synchronized void close(Runnable last) {
    if (closed) {
      return;
    }
    closed = true;
    Task<?> now = running;
    if (now != null) {
      now.stop();
    }
    List<Runnable> waiting = new ArrayList<>();
    thread.getQueue().drainTo(waiting);
    waiting.forEach(Runnable::run); // a stopped one ends at once, without its work
    thread.execute(last);
    thread.shutdown();
  }
}
