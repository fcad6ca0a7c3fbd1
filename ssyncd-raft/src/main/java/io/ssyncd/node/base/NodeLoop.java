package io.ssyncd.node.base;

import io.ssyncd.log.RepeatedFailure;
import io.ssyncd.log.concurrent.Threads;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A single-threaded executor with timers. The instance named {@code ssyncd-node-NAME} (the node
 * thread) owns all promotion and replication state and must not run blocking tasks. Exceptions from
 * tasks are logged. Tasks submitted after {@link #close} are dropped.
 */
public final class NodeLoop implements Executor, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NodeLoop.class);

  private final ScheduledThreadPoolExecutor executor;

  public NodeLoop(String name) {
    executor = new ScheduledThreadPoolExecutor(1, Threads.daemonFactory(name));
    executor.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    executor.setContinueExistingPeriodicTasksAfterShutdownPolicy(false);
    executor.setRemoveOnCancelPolicy(true);
  }

  /** Runs a task after all previously submitted tasks. */
  @Override
  public void execute(Runnable task) {
    try {
      executor.execute(() -> runAndLogFailure(task));
    } catch (RejectedExecutionException e) {
      log.debug("Ignoring a task that was submitted after shutdown.", e);
    }
  }

  public interface Timer {
    /** Cancels the task unless it has already started. */
    void cancel();
  }

  public Timer schedule(Duration delay, Runnable task) {
    try {
      Future<?> timer =
          executor.schedule(() -> runAndLogFailure(task), delay.toNanos(), TimeUnit.NANOSECONDS);
      return () -> timer.cancel(false);
    } catch (RejectedExecutionException e) {
      log.debug("Ignoring a timer that was scheduled after shutdown.", e);
      return () -> {};
    }
  }

  /**
   * Runs a task immediately and then repeatedly with a fixed delay. Logging of repeated failures is
   * rate-limited.
   */
  public void scheduleRepeating(Duration delayBetweenRuns, Runnable task) {
    var unused =
        executor.scheduleWithFixedDelay(
            loggingFailures(task), 0, delayBetweenRuns.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Wraps a repeating task so that its failures are logged, at a limited rate, and not thrown. */
  public static Runnable loggingFailures(Runnable task) {
    RepeatedFailure failure = new RepeatedFailure();
    return () -> runAndLogFailure(task, failure);
  }

  /** Rejects new tasks and cancels the timers, without waiting for the running task. */
  @Override
  public void close() {
    executor.shutdown();
  }

  /** Waits for the thread to finish after {@link #close}. Returns false on timeout. */
  public boolean awaitTermination(Duration timeout) {
    try {
      return executor.awaitTermination(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private static void runAndLogFailure(Runnable task) {
    runAndLogFailure(task, new RepeatedFailure());
  }

  private static void runAndLogFailure(Runnable task, RepeatedFailure failureLogLimiter) {
    try {
      task.run();
    } catch (RuntimeException | Error e) {
      // Catch Error too, because the executor would swallow it and silently cancel a repeating
      // task.
      long times = failureLogLimiter.toSay(System.nanoTime());
      if (times > 0) {
        log.error(
            "Internal error in a background task ({} occurrences since the last report).",
            times,
            e);
      }
    }
  }
}
