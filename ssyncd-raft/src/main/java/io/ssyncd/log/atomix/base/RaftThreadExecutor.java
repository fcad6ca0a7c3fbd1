package io.ssyncd.log.atomix.base;

import io.atomix.protocols.raft.impl.RaftContext;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Runs tasks on the Raft thread, to which all of the Raft server's state is confined. */
public final class RaftThreadExecutor {
  private final RaftContext context;

  public RaftThreadExecutor(RaftContext context) {
    this.context = context;
  }

  /**
   * Runs a task on the Raft thread and waits for it.
   *
   * @throws TimeoutException if the task does not finish in time, or never starts because the
   *     thread has stopped
   * @throws IllegalStateException if the task throws, with that exception as the cause
   */
  public void runAndWait(Runnable task, Duration timeout) throws TimeoutException {
    CompletableFuture<Void> done = CompletableFuture.runAsync(task, context.getThreadContext());
    try {
      done.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted", e);
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    }
  }
}
