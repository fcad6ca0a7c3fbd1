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
final class Waits {
  private static final Duration LOOK = Duration.ofMillis(20);

  private Waits() {}

  /** Polls a condition, and returns whether it became true before the timeout. */
  static boolean until(BooleanSupplier condition, Duration most) throws InterruptedIOException {
    long began = System.nanoTime();
    try {
      while (!condition.getAsBoolean()) {
        if (System.nanoTime() - began > most.toNanos()) {
          return false;
        }
        Thread.sleep(LOOK.toMillis());
      }
      return true;
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  static <T> T result(Future<T> future) throws IOException {
    try {
      return future.get();
    } catch (InterruptedException e) {
      throw interrupted();
    } catch (CancellationException e) {
      throw new IOException("the daemon is stopping", e);
    } catch (ExecutionException e) {
      Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
      throw cause instanceof IOException failure
          ? failure
          : new IOException(cause.getMessage(), cause);
    }
  }

  private static InterruptedIOException interrupted() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException("the daemon is stopping");
  }
}
