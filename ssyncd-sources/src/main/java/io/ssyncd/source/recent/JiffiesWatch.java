package io.ssyncd.source.recent;

import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Samples the kernel's jiffies counter in the background, so that the {@link JiffiesClock} is
 * accurate by the time xt_recent entries are written.
 *
 * <p>A single calibration is not enough, because a virtual machine on a busy host counts ticks
 * late. Errors of 22 ms were observed, and a minute of sampling removes them. Samples are taken
 * every 0.25 s at first and then every 5 s. Each takes 0.3 ms.
 */
public final class JiffiesWatch implements AutoCloseable {
  private static final long INITIAL_INTERVAL_MS = 250;
  private static final long STEADY_INTERVAL_MS = 5_000;
  private static final int FIRST_READINGS = 240;

  private static final Logger log = LoggerFactory.getLogger(JiffiesWatch.class);

  private final JiffiesClock clock;
  private final RepeatedFailure unexpectedErrors = new RepeatedFailure();
  private final CountDownLatch closed = new CountDownLatch(1);

  /** Starts a daemon thread that samples the given clock. */
  public JiffiesWatch(JiffiesClock clock) {
    this.clock = clock;
    Threads.startDaemon("jiffies-watch", this::sampleJiffiesClockUntilClosed);
  }

  private void sampleJiffiesClockUntilClosed() {
    try {
      int readings = 0;
      do {
        try {
          JiffiesMoment unused = clock.moment();
          readings++;
        } catch (IOException unreadable) {
          // The jiffies counter is unreadable, so switch to the slow sampling interval. Do not log
          // the error, because the code that needs the clock gets the same exception and reports
          // it.
          readings = FIRST_READINGS;
        } catch (RuntimeException e) {
          // Log the unexpected error at a limited rate and keep sampling, because no other thread
          // refines the jiffies clock's calibration.
          long times = unexpectedErrors.toSay(System.nanoTime());
          if (times > 0) {
            log.error(
                "Unexpected error while reading the kernel's jiffies counter ({} occurrences since"
                    + " the last report).",
                times,
                e);
          }
        }
      } while (!closed.await(
          readings < FIRST_READINGS ? INITIAL_INTERVAL_MS : STEADY_INTERVAL_MS,
          TimeUnit.MILLISECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Stops sampling. A sample in progress is allowed to finish, because interrupting it would cause
   * a spurious error.
   */
  @Override
  public void close() {
    closed.countDown();
  }
}
