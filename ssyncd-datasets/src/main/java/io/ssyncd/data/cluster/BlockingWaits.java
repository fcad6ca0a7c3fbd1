package io.ssyncd.data.cluster;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;

/** Blocking waits that report failures and interrupts as I/O exceptions. */
final class BlockingWaits {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private BlockingWaits() {}

  /** Polls a condition, and returns whether it became true before the timeout. */
  static boolean pollUntil(BooleanSupplier condition, Duration timeout)
      throws InterruptedIOException {
    long began = System.nanoTime();
    try {
      while (!condition.getAsBoolean()) {
        if (System.nanoTime() - began > timeout.toNanos()) {
          return false;
        }
        Thread.sleep(POLL_INTERVAL.toMillis());
      }
      return true;
    } catch (InterruptedException e) {
      throw restoreInterruptAndCreateException();
    }
  }

  static <T> T awaitResult(Future<T> future) throws IOException {
    try {
      return future.get();
    } catch (InterruptedException e) {
      throw restoreInterruptAndCreateException();
    } catch (CancellationException e) {
      throw new IOException("the daemon is stopping", e);
    } catch (ExecutionException e) {
      Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
      throw cause instanceof IOException failure
          ? failure
          : new IOException(cause.getMessage(), cause);
    }
  }

  private static InterruptedIOException restoreInterruptAndCreateException() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException("the daemon is stopping");
  }
}
