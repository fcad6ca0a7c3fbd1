package io.ssyncd.files.cluster;

import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The collaborators that all file sets of this member share.
 *
 * @param self this member's name
 */
record SharedFileSetDependencies(
    ClusterLink link,
    String self,
    FileSetVersionTable table,
    FileSetContentStore contents,
    FileSetBlobFetcher blobFetcher,
    FileSetCounters counters,
    FileSetTimings timings) {
  /** The timeout for requests to other members. It exceeds the Raft log's own request timeout. */
  private static final int TIMEOUT_SECONDS = 15;

  /**
   * Waits until this member has applied all committed log entries (Raft paper, section 8). The
   * version table may otherwise be stale, during the log replay after a restart or in a network
   * partition.
   */
  void awaitReadBarrier() throws IOException {
    long unused = await(link.barrier());
  }

  /**
   * Waits for a response from another member.
   *
   * @throws IOException if the request fails or times out
   */
  static <T> T await(CompletableFuture<T> response) throws IOException {
    try {
      return response.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the daemon is stopping");
    } catch (ExecutionException e) {
      throw new IOException(errorMessage(e), e);
    } catch (TimeoutException e) {
      throw new IOException("the request timed out after " + TIMEOUT_SECONDS + " s", e);
    }
  }

  /**
   * Runs an operation and completes the future with its result. A failure completes the future with
   * the original, unwrapped exception, because its message is shown to operators, also on another
   * member.
   */
  static <T> void completeWith(CompletableFuture<T> future, Callable<T> operation) {
    try {
      future.complete(operation.call());
    } catch (Exception e) {
      future.completeExceptionally(e);
    }
  }

  /** Returns the error message for a failure, after unwrapping the exceptions that futures add. */
  static String errorMessage(@Nullable Throwable error) {
    Throwable cause = FailureCause.unwrap(error);
    return cause.getMessage() == null ? cause.toString() : ErrorText.describe(cause);
  }

  /**
   * Returns why a request to {@code member} failed, for a message that already names the member.
   * Removes the transport's prefixes and the class names of wrapped exceptions.
   */
  static String remoteErrorMessage(String member, @Nullable Throwable error) {
    String name = Pattern.quote(member);
    String prefix = name + "|the request failed on " + name + "|java\\.[\\w.]+Exception";
    return errorMessage(error).replaceFirst("^((" + prefix + "): )+", "");
  }
}
