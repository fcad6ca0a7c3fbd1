package io.ssyncd.log.atomix.base;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs shutdown steps in order and continues after a failed step, so that one failure cannot leak
 * threads, ports or locks. Thread-safe.
 */
public final class ShutdownSequence {
  private static final Logger log = LoggerFactory.getLogger(ShutdownSequence.class);

  private final String componentName;
  private @Nullable Throwable firstFailure;

  /**
   * @param componentName the name of the component that is shut down, for log messages
   */
  public ShutdownSequence(String componentName) {
    this.componentName = componentName;
  }

  /**
   * Runs one shutdown step. Any exception is saved for {@link #logAndReturnFirstFailure}.
   *
   * @param stepName the name of the resource that the step closes
   */
  public ShutdownSequence runStep(String stepName, Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | Error e) {
      saveStepFailure(new IllegalStateException("cannot shut down " + stepName + ": " + e, e));
    }
    return this;
  }

  private synchronized void saveStepFailure(Throwable e) {
    if (firstFailure == null) {
      firstFailure = e;
    } else {
      firstFailure.addSuppressed(e);
    }
  }

  /**
   * Logs the failures of the shutdown steps.
   *
   * @return the first failure with the others as suppressed exceptions, or null if no step failed
   */
  public synchronized @Nullable Throwable logAndReturnFirstFailure() {
    if (firstFailure != null) {
      log.error("An error occurred while shutting down {}.", componentName, firstFailure);
    }
    return firstFailure;
  }
}
