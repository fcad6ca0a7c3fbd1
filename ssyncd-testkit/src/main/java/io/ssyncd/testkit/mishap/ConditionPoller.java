package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;
import java.util.Locale;

/**
 * Polls a condition. A timeout returns false instead of throwing, because the test reports the
 * timeout and continues.
 */
public final class ConditionPoller {
  private static final long POLL_MILLIS = 200;

  private ConditionPoller() {}

  /** A condition to poll, whose evaluation may perform I/O and throw checked exceptions. */
  public interface Condition {
    boolean holds() throws IOException, InterruptedException;
  }

  /** Polls until the condition is true. Returns false if the time limit expires first. */
  public static boolean until(Duration limit, Condition condition)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    while (!condition.holds()) {
      if (elapsedSince(start).compareTo(limit) > 0) {
        return false;
      }
      Thread.sleep(POLL_MILLIS);
    }
    return true;
  }

  /** Returns the time that has elapsed since the given {@link System#nanoTime}. */
  static Duration elapsedSince(long startNanos) {
    return Duration.ofNanos(System.nanoTime() - startNanos);
  }

  static String formatSeconds(Duration duration) {
    return String.format(Locale.ROOT, "%.1f s", duration.toMillis() / 1000.0);
  }
}
