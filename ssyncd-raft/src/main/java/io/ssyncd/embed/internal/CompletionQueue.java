package io.ssyncd.embed.internal;

import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;

/**
 * Completes users' futures away from the node's threads. Each group of completions gets its own
 * thread, so it never waits behind a continuation of an earlier group. A group gets more threads
 * while its own continuations block. Thread-safe.
 */
public final class CompletionQueue {
  private static final int MAX_NEW_THREADS_PER_TICK = 128;

  private static final class Group {
    final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

    /** Confined to the thread that calls {@link #tick}. */
    int threadsAtNextTick;
  }

  private final MemberRuntime runtime;
  private final Executor threads;
  private final Queue<Group> dispatched = new ConcurrentLinkedQueue<>();
  private Group collecting = new Group();
  private int busyThreads;

  public CompletionQueue(MemberRuntime runtime, Executor threads) {
    this.runtime = runtime;
    this.threads = threads;
  }

  public synchronized void add(Runnable task) {
    collecting.tasks.add(task);
  }

  /** Starts the tasks that were added since the previous call. */
  public synchronized void dispatch() {
    if (!collecting.tasks.isEmpty()) {
      dispatched.add(collecting);
      addThread(collecting);
      collecting = new Group();
    }
  }

  /** Adds threads to the groups that have had waiting tasks since the previous call. */
  public void tick() {
    dispatched.removeIf(group -> group.tasks.isEmpty());
    for (Group group : dispatched) {
      for (int i = 0; i < group.threadsAtNextTick && !group.tasks.isEmpty(); i++) {
        addThread(group);
      }
      group.threadsAtNextTick = Math.min(2 * group.threadsAtNextTick + 1, MAX_NEW_THREADS_PER_TICK);
    }
  }

  private void addThread(Group group) {
    countBusyThreads(1);
    threads.execute(
        () -> {
          try {
            for (Runnable task = group.tasks.poll(); task != null; task = group.tasks.poll()) {
              task.run();
            }
          } finally {
            countBusyThreads(-1);
          }
        });
  }

  private synchronized void countBusyThreads(int change) {
    busyThreads += change;
    runtime.wakeAll(this);
  }

  synchronized int busyThreads() {
    return busyThreads;
  }

  /** Waits until no task is running, or until the timeout if a continuation blocks. */
  synchronized void awaitIdle(Duration timeout) throws InterruptedException {
    long deadline = runtime.nanoTime() + timeout.toNanos();
    while (busyThreads > 0 && deadline - runtime.nanoTime() > 0) {
      runtime.waitOn(this, Duration.ofNanos(deadline - runtime.nanoTime()));
    }
  }
}
