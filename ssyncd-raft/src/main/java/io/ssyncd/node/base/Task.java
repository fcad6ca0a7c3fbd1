package io.ssyncd.node.base;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** A unit of work that a {@link TaskQueue} runs once and that any thread can cancel. */
public final class Task<T> implements Runnable {
  private static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();

  private final Callable<T> work;
  private final boolean brief;
  private final CompletableFuture<T> ended = new CompletableFuture<>();
  private CompletableFuture<T> result = ended;
  private @Nullable Thread runner;
  private boolean stopped;
  private @Nullable String late;
  private volatile long cpuNanos;

  private Task(Callable<T> work, boolean brief) {
    this.work = work;
    this.brief = brief;
  }

  /** Creates a task that is interrupted when it is cancelled. */
  public static <T> Task<T> of(Callable<T> work) {
    return new Task<>(work, false);
  }

  /** Creates a short task that is never interrupted once it has started. */
  public static <T> Task<T> brief(Callable<T> work) {
    return new Task<>(work, true);
  }

  /**
   * Registers a callback that runs before the future from {@link #result} completes. Call before
   * submitting the task.
   */
  public Task<T> first(BiConsumer<? super @Nullable T, ? super @Nullable Throwable> that) {
    result = ended.whenComplete(that);
    return this;
  }

  /** Returns a future for the task's return value or exception. */
  public CompletableFuture<T> result() {
    return result;
  }

  /** Returns the CPU time that the task used, including system time. */
  public long cpuNanos() {
    return cpuNanos;
  }

  /** Cancels the task: interrupts it if it is running, and prevents it from starting otherwise. */
  public synchronized void stop() {
    stopped = true;
    late = null;
    if (runner != null && !brief) {
      runner.interrupt();
    }
  }

  /**
   * Cancels the task because it timed out, so that it fails with a {@link TimeoutException} with
   * the given reason.
   */
  public synchronized void expire(String why) {
    stop();
    late = why;
  }

  /** Returns whether the task was cancelled for a reason other than a timeout. */
  public synchronized boolean isCalledOff() {
    return stopped && late == null;
  }

  void refuse(String why) {
    ended.completeExceptionally(new RejectedExecutionException(why));
  }

  @Override
  public void run() {
    try {
      if (!begin()) {
        throw new InterruptedException("the task was cancelled before it started");
      }
      long before = cpu();
      T value;
      try {
        value = work.call();
      } finally {
        cpuNanos = cpu() - before;
        end();
      }
      ended.complete(value);
    } catch (Exception | Error e) {
      ended.completeExceptionally(reason(e));
    }
  }

  private synchronized boolean begin() {
    if (!stopped) {
      runner = Thread.currentThread();
    }
    return !stopped;
  }

  /**
   * Clears the thread's interrupt flag, so that a late cancellation does not interrupt the next
   * task.
   */
  private synchronized void end() {
    runner = null;
    boolean unused = Thread.interrupted();
  }

  private synchronized Throwable reason(Throwable e) {
    return late != null && e instanceof InterruptedException
        ? new TimeoutException(late + ": " + Cause.text(e))
        : e;
  }

  /**
   * Returns the current thread's CPU time, or the elapsed time if the JVM cannot measure CPU time.
   */
  private static long cpu() {
    long nanos = THREADS.isCurrentThreadCpuTimeSupported() ? THREADS.getCurrentThreadCpuTime() : -1;
    return nanos < 0 ? System.nanoTime() : nanos;
  }
}
