package io.ssyncd.log.concurrent;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Repeats a task at a short interval for a while after each event, and at a long interval
 * otherwise. The long interval covers the changes that no event announces. Thread-safe.
 */
public final class AdaptiveTicker {
  /** How long the short interval applies after an event, whose effects may take several ticks. */
  static final Duration ACTIVE_PERIOD = Duration.ofSeconds(1);

  private final Duration activeInterval;
  private final Duration idleInterval;
  private final Runnable task;
  private final DeadlineTimer timer;
  private final LongSupplier nanoTime;
  private volatile long lastEventNanos;
  private volatile boolean running;

  /**
   * @param idleInterval the interval without events; it is raised to {@code activeInterval} if it
   *     is shorter
   */
  public AdaptiveTicker(
      DeadlineTimer.Scheduler scheduler,
      LongSupplier nanoTime,
      Duration activeInterval,
      Duration idleInterval,
      Runnable task) {
    this.activeInterval = activeInterval;
    this.idleInterval = idleInterval.compareTo(activeInterval) > 0 ? idleInterval : activeInterval;
    this.task = task;
    this.nanoTime = nanoTime;
    this.timer = new DeadlineTimer(scheduler, nanoTime, this::tick);
  }

  /** Schedules the first tick without delay. */
  public void start() {
    lastEventNanos = nanoTime.getAsLong();
    running = true;
    timer.runWithin(Duration.ZERO);
  }

  public void stop() {
    running = false;
  }

  /** Switches to the short interval. The task itself may call this while it has work left. */
  public void onEvent() {
    lastEventNanos = nanoTime.getAsLong();
    if (running) {
      timer.runWithin(activeInterval);
    }
  }

  private void tick() {
    if (!running) {
      return;
    }
    try {
      task.run();
    } finally {
      boolean active = nanoTime.getAsLong() - lastEventNanos < ACTIVE_PERIOD.toNanos();
      timer.runWithin(active ? activeInterval : idleInterval);
    }
  }
}
