package io.ssyncd.source.readiness;

import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.table.TableView;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a failover readiness check periodically on its own thread, so that callers only read the
 * latest result and never block. The thread starts with the first call of {@link
 * #currentReadiness}. Thread-safe.
 *
 * <p>A new problem is reported once two consecutive checks have found one, because a firewall
 * reload is often not atomic. A recovery is reported at once.
 */
public final class ReadinessPoller implements AutoCloseable {
  /** The default pause between two checks. */
  public static final Duration INTERVAL = Duration.ofMillis(400);

  /** If a check runs for longer than this, the member is reported as not ready. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /**
   * Prevents a pause of the entire process from causing a {@link #TIMEOUT}. A check's running time
   * is measured by adding up the gaps between calls of {@link #currentReadiness}. Each gap is
   * capped at this value, because a longer gap means that the process was paused.
   */
  private static final long MAX_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /**
   * The pause after a check is at least this many times its CPU time, so checks use at most about
   * 5% of one core.
   */
  static final int PAUSE_TO_CPU_RATIO = 20;

  private static final Logger log = LoggerFactory.getLogger(ReadinessPoller.class);

  /**
   * A readiness check of the host. Both methods are called only on the poller's thread, and may
   * block.
   */
  @FunctionalInterface
  public interface Check extends Closeable {
    /** Returns the current readiness. An exception makes the member not ready. */
    Readiness run(TableView replicatedState) throws IOException, InterruptedException;

    @Override
    default void close() throws IOException {}
  }

  private final MemberRuntime runtime;
  private final String subject;
  private final Check check;
  private final Duration interval;
  private final Duration timeout;
  private final Pacer pacer;

  // The following fields are guarded by this object's monitor.
  private @Nullable TableView table;
  private @Nullable Readiness reported;
  private boolean lastWasProblem;
  private boolean closed;
  private boolean checking;
  private long checkingNanos;
  private long lastGetNanos;

  /**
   * Creates a poller that is not running yet.
   *
   * @param subject what is checked, for messages, such as "the nftables maps"
   */
  public ReadinessPoller(String subject, Duration interval, Check check) {
    this(MemberRuntime.system(), subject, interval, check);
  }

  /** Creates a poller that gets its thread and its clocks from the given runtime. */
  public ReadinessPoller(MemberRuntime runtime, String subject, Duration interval, Check check) {
    this(runtime, subject, interval, TIMEOUT, PAUSE_TO_CPU_RATIO, check);
  }

  /**
   * Creates a poller that always pauses for exactly the given interval between checks. By default,
   * a poller pauses longer after an expensive check. That would delay a check that must detect a
   * failure quickly.
   */
  public static ReadinessPoller withFixedInterval(String subject, Duration interval, Check check) {
    return new ReadinessPoller(MemberRuntime.system(), subject, interval, TIMEOUT, 0, check);
  }

  ReadinessPoller(
      MemberRuntime runtime,
      String subject,
      Duration interval,
      Duration timeout,
      int pausePerCost,
      Check check) {
    this.runtime = runtime;
    this.pacer = new Pacer(pausePerCost, interval);
    this.subject = subject;
    this.interval = interval;
    this.timeout = timeout;
    this.check = check;
  }

  /**
   * Returns the result of the latest check. Until the first check has finished, the member is
   * reported as catching up. Never blocks.
   */
  public synchronized Readiness currentReadiness(TableView replicatedState) {
    long now = runtime.nanoTime();
    if (table == null) {
      runtime.start("ssyncd-readiness of " + subject, this::runChecksUntilClosed);
    } else if (checking) {
      checkingNanos += Math.min(MAX_GAP_NANOS, now - lastGetNanos);
    }
    table = replicatedState;
    lastGetNanos = now;
    Readiness last =
        Objects.requireNonNullElseGet(
            reported,
            () ->
                Readiness.catchingUp(
                    "the first readiness check of " + subject + " is running", 0, interval));
    return checkingNanos > timeout.toNanos()
        ? last.worseOf(
            Readiness.notReady("the readiness check of " + subject + " does not finish in time"))
        : last;
  }

  private void runChecksUntilClosed() {
    try (check) {
      long pauseNanos = 0;
      while (pauseUnlessClosed(pauseNanos)) {
        long before = runtime.threadCpuNanos();
        boolean first = storeCheckResult(runCheckSafely(beginCheck()));
        // To limit CPU use, pause longer after a check that used more CPU time. Ignore the CPU time
        // of the first check, because it includes class loading.
        long cost = first ? 0 : runtime.threadCpuNanos() - before;
        pauseNanos = pacer.pauseNanos(cost);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException e) {
      log.warn(
          "The readiness check of {} could not release its resources: {}", subject, e.toString());
    }
  }

  /** Returns false if the poller is closed before the pause ends. */
  private synchronized boolean pauseUnlessClosed(long pauseNanos) throws InterruptedException {
    long deadline = runtime.nanoTime() + pauseNanos;
    for (long left = pauseNanos; left > 0 && !closed; left = deadline - runtime.nanoTime()) {
      runtime.waitOn(this, Duration.ofNanos(left));
    }
    return !closed;
  }

  private Readiness runCheckSafely(TableView replicatedState) throws InterruptedException {
    try {
      return check.run(replicatedState);
    } catch (IOException | RuntimeException | LinkageError e) {
      // The exception's message could contain paths or client data, so only the log gets it.
      Readiness failed = Readiness.notReady("the check of " + subject + " failed; see the log");
      if (!failed.equals(cachedReadiness())) {
        log.error("The readiness check of {} failed. This member is not ready.", subject, e);
      }
      return failed;
    }
  }

  private synchronized @Nullable Readiness cachedReadiness() {
    return reported;
  }

  private synchronized TableView beginCheck() {
    checking = true;
    return Objects.requireNonNull(table);
  }

  /** Stores the result of a check, and returns whether it was the first result. */
  private synchronized boolean storeCheckResult(Readiness result) {
    boolean first = reported == null;
    if (first || lastWasProblem || !result.isProblem()) {
      reported = result;
    }
    lastWasProblem = result.isProblem();
    checking = false;
    checkingNanos = 0;
    return first;
  }

  /** Makes the polling thread exit after its current check. Does not wait for the thread. */
  @Override
  public synchronized void close() {
    closed = true;
    runtime.wakeAll(this);
  }
}
