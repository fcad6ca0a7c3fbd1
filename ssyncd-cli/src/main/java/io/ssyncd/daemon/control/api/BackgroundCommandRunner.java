package io.ssyncd.daemon.control.api;

import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;

/**
 * Runs control commands that can take hours. Each runs on its own thread while the client receives
 * progress messages, which prevent its timeout. A client that disconnects frees its control
 * connection but does not cancel the command.
 */
public final class BackgroundCommandRunner {

  private final String subject;
  private final int maxConcurrent;
  private final Predicate<IOException> isRefusal;
  private final ExecutorService threads;

  /**
   * @param subject names the commands in messages, such as "dataset"
   * @param isRefusal selects the failures that a retry cannot repair
   */
  public BackgroundCommandRunner(
      String subject, int maxConcurrent, Predicate<IOException> isRefusal) {
    this.subject = subject;
    this.maxConcurrent = maxConcurrent;
    this.isRefusal = isRefusal;
    this.threads =
        new ThreadPoolExecutor(
            0,
            maxConcurrent,
            0,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            Threads.daemonFactory("ssyncd-" + subject + "-command"));
  }

  /** Waits for the command, and completes the reply with its result or failure. */
  public <T extends Record> void run(
      Callable<T> command, ToIntFunction<? super T> exitCode, ControlResponse reply)
      throws IOException, InterruptedException {
    try {
      T result =
          ClusterResponseWaiter.awaitWithProgress(
              threads.submit(command),
              () -> "waiting for the " + subject + " command to finish",
              reply);
      reply.sendResult(exitCode.applyAsInt(result), result);
    } catch (RejectedExecutionException e) {
      reply.sendError(
          ExitCode.TRY_AGAIN,
          maxConcurrent + " " + subject + " commands are already running. Try again later");
    } catch (ExecutionException e) {
      if (!(e.getCause() instanceof IOException failure)) {
        throw new IllegalStateException(
            "a " + subject + " command failed unexpectedly", e.getCause());
      }
      reply.sendError(
          isRefusal.test(failure) ? ExitCode.REFUSED : ExitCode.TRY_AGAIN,
          Objects.requireNonNullElse(failure.getMessage(), failure.toString()));
    }
  }
}
