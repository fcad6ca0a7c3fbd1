package io.ssyncd.log.atomix;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs shutdown steps in order and continues after a failed step, so that one failure cannot leak
 * threads, ports or locks. Thread-safe.
 */
final class Ending {
  private static final Logger log = LoggerFactory.getLogger(Ending.class);

  private final String what;
  private @Nullable Throwable first;

  /**
   * @param what the name of the component that is shut down, for log messages
   */
  Ending(String what) {
    this.what = what;
  }

  /**
   * Runs one shutdown step. Any exception is saved for {@link #done}.
   *
   * @param part the name of the resource that the step closes
   */
  Ending step(String part, Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | Error e) {
      failed(new IllegalStateException("cannot shut down " + part + ": " + e, e));
    }
    return this;
  }

  private synchronized void failed(Throwable e) {
    if (first == null) {
      first = e;
    } else {
      first.addSuppressed(e);
    }
  }

  /**
   * Logs the failures of the shutdown steps.
   *
   * @return the first failure with the others as suppressed exceptions, or null if no step failed
   */
  synchronized @Nullable Throwable done() {
    if (first != null) {
      log.error("An error occurred while shutting down {}.", what, first);
    }
    return first;
  }
}
