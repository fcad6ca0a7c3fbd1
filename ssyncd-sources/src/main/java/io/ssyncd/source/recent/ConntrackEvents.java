package io.ssyncd.source.recent;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.source.program.Kin;
import io.ssyncd.source.program.ProgramFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@code conntrack -E -e NEW} and treats any output as a hint that the xt_recent tables may
 * have changed. Only flows in this network namespace are seen. The output is not parsed, and at
 * most 8 KB are read every 20 ms. Beyond that, conntrack blocks and loses events, which is harmless
 * because the tables are also polled.
 *
 * <p>If conntrack exits, it is restarted with a backoff from one second to one minute. It needs
 * CAP_NET_ADMIN and the kernel module nf_conntrack_netlink. A world-writable program is not run;
 * see {@link ProgramFile}. A process that ignores SIGTERM is killed, as are its descendants; see
 * {@link Kin}. If the daemon is killed, conntrack exits at the next event because its pipe is
 * broken. Thread-safe; callers never block.
 */
final class ConntrackEvents {
  /** The maximum number of bytes per read of conntrack's output. */
  static final int READ_BYTES = 8 * 1024;

  private static final long BETWEEN_READS_MS = 20;
  private static final Duration INITIAL_BACKOFF = Duration.ofSeconds(1);
  private static final Duration MAX_BACKOFF = Duration.ofMinutes(1);

  /** The restart backoff is reset after conntrack has run for this long. */
  private static final long GOOD_RUN_NANOS = TimeUnit.MINUTES.toNanos(1);

  /**
   * Output within this time after the start may be an error message. Later output shows that
   * conntrack works.
   */
  private static final long WELL_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long TO_END_MS = 1_000;
  private static final int LAST_WORDS = 200;
  private static final String CODE = WarningCatalogue.CONNTRACK_FAILED.code();
  private static final Logger log = LoggerFactory.getLogger(ConntrackEvents.class);

  private final Conntrack config;
  private final SourceHealth health;
  private final AtomicLong hints = new AtomicLong();
  private final AtomicLong restarts = new AtomicLong();

  /** Whether conntrack has ever printed output without exiting right afterwards. */
  private volatile boolean heard;

  private boolean absenceTold;
  private @Nullable Run current;

  ConntrackEvents(Conntrack config, SourceHealth health) {
    this.config = config;
    this.health = health;
  }

  /**
   * Starts conntrack, if it is enabled and installed.
   *
   * @param onHint called on the reader thread after each read of conntrack's output
   */
  synchronized void start(Runnable onHint) {
    stop();
    Optional<Path> tool = config.tool();
    if (tool.isPresent()) {
      Run run = new Run(tool.get(), onHint);
      current = run;
      Threads.startDaemon("conntrack-events", run);
    } else if (config.wanted() && !absenceTold) {
      absenceTold = true;
      log.info(
          "The conntrack program is not installed, so new clients are detected only by the periodic"
              + " scan of the xt_recent tables.");
    }
  }

  /** Stops reading events and sends SIGTERM to conntrack. */
  synchronized void stop() {
    Run run = current;
    current = null;
    if (run != null) {
      run.stop();
    }
  }

  /** Returns whether the conntrack process is alive. */
  synchronized boolean running() {
    Run run = current;
    return run != null && run.alive();
  }

  /**
   * Returns whether conntrack is running, is past its startup period, and has never reported a
   * flow.
   */
  synchronized boolean silent() {
    Run run = current;
    return run != null && !heard && run.alive() && System.nanoTime() - run.began > WELL_NANOS;
  }

  /** Returns the number of reads that yielded conntrack output since the daemon started. */
  long hints() {
    return hints.get();
  }

  /** Returns how often conntrack exited unexpectedly or failed to start. */
  long restarts() {
    return restarts.get();
  }

  /** Runs conntrack, and restarts it after each exit until stopped. */
  private final class Run implements Runnable {
    private final Path tool;
    private final Runnable onHint;
    private final Semaphore stopped = new Semaphore(0);
    private @Nullable Tool current;
    private boolean over;
    private String failure = "";
    private volatile long began = System.nanoTime();

    Run(Path tool, Runnable onHint) {
      this.tool = tool;
      this.onHint = onHint;
    }

    synchronized boolean alive() {
      Tool now = current;
      return now != null && now.process().isAlive();
    }

    synchronized void stop() {
      over = true;
      stopped.release();
      Tool now = current;
      if (now != null) {
        now.process().destroy();
        // Kill the process from a timer if it ignores SIGTERM. The reader thread cannot, because it
        // is blocked on the output.
        CompletableFuture.delayedExecutor(TO_END_MS, TimeUnit.MILLISECONDS).execute(now::kill);
      }
    }

    private synchronized boolean begin(Tool started) {
      current = started;
      return !over;
    }

    @Override
    public void run() {
      Backoff backoff = new Backoff(INITIAL_BACKOFF, MAX_BACKOFF);
      try {
        while (true) {
          boolean before = heard;
          began = System.nanoTime();
          String end = once(began);
          // If conntrack exited right after starting, its output was an error message rather than
          // an event.
          heard &= before || System.nanoTime() - began > WELL_NANOS;
          if (isOver()) {
            return;
          }
          restarts.incrementAndGet();
          failed(end);
          if (System.nanoTime() - began >= GOOD_RUN_NANOS) {
            backoff.reset();
          }
          if (stopped.tryAcquire(backoff.next().toMillis(), TimeUnit.MILLISECONDS)) {
            return;
          }
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      } finally {
        health.clear(CODE);
      }
    }

    private synchronized boolean isOver() {
      return over;
    }

    /** Runs conntrack until it exits, and returns a description of why it exited. */
    private String once(long began) throws InterruptedException {
      String objection = ProgramFile.objection(tool).orElse(null);
      if (objection != null) {
        return objection;
      }
      Tool started;
      try {
        started = Tool.start(tool);
      } catch (IOException e) {
        return String.valueOf(e.getMessage());
      }
      try {
        String words = begin(started) ? hear(started.process(), began) : "";
        return words.isEmpty() ? silence(started.process()) : words;
      } finally {
        started.end();
      }
    }

    private static String silence(Process from) throws InterruptedException {
      return from.waitFor(TO_END_MS, TimeUnit.MILLISECONDS)
          ? "the program exited with code " + from.exitValue() + " and printed nothing"
          : "the program closed its output";
    }

    private String hear(Process from, long began) throws InterruptedException {
      byte[] bytes = new byte[READ_BYTES];
      int last = 0;
      try (InputStream output = from.getInputStream()) {
        int count;
        while ((count = output.read(bytes)) > 0) {
          last = count;
          hints.incrementAndGet();
          heard = true;
          if (System.nanoTime() - began > WELL_NANOS) {
            health.clear(CODE);
          }
          onHint.run();
          if (stopped.tryAcquire(BETWEEN_READS_MS, TimeUnit.MILLISECONDS)) {
            stopped.release();
            return "";
          }
        }
      } catch (IOException e) {
        return e.toString();
      }
      return lastWords(bytes, last);
    }

    private void failed(String end) {
      String text =
          tool
              + " is not running, so new clients are detected only by the periodic scan of the"
              + " xt_recent tables: "
              + end;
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
  private record Tool(ChildProcess child) {
    static Tool start(Path program) throws IOException {
      Tool started =
          new Tool(
              new ProcessLauncher(List.of(program.toString(), "-E", "-e", "NEW"))
                  .mergeErrorsIntoOutput()
                  .trackDescendants()
                  .start());
      // If a wrapper script exits, its child could keep the pipe open and block the reader thread,
      // so kill the orphans.
      CompletableFuture<Void> unused =
          started.process().onExit().thenAcceptAsync(ended -> started.tidyUp());
      started.process().getOutputStream().close();
      return started;
    }

    Process process() {
      return child.process();
    }

    void end() throws InterruptedException {
      process().destroy();
      if (!process().waitFor(TO_END_MS, TimeUnit.MILLISECONDS)) {
        kill();
      }
    }

    void kill() {
      say(child.kill());
    }

    /**
     * Kills the remaining descendants but leaves the pipe open, because the final error message may
     * still be unread.
     */
    void tidyUp() {
      say(child.killOrphans());
    }

    private static void say(boolean allGone) {
      if (!allGone) {
        log.warn(
            "The conntrack program was killed, but one of its child processes is still running.");
      }
    }
  }

  /**
   * Returns the end of the last output line, with non-printable characters replaced so that it is
   * safe for a terminal.
   */
  private static String lastWords(byte[] bytes, int count) {
    String text = new String(bytes, 0, count, StandardCharsets.US_ASCII).strip();
    String line = text.substring(text.lastIndexOf('\n') + 1);
    return line.substring(Math.max(0, line.length() - LAST_WORDS)).replaceAll("[^ -~]", "?");
  }
}
