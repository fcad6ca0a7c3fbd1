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
 * One thread and its timers. The node's own, named {@code ssyncd-node-NAME}, owns all state of
 * promotion and feeds; what may block does not run on it. A task that throws is logged and ends
 * nothing else. Tasks handed over after {@link #close} are dropped.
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

  /** Runs a task after those handed over before. */
  @Override
  public void execute(Runnable task) {
    try {
      executor.execute(() -> guarded(task));
    } catch (RejectedExecutionException e) {
      log.debug("Ignoring a task that was submitted after shutdown.", e);
    }
  }

  /** A task that is to run later. */
  public interface Timer {
    /** Takes it back, if it has not begun. */
    void cancel();
  }

  /** Runs a task once, later. */
  public Timer schedule(Duration delay, Runnable task) {
    try {
      Future<?> timer =
          executor.schedule(() -> guarded(task), delay.toNanos(), TimeUnit.NANOSECONDS);
      return () -> timer.cancel(false);
    } catch (RejectedExecutionException e) {
      log.debug("Ignoring a timer that was scheduled after shutdown.", e);
      return () -> {};
    }
  }

  /** Runs a task now and again and again; one that always throws does not fill the log. */
  public void every(Duration pause, Runnable task) {
    RepeatedFailure failure = new RepeatedFailure();
    var unused =
        executor.scheduleWithFixedDelay(
            () -> guarded(task, failure), 0, pause.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Runs nothing more after the task that runs now; does not wait for it. */
  @Override
  public void close() {
    executor.shutdown();
  }

  /** Waits, after {@link #close}, for the task that runs; false if it takes longer than that. */
  public boolean awaitEnd(Duration most) {
    try {
      return executor.awaitTermination(most.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private static void guarded(Runnable task) {
    guarded(task, new RepeatedFailure());
  }

  private static void guarded(Runnable task, RepeatedFailure failure) {
    try {
      task.run();
    } catch (RuntimeException | Error e) {
      // Also errors: the executor would keep them to itself, and never run a timer of it again.
      long times = failure.toSay(System.nanoTime());
      if (times > 0) {
        log.error(
            "Internal error in a background task ({} occurrences since the last report).",
            times,
            e);
      }
    }
  }
}
