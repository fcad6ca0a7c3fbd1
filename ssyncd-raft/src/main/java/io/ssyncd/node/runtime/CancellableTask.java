package io.ssyncd.node.runtime;

import io.ssyncd.log.concurrent.FailureCause;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** A unit of work that a {@link TaskQueue} runs once and that any thread can cancel. */
public final class CancellableTask<T> {

  private final Callable<T> work;
  private final boolean uninterruptible;
  private final CompletableFuture<T> completion = new CompletableFuture<>();
  private CompletableFuture<T> result = completion;
  private @Nullable Thread runner;
  private boolean stopped;
  private @Nullable String timeoutReason;
  private volatile long cpuNanos;

  private CancellableTask(Callable<T> work, boolean uninterruptible) {
    this.work = work;
    this.uninterruptible = uninterruptible;
  }

  /** Creates a task that is interrupted when it is cancelled. */
  public static <T> CancellableTask<T> of(Callable<T> work) {
    return new CancellableTask<>(work, false);
  }

  /** Creates a short task that is never interrupted once it has started. */
  public static <T> CancellableTask<T> ofUninterruptible(Callable<T> work) {
    return new CancellableTask<>(work, true);
  }

  /**
   * Registers a callback that runs before the future from {@link #result} completes. Call before
   * submitting the task.
   */
  public CancellableTask<T> withCompletionCallback(
      BiConsumer<? super @Nullable T, ? super @Nullable Throwable> callback) {
    result = completion.whenComplete(callback);
    return this;
  }

  public CompletableFuture<T> result() {
    return result;
  }

  /** Returns the CPU time that the task used, including system time. */
  public long cpuNanos() {
    return cpuNanos;
  }

  /** Cancels the task: interrupts it if it is running, and prevents it from starting otherwise. */
  public synchronized void cancel() {
    stopped = true;
    timeoutReason = null;
    if (runner != null && !uninterruptible) {
      runner.interrupt();
    }
  }

  /**
   * Cancels the task because it timed out, so that it fails with a {@link TimeoutException} with
   * the given reason.
   */
  public synchronized void cancelAsTimedOut(String why) {
    cancel();
    timeoutReason = why;
  }

  /** Returns whether the task was cancelled for a reason other than a timeout. */
  public synchronized boolean isCancelled() {
    return stopped && timeoutReason == null;
  }

  void failWithRejectedExecutionException(String why) {
    completion.completeExceptionally(new RejectedExecutionException(why));
  }

  /**
   * @param threadCpuNanos supplies the CPU time of the calling thread
   */
  void run(LongSupplier threadCpuNanos) {
    try {
      if (!tryAttachToCurrentThread()) {
        throw new InterruptedException("the task was cancelled before it started");
      }
      long before = threadCpuNanos.getAsLong();
      T value;
      try {
        value = work.call();
      } finally {
        cpuNanos = threadCpuNanos.getAsLong() - before;
        detachFromCurrentThread();
      }
      completion.complete(value);
    } catch (Exception | Error e) {
      completion.completeExceptionally(toTimeoutExceptionIfTimedOut(e));
    }
  }

  private synchronized boolean tryAttachToCurrentThread() {
    if (!stopped) {
      runner = Thread.currentThread();
    }
    return !stopped;
  }

  /**
   * Clears the thread's interrupt flag, so that a late cancellation does not interrupt the next
   * task.
   */
  private synchronized void detachFromCurrentThread() {
    runner = null;
    boolean unused = Thread.interrupted();
  }

  private synchronized Throwable toTimeoutExceptionIfTimedOut(Throwable e) {
    return timeoutReason != null && e instanceof InterruptedException
        ? new TimeoutException(timeoutReason + ": " + FailureCause.messageOf(e))
        : e;
  }
}
