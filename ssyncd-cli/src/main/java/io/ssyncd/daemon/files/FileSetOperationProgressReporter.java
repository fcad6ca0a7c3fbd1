package io.ssyncd.daemon.files;

import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSets;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** Waits for a file set operation and sends progress messages to the client. */
final class FileSetOperationProgressReporter {
  private static final long PROGRESS_INTERVAL_MS = 500;

  private FileSetOperationProgressReporter() {}

  /**
   * Waits until the operation completes. The operation continues even if the client disconnects.
   *
   * @throws FileSetRefusedException if the operation was rejected
   * @throws LogUnavailableException if the operation is temporarily impossible
   * @throws IOException if the client has disconnected
   */
  static <T> T awaitWhileSendingProgress(
      CompletableFuture<T> operation, Supplier<String> progress, ControlResponse reply)
      throws IOException, InterruptedException, FileSetRefusedException, LogUnavailableException {
    while (true) {
      try {
        return operation.get(PROGRESS_INTERVAL_MS, TimeUnit.MILLISECONDS);
      } catch (TimeoutException notYet) {
        reply.sendProgress(progress.get());
      } catch (ExecutionException e) {
        throw rethrowOrWrap(e.getCause() == null ? e : e.getCause());
      }
    }
  }

  /**
   * Throws {@code cause} if it is an expected failure, such as a rejection or an I/O error, so that
   * the handler can report it to the client. Any other cause is a bug.
   *
   * @return an IllegalStateException that wraps the unexpected cause, for the caller to throw
   */
  private static IllegalStateException rethrowOrWrap(Throwable cause)
      throws FileSetRefusedException, LogUnavailableException {
    if (cause instanceof FileSetRefusedException refused) {
      throw refused;
    }
    if (cause instanceof LogUnavailableException unavailable) {
      throw unavailable;
    }
    if (cause instanceof IllegalArgumentException misuse) {
      throw misuse;
    }
    if (cause instanceof IOException failed) {
      // This IOException came from the disk or from another member. Convert it to another exception
      // type, because callers interpret an IOException as a disconnected control client.
      throw new LogUnavailableException(String.valueOf(failed.getMessage()), failed);
    }
    return new IllegalStateException("a file set command failed unexpectedly", cause);
  }

  /**
   * Returns a progress message for the distribution of a new file set version. The message names
   * the current stage and the members that have not finished.
   */
  static String describeProgress(FileSets sets, String name) {
    FileSetStatus status =
        sets.status().stream()
            .filter(each -> each.set().name().equals(name))
            .findFirst()
            .orElse(null);
    if (status == null || status.versionBeingRolledOut() == null) {
      return "reading the files";
    }
    List<String> pendingMembers =
        status.members().stream()
            .filter(member -> member.reachable() && !member.mismatchReason().isEmpty())
            .map(member -> member.name() + " (" + member.mismatchReason() + ")")
            .toList();
    String stage =
        switch (status.versionBeingRolledOut().state()) {
          case STAGED -> "members are fetching and checking the new version of the file set";
          case LIVE -> "members are reloading their services one at a time";
          default -> "the change to the file set is complete";
        };
    return pendingMembers.isEmpty() ? stage : stage + ": " + String.join("; ", pendingMembers);
  }
}
