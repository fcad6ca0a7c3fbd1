package io.ssyncd.source.recent;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.source.program.ProgramFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@code conntrack -E -e NEW} to learn about new network flows in this network namespace. Any
 * output is a hint that the xt_recent tables may have changed. Thread-safe; callers never block.
 *
 * <p>The output is not parsed, and at most 8 KB are read every 20 ms. At higher rates, conntrack
 * blocks and loses events. That is harmless, because the tables are also polled.
 *
 * <p>conntrack needs CAP_NET_ADMIN and the kernel module nf_conntrack_netlink. It is not run if its
 * file is world-writable; see {@link ProgramFile}.
 *
 * <p>If conntrack exits, it is restarted with a backoff from one second to one minute. If it
 * ignores SIGTERM when stopped, it is killed together with its descendants. The same happens if the
 * daemon is killed.
 */
final class ConntrackEvents {
  static final int READ_BYTES = 8 * 1024;

  private static final long BETWEEN_READS_MS = 20;
  private static final Duration INITIAL_BACKOFF = Duration.ofSeconds(1);
  private static final Duration MAX_BACKOFF = Duration.ofMinutes(1);

  /** The restart backoff is reset after conntrack has run for this long. */
  private static final long BACKOFF_RESET_NANOS = TimeUnit.MINUTES.toNanos(1);

  /**
   * How long conntrack must have been running before its output proves that it works. Earlier
   * output may be an error message from a failed start.
   */
  private static final long STARTUP_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long EXIT_TIMEOUT_MS = 1_000;
  private static final int MAX_ERROR_CHARS = 200;
  private static final String CODE = KernelWarning.CONNTRACK_FAILED.code();
  private static final Logger log = LoggerFactory.getLogger(ConntrackEvents.class);

  private final Conntrack config;
  private final SourceHealth health;
  private final AtomicLong hints = new AtomicLong();
  private final AtomicLong restarts = new AtomicLong();

  /**
   * Whether conntrack has ever reported an event. The output is not parsed, so any output counts.
   * However, if conntrack exits right after starting, its output is taken to be an error message.
   */
  private volatile boolean receivedEvent;

  private boolean absenceLogged;
  private @Nullable Supervisor current;

  ConntrackEvents(Conntrack config, SourceHealth health) {
    this.config = config;
    this.health = health;
  }

  /**
   * Starts conntrack, if it is enabled and installed.
   *
   * @param onConntrackOutput called on the reader thread after each read of conntrack's output
   */
  synchronized void start(Runnable onConntrackOutput) {
    stop();
    Optional<Path> tool = config.findProgram();
    if (tool.isPresent()) {
      Supervisor run = new Supervisor(tool.get(), onConntrackOutput);
      current = run;
      Threads.startDaemon("conntrack-events", run);
    } else if (config.wanted() && !absenceLogged) {
      absenceLogged = true;
      log.info(
          "The conntrack program is not installed, so new clients are detected only by the periodic"
              + " scan of the xt_recent tables.");
    }
  }

  /** Stops reading events and sends SIGTERM to conntrack. */
  synchronized void stop() {
    if (current != null) {
      current.stop();
      current = null;
    }
  }

  synchronized boolean isRunning() {
    return current != null && current.isAlive();
  }

  /**
   * Returns whether conntrack is running, is past its startup period, and has never reported a
   * flow.
   */
  synchronized boolean isRunningButSilent() {
    Supervisor run = current;
    return run != null
        && !receivedEvent
        && run.isAlive()
        && System.nanoTime() - run.began > STARTUP_PERIOD_NANOS;
  }

  /** Returns the number of reads that yielded conntrack output since the daemon started. */
  long outputChunkCount() {
    return hints.get();
  }

  /** Returns how often conntrack exited unexpectedly or failed to start. */
  long restartCount() {
    return restarts.get();
  }

  /** Runs conntrack, and restarts it after each exit until stopped. */
  private final class Supervisor implements Runnable {
    private final Path tool;
    private final Runnable onHint;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private @Nullable ConntrackProcess current;
    private String failure = "";
    private volatile long began = System.nanoTime();

    Supervisor(Path tool, Runnable onHint) {
      this.tool = tool;
      this.onHint = onHint;
    }

    synchronized boolean isAlive() {
      return current != null && current.process().isAlive();
    }

    synchronized void stop() {
      stopped.countDown();
      ConntrackProcess now = current;
      if (now != null) {
        now.process().destroy();
        // Kill the process from a timer if it ignores SIGTERM. The reader thread cannot, because it
        // is blocked on the output.
        CompletableFuture.delayedExecutor(EXIT_TIMEOUT_MS, TimeUnit.MILLISECONDS)
            .execute(now::kill);
      }
    }

    private synchronized boolean tryRegisterProcess(ConntrackProcess startedProcess) {
      current = startedProcess;
      return !isStopRequested();
    }

    @Override
    public void run() {
      Backoff backoff = new Backoff(INITIAL_BACKOFF, MAX_BACKOFF);
      try {
        while (true) {
          boolean before = receivedEvent;
          began = System.nanoTime();
          String end = runConntrackUntilExit(began);
          // If conntrack exited right after starting, its output was an error message rather than
          // an event. In that case, reset receivedEvent to its value from before this run.
          receivedEvent &= before || System.nanoTime() - began > STARTUP_PERIOD_NANOS;
          if (isStopRequested()) {
            return;
          }
          restarts.incrementAndGet();
          reportFailure(end);
          if (System.nanoTime() - began >= BACKOFF_RESET_NANOS) {
            backoff.reset();
          }
          if (stopped.await(backoff.nextDelay().toMillis(), TimeUnit.MILLISECONDS)) {
            return;
          }
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      } finally {
        health.clear(CODE);
      }
    }

    private boolean isStopRequested() {
      return stopped.getCount() == 0;
    }

    /** Runs conntrack until it exits, and returns a description of why it exited. */
    private String runConntrackUntilExit(long startNanos) throws InterruptedException {
      String objection = ProgramFile.objection(tool).orElse(null);
      if (objection != null) {
        return objection;
      }
      ConntrackProcess started;
      try {
        started = ConntrackProcess.start(tool);
      } catch (IOException e) {
        return String.valueOf(e.getMessage());
      }
      try {
        String errorText =
            tryRegisterProcess(started)
                ? readEventsUntilProcessExits(started.process(), startNanos)
                : "";
        return errorText.isEmpty() ? describeSilentExit(started.process()) : errorText;
      } finally {
        started.terminate();
      }
    }

    private static String describeSilentExit(Process conntrackProcess) throws InterruptedException {
      return conntrackProcess.waitFor(EXIT_TIMEOUT_MS, TimeUnit.MILLISECONDS)
          ? "the program exited with code " + conntrackProcess.exitValue() + " and printed nothing"
          : "the program closed its output";
    }

    private String readEventsUntilProcessExits(Process conntrackProcess, long startNanos)
        throws InterruptedException {
      byte[] bytes = new byte[READ_BYTES];
      int last = 0;
      try (InputStream output = conntrackProcess.getInputStream()) {
        int count;
        while ((count = output.read(bytes)) > 0) {
          last = count;
          hints.incrementAndGet();
          receivedEvent = true;
          if (System.nanoTime() - startNanos > STARTUP_PERIOD_NANOS) {
            health.clear(CODE);
          }
          onHint.run();
          if (stopped.await(BETWEEN_READS_MS, TimeUnit.MILLISECONDS)) {
            return "";
          }
        }
      } catch (IOException e) {
        return e.toString();
      }
      String line = lastOutputLine(bytes, last);
      return line.isEmpty() ? "" : ClientDataRedactor.markAsPrivateText(line);
    }

    private void reportFailure(String exitReason) {
      String text =
          tool
              + " is not running, so new clients are detected only by the periodic scan of the"
              + " xt_recent tables: "
              + exitReason;
      if (!text.equals(failure)) {
        failure = text;
        log.warn(text);
      }
      if (config.program().isPresent()) {
        health.warn(CODE, "", text);
      }
    }
  }

  /** One conntrack process and its descendants. */
  private record ConntrackProcess(ChildProcess child) {
    static ConntrackProcess start(Path program) throws IOException {
      ConntrackProcess started =
          new ConntrackProcess(
              new ProcessLauncher(List.of(program.toString(), "-E", "-e", "NEW"))
                  .mergeErrorsIntoOutput()
                  .killWhenThisProcessEnds()
                  .start());
      // Kill any remaining descendants when the process exits. The configured program may be a
      // wrapper script, whose child would keep the output pipe open and block the reader thread.
      CompletableFuture<Void> unused =
          started.process().onExit().thenAcceptAsync(ended -> started.killRemainingDescendants());
      started.process().getOutputStream().close();
      return started;
    }

    Process process() {
      return child.process();
    }

    void terminate() throws InterruptedException {
      process().destroy();
      if (!process().waitFor(EXIT_TIMEOUT_MS, TimeUnit.MILLISECONDS)) {
        kill();
      }
    }

    void kill() {
      warnIfChildProcessesSurvived(child.tryKillWithTrackedDescendants());
    }

    /**
     * Kills the remaining descendants but leaves the pipe open, because the final error message may
     * still be unread.
     */
    void killRemainingDescendants() {
      warnIfChildProcessesSurvived(child.tryKillRemainingDescendants());
    }

    private static void warnIfChildProcessesSurvived(boolean allChildrenExited) {
      if (!allChildrenExited) {
        log.warn(
            "The conntrack program was killed, but one of its child processes is still running.");
      }
    }
  }

  /**
   * Returns the end of the last output line, with non-printable characters replaced so that it is
   * safe for a terminal.
   */
  private static String lastOutputLine(byte[] bytes, int count) {
    String text = new String(bytes, 0, count, StandardCharsets.US_ASCII).strip();
    String line = text.substring(text.lastIndexOf('\n') + 1);
    return line.substring(Math.max(0, line.length() - MAX_ERROR_CHARS)).replaceAll("[^ -~]", "?");
  }
}
