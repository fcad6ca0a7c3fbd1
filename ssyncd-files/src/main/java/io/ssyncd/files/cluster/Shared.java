package io.ssyncd.files.cluster;

import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.ClusterLink;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What all sets of this host use.
 *
 * @param self this member's name
 */
record Shared(
    ClusterLink link,
    String self,
    VersionTable table,
    Contents contents,
    Fetch fetch,
    Counters counters,
    Tuning tuning) {
  /** Longer than the log waits for an answer. */
  private static final int MOST_SECONDS = 15;

  /**
   * Waits until the table is as new as anybody's. After a restart the log is applied once more, and
   * shows what was current long ago; and who is cut off knows no better.
   */
  void catchUp() throws IOException {
    long unused = await(link.barrier());
  }

  /** Waits for what other members say; what they refuse is an {@link IOException}. */
  static <T> T await(CompletableFuture<T> answer) throws IOException {
    try {
      return answer.get(MOST_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the daemon is stopping");
    } catch (ExecutionException e) {
      throw new IOException(reason(e), e);
    } catch (TimeoutException e) {
      throw new IOException("the request timed out after " + MOST_SECONDS + " s", e);
    }
  }

  /** What a future failed with, without what futures wrap around it. */
  static Throwable cause(@Nullable Throwable error) {
    Throwable cause = error == null ? null : error.getCause();
    if (cause != null
        && (error instanceof CompletionException || error instanceof ExecutionException)) {
      return cause;
    }
    return error == null
        ? new IllegalStateException("the operation failed for an unknown reason")
        : error;
  }

  /** The same in words. */
  static String reason(@Nullable Throwable error) {
    Throwable cause = cause(error);
    return cause.getMessage() == null ? cause.toString() : ErrorText.of(cause);
  }

  /**
   * Returns why a request to {@code member} failed, for a message that already names the member.
   * Removes the transport's prefixes and the exception class names that older releases send.
   */
  static String reasonFrom(String member, @Nullable Throwable error) {
    String name = Pattern.quote(member);
    String prefix = name + "( failed)?|the request failed on " + name + "|java\\.[\\w.]+Exception";
    return reason(error).replaceFirst("^((" + prefix + "): )+", "");
  }
}
