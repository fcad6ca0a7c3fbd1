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
 * Hears from {@code conntrack -E -e NEW} that new flows have come, of this network namespace alone:
 * a hint that tables may have changed, nothing more. What the tool prints is not understood, not
 * even read beyond 8 KB in 20 ms: it waits then, and loses events, which costs nobody anything, for
 * the tables are looked at all the same.
 *
 * <p>A tool that ends is started again after a second, and after up to a minute if it keeps ending:
 * it needs CAP_NET_ADMIN and the kernel's nf_conntrack_netlink. One that everybody on this host can
 * change is not run, see {@link ProgramFile}. One that is told to end and does not is killed, and
 * with a tool that is over whatever it started, see {@link Kin}. One that outlives a daemon killed
 * by force ends with the next event, for nobody reads it. Thread-safe; nothing here waits but its
 * own threads.
 */
final class ConntrackEvents {
  /** The most that is read at once. */
  static final int READ_BYTES = 8 * 1024;

  private static final long BETWEEN_READS_MS = 20;
  private static final Duration INITIAL_BACKOFF = Duration.ofSeconds(1);
  private static final Duration MAX_BACKOFF = Duration.ofMinutes(1);

  /** A tool that ran for so long had not come to fail. */
  private static final long GOOD_RUN_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** One that says something after so long is more than a complaint. */
  private static final long WELL_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long TO_END_MS = 1_000;
  private static final int LAST_WORDS = 200;
  private static final String CODE = WarningCatalogue.CONNTRACK_FAILED.code();
  private static final Logger log = LoggerFactory.getLogger(ConntrackEvents.class);

  private final Conntrack config;
  private final SourceHealth health;
  private final AtomicLong hints = new AtomicLong();
  private final AtomicLong restarts = new AtomicLong();

  /** Whether it ever said something and went on. */
  private volatile boolean heard;

  private boolean absenceTold;
  private @Nullable Run current;

  ConntrackEvents(Conntrack config, SourceHealth health) {
    this.config = config;
    this.health = health;
  }

  /**
   * Begins to hear.
   *
   * @param onHint called after each read, by a thread of this object's own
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

  /** Hears nothing more: the tool is told to end. */
  synchronized void stop() {
    Run run = current;
    current = null;
    if (run != null) {
      run.stop();
    }
  }

  /** Whether the tool runs. */
  synchronized boolean running() {
    Run run = current;
    return run != null && run.alive();
  }

  /** Whether the tool listens, has done so for a while, and never heard of anybody. */
  synchronized boolean silent() {
    Run run = current;
    return run != null && !heard && run.alive() && System.nanoTime() - run.began > WELL_NANOS;
  }

  /** How often it said something, since the start of this process. */
  long hints() {
    return hints.get();
  }

  /** How often it ended though nobody had told it to. */
  long restarts() {
    return restarts.get();
  }

  /** From a start to a stop. */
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
        // The reader waits for a word of it, so it is not the one to see that nothing comes.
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
          // What one says that ends at once is a complaint.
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

    /** One run of the tool; how it ended. */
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

  /** One start of the tool, and whatever that starts. */
  private record Tool(ChildProcess child) {
    static Tool start(Path program) throws IOException {
      Tool started =
          new Tool(
              new ProcessLauncher(List.of(program.toString(), "-E", "-e", "NEW"))
                  .mergeErrorsIntoOutput()
                  .trackDescendants()
                  .start());
      // A child of a wrapper keeps the pipe open, silently, and the reader waiting.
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

    /** Its last words may not have been read yet. */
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

  /** The last line, without what a terminal would take for a command. */
  private static String lastWords(byte[] bytes, int count) {
    String text = new String(bytes, 0, count, StandardCharsets.US_ASCII).strip();
    String line = text.substring(text.lastIndexOf('\n') + 1);
    return line.substring(Math.max(0, line.length() - LAST_WORDS)).replaceAll("[^ -~]", "?");
  }
}
