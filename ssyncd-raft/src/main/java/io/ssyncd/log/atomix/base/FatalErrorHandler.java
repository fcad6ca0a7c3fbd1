package io.ssyncd.log.atomix.base;

import io.ssyncd.log.concurrent.Threads;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the local member permanently at the first fatal error.
 *
 * <p>Callers throw the resulting {@link Error}, which Atomix does not catch. An ordinary exception
 * would not do, because Atomix only logs an exception from the state machine and continues. A
 * failed snapshot would then be stored as an empty one and spread to all members, and a failure to
 * apply an entry would make this member diverge.
 */
public final class FatalErrorHandler {
  private static final Logger log = LoggerFactory.getLogger(FatalErrorHandler.class);

  private final AtomicReference<@Nullable String> reason = new AtomicReference<>();
  private final Consumer<String> onHalt;
  private volatile @Nullable String writeFailure;

  /**
   * @param onHalt called once, on a dedicated thread, with a description of the first fatal error
   */
  public FatalErrorHandler(Consumer<String> onHalt) {
    this.onHalt = onHalt;
  }

  /**
   * Thrown after a fatal error to abort the current Atomix operation. It is an {@link Error} so
   * that Atomix does not catch it. It has no stack trace or cause.
   */
  public static final class HaltedError extends Error {
    private static final long serialVersionUID = 1L;

    HaltedError(String message) {
      super(message, null, false, false);
    }
  }

  /**
   * Prevents further work after a fatal error.
   *
   * @throws HaltedError if the member has halted
   */
  public void throwIfHalted() {
    String message = reason.get();
    if (message != null) {
      throw new HaltedError(message);
    }
  }

  /**
   * Halts the member, unless it has already halted.
   *
   * @return the error that the caller must throw
   */
  public HaltedError halt(String message, Throwable cause) {
    return halt(message, cause, /* failedWrite= */ false);
  }

  /** Like {@link #halt}, for a failed write or sync. The stored state can still be served. */
  public HaltedError haltForFailedWrite(String message, Throwable cause) {
    return halt(message, cause, /* failedWrite= */ true);
  }

  /** Returns the reason for the halt if it was a failed write or sync, and otherwise null. */
  public @Nullable String writeFailure() {
    return writeFailure;
  }

  private HaltedError halt(String message, Throwable cause, boolean failedWrite) {
    if (reason.compareAndSet(null, message)) {
      writeFailure = failedWrite ? message : null;
      log.error("The Raft log is halting: {}", message, cause);
      Threads.startDaemon("ssyncd-log-halt", () -> onHalt.accept(message));
    }
    return new HaltedError(message);
  }
}
