package io.ssyncd.log.concurrent;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Extracts the underlying exception from the {@code CompletionException} or {@code
 * ExecutionException} of a failed future.
 */
public final class FailureCause {
  private FailureCause() {}

  public static Throwable unwrap(@Nullable Throwable error) {
    Throwable cause = error == null ? null : error.getCause();
    if (cause != null
        && (error instanceof CompletionException || error instanceof ExecutionException)) {
      return cause;
    }
    return error == null
        ? new IllegalStateException("the operation failed without reporting a cause")
        : error;
  }

  /** Returns the exception's message, or its class name if it has none. */
  public static String messageOf(Throwable cause) {
    String message = cause.getMessage();
    return message == null ? cause.toString() : message;
  }
}
