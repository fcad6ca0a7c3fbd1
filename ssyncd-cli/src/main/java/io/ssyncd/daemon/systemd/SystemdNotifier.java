package io.ssyncd.daemon.systemd;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notifies systemd of readiness, status text, watchdog keep-alives and shutdown, if the daemon runs
 * as a {@code Type=notify} service. A dedicated thread polls the status. If that poll hangs, the
 * keep-alives stop and systemd restarts the daemon.
 */
public final class SystemdNotifier implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SystemdNotifier.class);

  private static final Duration STARTUP_POLL_INTERVAL = Duration.ofMillis(250);
  private static final Duration READY_POLL_INTERVAL = Duration.ofSeconds(5);

  /**
   * Each notification during startup extends systemd's start timeout by this much, regardless of
   * {@code TimeoutStartSec}.
   */
  private static final Duration START_TIMEOUT_EXTENSION = Duration.ofSeconds(30);

  /**
   * Startup time after which the daemon is considered hung and stops extending systemd's start
   * timeout. It is long enough to read a Raft log of any size.
   */
  private static final Duration MAX_STARTUP_TIME = Duration.ofMinutes(15);

  /** How long {@link #close} waits for a pending notification to be sent to systemd. */
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  /**
   * The daemon's status as reported to systemd.
   *
   * @param ready whether dependent units may start
   * @param alive whether the daemon's threads are making progress
   * @param text a one-line status text
   */
  public record DaemonStatusReport(boolean ready, boolean alive, String text) {
    public static DaemonStatusReport starting(String text) {
      return new DaemonStatusReport(/* ready= */ false, /* alive= */ true, text);
    }

    public static DaemonStatusReport running(String text) {
      return new DaemonStatusReport(/* ready= */ true, /* alive= */ true, text);
    }

    /**
     * Returns the status of a daemon whose threads are stuck. This status stops the watchdog
     * keep-alives, so that systemd restarts the daemon.
     */
    public static DaemonStatusReport stalled(String text) {
      return new DaemonStatusReport(/* ready= */ false, /* alive= */ false, text);
    }
  }

  private final @Nullable NotifySocket socket;
  private final Duration pollInterval;
  private final boolean watchdogEnabled;
  private final ScheduledThreadPoolExecutor thread;
  private final long startNanos = System.nanoTime();
  private volatile Supplier<DaemonStatusReport> report =
      () -> DaemonStatusReport.starting("starting");

  // The following fields are accessed only by the notifier thread.
  private boolean ready;
  private boolean stopping;
  private String lastStatusText = "";
  private String failure = "";

  private SystemdNotifier(@Nullable NotifySocket socket, @Nullable Duration watchdog) {
    this.socket = socket;
    this.watchdogEnabled = watchdog != null;
    Duration watchdogInterval = watchdog == null ? READY_POLL_INTERVAL : watchdog.dividedBy(4);
    this.pollInterval =
        watchdogInterval.compareTo(READY_POLL_INTERVAL) < 0
            ? watchdogInterval
            : READY_POLL_INTERVAL;
    this.thread = new ScheduledThreadPoolExecutor(1, Threads.daemonFactory("ssyncd-systemd"));
    thread.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  /**
   * Starts sending notifications if {@code NOTIFY_SOCKET} is set. Otherwise the returned instance
   * does nothing.
   */
  public static SystemdNotifier start(Map<String, String> environment) {
    String address = environment.get("NOTIFY_SOCKET");
    NotifySocket socket = null;
    if (address != null) {
      try {
        socket = new NotifySocket(address);
      } catch (IOException | LinkageError e) {
        log.error(
            "Cannot open systemd's notification socket, so systemd will not learn that the daemon"
                + " has started: {}",
            ErrorText.describe(e));
      }
    }
    SystemdNotifier notifier = new SystemdNotifier(socket, watchdogTimeout(environment));
    if (socket != null) {
      notifier.thread.execute(notifier::pollStatus);
    }
    return notifier;
  }

  /** Returns systemd's watchdog timeout for this process, or null if the watchdog is disabled. */
  private static @Nullable Duration watchdogTimeout(Map<String, String> environment) {
    String micros = environment.getOrDefault("WATCHDOG_USEC", "");
    String self = Long.toString(ProcessHandle.current().pid());
    boolean ours = environment.getOrDefault("WATCHDOG_PID", self).equals(self);
    return ours && micros.matches("[1-9][0-9]{0,17}")
        ? Duration.of(Long.parseLong(micros), ChronoUnit.MICROS)
        : null;
  }

  /** Sets the source of the daemon's status, which the notifier thread polls periodically. */
  public void setStatusSupplier(Supplier<DaemonStatusReport> statusSupplier) {
    report = statusSupplier;
  }

  /** Notifies systemd that the daemon is shutting down, and stops polling the status. */
  public void notifyStopping() {
    if (socket != null) {
      thread.execute(
          () -> {
            stopping = true;
            boolean unused = send(List.of("STOPPING=1", "STATUS=stopping"));
          });
    }
  }

  private void pollStatus() {
    if (stopping) {
      return;
    }
    try {
      sendStatus(report.get());
    } catch (RuntimeException e) {
      log.error("Cannot report the daemon's status to systemd because of an internal error.", e);
    }
    try {
      Duration next = ready ? pollInterval : STARTUP_POLL_INTERVAL;
      var unused = thread.schedule(this::pollStatus, next.toMillis(), TimeUnit.MILLISECONDS);
    } catch (RejectedExecutionException e) {
      log.debug("Status reports to systemd have stopped.", e);
    }
  }

  private void sendStatus(DaemonStatusReport report) {
    List<String> assignments = new ArrayList<>();
    if (report.ready() && !ready) {
      assignments.add("READY=1");
    } else if (!ready && System.nanoTime() - startNanos < MAX_STARTUP_TIME.toNanos()) {
      assignments.add(
          "EXTEND_TIMEOUT_USEC="
              + TimeUnit.NANOSECONDS.toMicros(START_TIMEOUT_EXTENSION.toNanos()));
    }
    if (watchdogEnabled && report.alive()) {
      assignments.add("WATCHDOG=1");
    }
    String text = TerminalEscaper.escape(report.text());
    if (!text.equals(lastStatusText)) {
      assignments.add("STATUS=" + text);
    }
    if (!assignments.isEmpty() && send(assignments)) {
      ready |= report.ready();
      lastStatusText = text;
    }
  }

  /** Returns whether the notification was sent. After a failure, the next status poll retries. */
  private boolean send(List<String> assignments) {
    NotifySocket to = socket;
    if (to == null) {
      return false;
    }
    try {
      to.send(assignments);
      failure = "";
      return true;
    } catch (IOException e) {
      if (!failure.equals(e.toString())) {
        failure = e.toString();
        log.warn(
            "Cannot send a status or watchdog notification to systemd: {}", ErrorText.describe(e));
      }
      return false;
    }
  }

  @Override
  public void close() {
    thread.shutdown();
    try {
      boolean unused = thread.awaitTermination(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (socket != null) {
      try {
        socket.close();
      } catch (IOException e) {
        log.debug("Cannot close systemd's notification socket.", e);
      }
    }
  }
}
