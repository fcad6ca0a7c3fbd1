package io.ssyncd.embed;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The future that all callers of {@link Lease#lost} share. One caller's timeout or cancellation
 * must not hide the loss from the others. A copy for each call would instead leak if a caller
 * polls.
 */
final class LossSignal extends CompletableFuture<Void> {
  /** Runs the continuations, which may block. */
  void signal() {
    super.complete(null);
  }

  @Override
  public boolean complete(Void value) {
    return false;
  }

  @Override
  public boolean completeExceptionally(Throwable error) {
    return false;
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    return false;
  }

  @Override
  public CompletableFuture<Void> orTimeout(long timeout, TimeUnit unit) {
    return copy().orTimeout(timeout, unit);
  }

  @Override
  public CompletableFuture<Void> completeOnTimeout(Void value, long timeout, TimeUnit unit) {
    return copy().completeOnTimeout(value, timeout, unit);
  }
}
