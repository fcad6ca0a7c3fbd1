package io.ssyncd.daemon.control.api;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.internal.UnknownFarmException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Waits for the result of an asynchronous cluster request, with a timeout. */
public final class ClusterResponseWaiter {
  /**
   * How long a command waits for its change to be committed to the Raft log. A commit normally
   * takes milliseconds, so a timeout indicates that there is no quorum.
   */
  public static final long COMMIT_TIMEOUT_SECONDS = 10;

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
      Throwable cause = e.getCause() == null ? e : e.getCause();
      if (cause instanceof IllegalArgumentException refused) {
        throw refused;
      }
      if (cause instanceof UnknownFarmException unknown) {
        throw unknown;
      }
      if (cause instanceof LogUnavailableException unavailable) {
        throw unavailable;
      }
      if (cause instanceof IOException) {
        throw new LogUnavailableException(String.valueOf(cause.getMessage()), cause);
      }
      throw new IllegalStateException("a request to the cluster failed", cause);
    }
  }
}
