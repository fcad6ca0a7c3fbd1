package io.ssyncd.log.concurrent;

import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a task once at the earliest requested deadline. It replaces polling: a component that has no
 * deadline does not wake its thread.
 *
 * <p>Only the earliest deadline is kept, so the task must request its next deadline each time it
 * runs. Thread-safe.
 */
public final class DeadlineTimer {
  private static final Logger log = LoggerFactory.getLogger(DeadlineTimer.class);

  /** Runs tasks on one thread after a delay. */
  @FunctionalInterface
  public interface Scheduler {
    void schedule(Duration delay, Runnable task);
  }

  private final Scheduler scheduler;
  private final LongSupplier nanoTime;
  private final Runnable task;
  private boolean armed;
  private long deadlineNanos;

  /** Identifies the latest scheduled run. Runs that an earlier deadline replaced do nothing. */
  private long generation;

  public DeadlineTimer(Scheduler scheduler, LongSupplier nanoTime, Runnable task) {
    this.scheduler = scheduler;
    this.nanoTime = nanoTime;
    this.task = task;
  }

  public static DeadlineTimer on(ScheduledExecutorService thread, Runnable task) {
    return new DeadlineTimer(schedulerOf(thread), System::nanoTime, task);
  }

  public static Scheduler schedulerOf(ScheduledExecutorService thread) {
    return (delay, run) -> {
      var unused = thread.schedule(run, delay.toNanos(), TimeUnit.NANOSECONDS);
    };
  }

  /** Runs the task after the given delay, unless it is already due earlier. */
  public void runWithin(Duration delay) {
    runBy(nanoTime.getAsLong() + delay.toNanos());
  }

  /** Runs the task at the given monotonic time, unless it is already due earlier. */
  public synchronized void runBy(long nanos) {
    if (armed && deadlineNanos - nanos <= 0) {
      return;
    }
    armed = true;
    deadlineNanos = nanos;
    long scheduledGeneration = ++generation;
    try {
      scheduler.schedule(
          Duration.ofNanos(Math.max(0, nanos - nanoTime.getAsLong())),
          () -> runIfCurrent(scheduledGeneration));
    } catch (RejectedExecutionException e) {
      log.debug("Ignoring a deadline because its thread has stopped.", e);
    }
  }

  private void runIfCurrent(long scheduledGeneration) {
    synchronized (this) {
      if (scheduledGeneration != generation) {
        return;
      }
      armed = false;
    }
    task.run();
  }
}
