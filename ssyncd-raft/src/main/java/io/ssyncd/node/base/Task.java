package io.ssyncd.node.base;

import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Work of a {@link TaskQueue}: run once, by its thread, and stopped from any. */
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

  /** One that may take long: it is interrupted when it is stopped. */
  public static <T> Task<T> of(Callable<T> work) {
    return new Task<>(work, false);
  }

  /** One that is short: nothing interrupts it. */
  public static <T> Task<T> brief(Callable<T> work) {
    return new Task<>(work, true);
  }

  /** Has that told before anybody else hears of the result; before the task is submitted. */
  public Task<T> first(BiConsumer<? super @Nullable T, ? super @Nullable Throwable> that) {
    result = ended.whenComplete(that);
    return this;
  }

  /** What the work returns, or the exception that ended it. */
  public CompletableFuture<T> result() {
    return result;
  }

  /** What it took of a processor, the kernel's part included. */
  public long cpuNanos() {
    return cpuNanos;
  }

  /** Interrupts it if it runs, and keeps it from running if it waits. */
  public synchronized void stop() {
    stopped = true;
    late = null;
    if (runner != null && !brief) {
      runner.interrupt();
    }
  }

  /** The same, for it takes too long: that is a failure, and its reason. */
  public synchronized void expire(String why) {
    stop();
    late = why;
  }

  /** Whether somebody called it off. */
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

  /** An interrupt that came too late must not hit the next task. */
  private synchronized void end() {
    runner = null;
    boolean unused = Thread.interrupted();
  }

  private synchronized Throwable reason(Throwable e) {
    return late != null && e instanceof InterruptedException
        ? new TimeoutException(late + ": " + Cause.text(e))
        : e;
  }

  /** Of this thread; where the JVM does not tell, the time that passed stands for it. */
  private static long cpu() {
    long nanos = THREADS.isCurrentThreadCpuTimeSupported() ? THREADS.getCurrentThreadCpuTime() : -1;
    return nanos < 0 ? System.nanoTime() : nanos;
  }
}
