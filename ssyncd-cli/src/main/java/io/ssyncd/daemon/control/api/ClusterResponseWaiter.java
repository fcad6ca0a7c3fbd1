package io.ssyncd.daemon.control.api;

import com.google.common.base.Throwables;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** Waits for the result of an asynchronous cluster request. */
public final class ClusterResponseWaiter {
  /**
   * How long a command waits for its change to be committed to the Raft log. A commit normally
   * takes milliseconds, so a timeout indicates that there is no quorum.
   */
  private static final long COMMIT_TIMEOUT_SECONDS = 10;

  private static final long PROGRESS_INTERVAL_MS = 500;

  private ClusterResponseWaiter() {}

  /**
   * Waits at most {@value #COMMIT_TIMEOUT_SECONDS} s for the result.
   *
   * @throws LogUnavailableException if the request failed or its outcome is unknown
   * @throws IllegalArgumentException if the request is invalid
   */
  public static <T> T awaitClusterResponse(CompletableFuture<T> future)
      throws InterruptedException, UnknownFarmException, LogUnavailableException {
    return awaitWithCommitTimeout(future, 0);
  }

  /**
   * Waits for a leadership transfer, and sends the client a progress message every second.
   *
   * @param extraHandoverTime the time to wait in addition to the commit timeout; see {@link
   *     OptionalServiceControl#extraTimeForLeadershipTransfer}
   * @throws IOException if the client has disconnected
   */
  public static void awaitLeadershipTransfer(
      CompletableFuture<Void> transfer, Duration extraHandoverTime, ControlResponse reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    CountDownLatch finished = new CountDownLatch(1);
    var unused = transfer.whenComplete((done, failure) -> finished.countDown());
    for (long left = extraHandoverTime.toSeconds();
        left > 0 && !finished.await(1, TimeUnit.SECONDS);
        left--) {
      reply.sendProgress("waiting for the new leader to receive the datasets");
    }
    awaitWithCommitTimeout(transfer, extraHandoverTime.toSeconds());
  }

  private static <T> T awaitWithCommitTimeout(
      CompletableFuture<T> future, long secondsAlreadyWaited)
      throws InterruptedException, UnknownFarmException, LogUnavailableException {
    try {
      return future.get(COMMIT_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      throw new LogUnavailableException(
          "the cluster did not respond within "
              + (secondsAlreadyWaited + COMMIT_TIMEOUT_SECONDS)
              + " s; the request may still take effect later",
          e);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof UnknownFarmException unknown) {
        throw unknown;
      }
      throw rethrowOrWrap(e, "a request to the cluster failed");
    }
  }

  /**
   * Waits without a timeout, and sends progress messages. The operation continues even if the
   * client disconnects.
   *
   * @throws IOException if the client has disconnected
   */
  public static <T> T awaitWithProgress(
      Future<T> operation, Supplier<String> progress, ControlResponse reply)
      throws IOException, InterruptedException, ExecutionException {
    while (true) {
      try {
        return operation.get(PROGRESS_INTERVAL_MS, TimeUnit.MILLISECONDS);
      } catch (TimeoutException notYet) {
        reply.sendProgress(progress.get());
      }
    }
  }

  /**
   * Throws the cause if it is an expected failure, such as an invalid request or an I/O error, so
   * that the dispatcher can report it to the client. Any other cause is a bug.
   *
   * @return an IllegalStateException that wraps the unexpected cause, for the caller to throw
   */
  public static IllegalStateException rethrowOrWrap(ExecutionException failure, String bugMessage)
      throws LogUnavailableException {
    Throwable cause = failure.getCause() == null ? failure : failure.getCause();
    Throwables.throwIfInstanceOf(cause, IllegalArgumentException.class);
    Throwables.throwIfInstanceOf(cause, LogUnavailableException.class);
    if (cause instanceof IOException) {
      // This IOException came from the disk or from another member. Convert it to another exception
      // type, because callers interpret an IOException as a disconnected control client.
      throw new LogUnavailableException(String.valueOf(cause.getMessage()), cause);
    }
    return new IllegalStateException(bugMessage, cause);
  }
}
