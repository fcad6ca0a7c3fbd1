package io.ssyncd.ctl;

import io.ssyncd.log.concurrent.Threads;
import java.io.PrintStream;
import java.time.Duration;

/**
 * Shows a one-line progress indicator on standard error and erases the line on close. Nothing is
 * shown during the first second, or if standard error is not a terminal.
 */
final class Progress implements AutoCloseable {
  private static final Duration PERIOD = Duration.ofMillis(500);
  private static final String ERASE = "\r\u001b[K";

  private final PrintStream err;
  private final String what;
  private final long beganNanos = System.nanoTime();
  private final Thread thread = Threads.newDaemon("progress", this::show);
  private volatile String detail = "";
  private boolean shown;

  /**
   * Starts the progress thread if the terminal supports cursor movement.
   *
   * @param what the label of the running operation
   */
  Progress(PrintStream err, Terminal terminal, String what) {
    this.err = err;
    this.what = what;
    if (terminal.err() && terminal.moves()) {
      thread.start();
    }
  }

  /** Sets the text shown after the label, such as the current step. */
  void at(String how) {
    detail = how;
  }

  private void show() {
    try {
      Thread.sleep(PERIOD.toMillis());
      while (true) {
        Thread.sleep(PERIOD.toMillis());
        String age = Ages.of(Duration.ofNanos(System.nanoTime() - beganNanos));
        String text = what + ": " + (detail.isEmpty() ? "" : detail + ", ") + age;
        synchronized (this) {
          err.print(ERASE + Columns.fit(text, Columns.WIDTH - 1));
          err.flush();
          shown = true;
        }
      }
    } catch (InterruptedException e) {
      // The progress line was closed.
    }
  }

  @Override
  public void close() {
    thread.interrupt();
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    synchronized (this) {
      if (shown) {
        err.print(ERASE);
        err.flush();
      }
    }
  }
}
