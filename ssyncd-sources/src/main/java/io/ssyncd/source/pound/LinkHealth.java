package io.ssyncd.source.pound;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the problems of the connection to one Pound for status output, and logs each problem once.
 * Thread-safe.
 */
final class LinkHealth {
  private static final Logger log = LoggerFactory.getLogger(LinkHealth.class);

  /** How long the warning about malformed data from Pound stays in the status. */
  private static final Duration GARBAGE_SHOWN = Duration.ofMinutes(10);

  private final PoundLinkConfig config;
  private final AtomicLong malformed = new AtomicLong();
  private final AtomicLong connections = new AtomicLong();
  private volatile @Nullable Warning problem;
  private volatile @Nullable Garbage garbage;

  private record Garbage(Warning warning, long atNanos) {}

  LinkHealth(PoundLinkConfig config) {
    this.config = config;
  }

  void connected(PeerProcess process) {
    connections.incrementAndGet();
    problem = null;
    log.info("Farm {}: connected to Pound (pid {}).", config.farm(), process.pid());
  }

  /** Records why there is no connection to Pound, and logs the reason if it has changed. */
  void broken(Warning why) {
    if (!Objects.equals(problem, why)) {
      log.warn("Farm {}: {}", config.farm(), why.text());
    }
    problem = why;
  }

  /** Records that Pound sent data that is not a valid frame. */
  void garbage(Warning what) {
    malformed.incrementAndGet();
    garbage = new Garbage(what, System.nanoTime());
    log.warn("Farm {}: {}", config.farm(), what.text());
  }

  /**
   * Returns why there is no connection, or null if Pound is connected or no attempt has failed yet.
   */
  @Nullable Warning problem() {
    return problem;
  }

  long malformed() {
    return malformed.get();
  }

  long connections() {
    return connections.get();
  }

  /** Returns the current warnings about the connection to Pound. */
  List<Warning> warnings(@Nullable PoundConnection now, Mirror mirror) {
    List<Warning> all = new ArrayList<>();
    Warning current = problem;
    if (current != null) {
      all.add(current);
    }
    if (now != null) {
      addOf(now, all);
    }
    if (mirror.size() >= mirror.bound()) {
      all.add(
          WarningCatalogue.POUND_SESSIONS_LIMIT.with(
              config.socket()
                  + ": Pound has reached the limit of "
                  + mirror.bound()
                  + " sessions (http.max-sessions). Further sessions are not replicated."));
    }
    Garbage seen = garbage;
    if (seen != null
        && !seen.warning().equals(current)
        && System.nanoTime() - seen.atNanos() < GARBAGE_SHOWN.toNanos()) {
      all.add(seen.warning());
    }
    return all;
  }

  private void addOf(PoundConnection now, List<Warning> all) {
    if (now.stalled()) {
      all.add(
          WarningCatalogue.POUND_STALLED.with(
              config.socket()
                  + ": Pound does not respond on its session socket. Check whether the Pound"
                  + " process is stopped or hung."));
    }
    Dump dump = now.lastDump();
    if (dump != null && dump.liveness() == Dump.Liveness.DEAF) {
      all.add(deaf(config.socket(), now.peer().process()));
    }
  }

  /**
   * Builds the warning for a Pound that sends no session events. The warning advises {@code kill
   * -9} only if a monitor process will replace the worker. Any other signal makes the worker delete
   * Pound's control socket. For a Pound in another PID namespace (PID 0), the monitor is unknown.
   */
  static Warning deaf(Path socket, PeerProcess worker) {
    String event = socket + ": Pound sends no session events, so its sessions are not replicated.";
    PeerProcess eldest = worker.monitor().orElse(null);
    if (eldest == null) {
      return WarningCatalogue.POUND_DEAF.with(event + " Restart this Pound.");
    }
    boolean monitored = !eldest.equals(worker);
    String action =
        monitored
            ? " Kill Pound's worker process, so that its monitor process starts a new one. To do"
                + " so, run: kill -9 "
                + worker.pid()
            : " Restart this Pound, which has no monitor process.";
    return WarningCatalogue.POUND_DEAF.with(
        event + action, WarningField.PID.is(worker.pid()), WarningField.MONITOR.is(monitored));
  }
}
