package io.ssyncd.node.runtime;

import io.ssyncd.log.concurrent.DeadlineTimer;
import io.ssyncd.log.concurrent.RepeatedFailure;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A single-threaded executor with timers, from {@link MemberRuntime#newLoop}. Exceptions from tasks
 * are logged. Tasks submitted after {@link #close} are dropped. Thread-safe.
 */
public abstract class NodeLoop implements Executor, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NodeLoop.class);

  private final LongSupplier nanoTime;

  protected NodeLoop(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  public interface Timer {
    /** Cancels the task unless it has already started. */
    void cancel();
  }

  /**
   * Queues a task that never throws. Tasks run in the order in which they become due.
   *
   * @throws RejectedExecutionException if the loop is closed
   */
  protected abstract Timer enqueue(Duration delay, Runnable task);

  /** Rejects new tasks and cancels the timers. Tasks that are already due still run. */
  @Override
  public abstract void close();

  /** Waits for the thread to finish after {@link #close}. Returns false on timeout. */
  public abstract boolean awaitTermination(Duration timeout);

  /** Runs a task after all previously submitted tasks. */
  @Override
  public final void execute(Runnable task) {
    schedule(Duration.ZERO, task);
  }

  public final Timer schedule(Duration delay, Runnable task) {
    return enqueueUnlessClosed(delay, loggingFailures(task));
  }

  /**
   * Returns a delay of 75 to 100% of the period. Repeated delays soon end at multiples of the
   * period, so that periodic tasks share their wake-ups.
   */
  public final Duration alignedDelay(Duration period) {
    long nanos = period.toNanos();
    return Duration.ofNanos(
        Math.max(nanos - Math.floorMod(nanoTime.getAsLong(), nanos), nanos - nanos / 4));
  }

  /** Runs a task immediately, and then repeatedly after an {@link #alignedDelay}. */
  public final void scheduleRepeating(Duration period, Runnable task) {
    Runnable logged = loggingFailures(task);
    enqueueUnlessClosed(
        Duration.ZERO,
        new Runnable() {
          @Override
          public void run() {
            logged.run();
            enqueueUnlessClosed(alignedDelay(period), this);
          }
        });
  }

  public final DeadlineTimer newTimer(Runnable task) {
    return new DeadlineTimer(this::schedule, nanoTime, task);
  }

  /** Wraps a task so that its failures are logged, at a limited rate, and not thrown. */
  public final Runnable loggingFailures(Runnable task) {
    RepeatedFailure failures = new RepeatedFailure();
    return () -> {
      try {
        task.run();
      } catch (RuntimeException | Error e) {
        // Catch Error too, because the executor would swallow it.
        long times = failures.toSay(nanoTime.getAsLong());
        if (times > 0) {
          log.error(
              "Internal error in a background task ({} occurrences since the last report).",
              times,
              e);
        }
      }
    };
  }

  private Timer enqueueUnlessClosed(Duration delay, Runnable task) {
    try {
      return enqueue(delay, task);
    } catch (RejectedExecutionException e) {
      log.debug("Ignoring a task that was submitted after shutdown.", e);
      return () -> {};
    }
  }
}
