package io.ssyncd.source.pound;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.PoundWarning;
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
final class PoundLinkHealth {
  private static final Logger log = LoggerFactory.getLogger(PoundLinkHealth.class);

  /** How long the warning about malformed data from Pound stays in the status. */
  private static final Duration PROTOCOL_ERROR_RETENTION = Duration.ofMinutes(10);

  private final PoundLinkConfig config;
  private final AtomicLong malformed = new AtomicLong();
  private final AtomicLong connections = new AtomicLong();
  private volatile @Nullable Warning problem;
  private volatile @Nullable ProtocolError lastProtocolError;

  private record ProtocolError(Warning warning, long atNanos) {}

  PoundLinkHealth(PoundLinkConfig config) {
    this.config = config;
  }

  void onConnected(PeerProcess process) {
    connections.incrementAndGet();
    problem = null;
    log.info("Farm {}: connected to Pound (pid {}).", config.farm(), process.pid());
  }

  /** Records why there is no connection to Pound, and logs the reason if it has changed. */
  void onConnectionFailure(Warning reason) {
    if (!Objects.equals(problem, reason)) {
      log.warn("Farm {}: {}", config.farm(), reason.text());
    }
    problem = reason;
  }

  /** Records that Pound sent data that is not a valid frame. */
  void onProtocolError(Warning warning) {
    malformed.incrementAndGet();
    lastProtocolError = new ProtocolError(warning, System.nanoTime());
    log.warn("Farm {}: {}", config.farm(), warning.text());
  }

  /**
   * Returns why there is no connection, or null if Pound is connected or no attempt has failed yet.
   */
  @Nullable Warning connectionProblem() {
    return problem;
  }

  long protocolErrorCount() {
    return malformed.get();
  }

  long connectionCount() {
    return connections.get();
  }

  /** Returns the current warnings about the connection to Pound. */
  List<Warning> warnings(@Nullable PoundConnection connection, Mirror mirror) {
    List<Warning> all = new ArrayList<>();
    Warning current = problem;
    if (current != null) {
      all.add(current);
    }
    if (connection != null) {
      addConnectionWarnings(connection, all);
    }
    if (mirror.size() >= mirror.bound() || mirror.isMissingSessions()) {
      all.add(
          PoundWarning.POUND_SESSIONS_LIMIT.createWarning(
              config.socket()
                  + ": Pound has reached the limit of "
                  + mirror.bound()
                  + " sessions (http.max-sessions). Further sessions are not replicated."));
    }
    ProtocolError seen = lastProtocolError;
    if (seen != null
        && !seen.warning().equals(current)
        && System.nanoTime() - seen.atNanos() < PROTOCOL_ERROR_RETENTION.toNanos()) {
      all.add(seen.warning());
    }
    return all;
  }

  private void addConnectionWarnings(PoundConnection connection, List<Warning> warnings) {
    if (connection.isStalled()) {
      warnings.add(
          PoundWarning.POUND_STALLED.createWarning(
              config.socket()
                  + ": Pound does not respond on its session socket. Check whether the Pound"
                  + " process is stopped or hung."));
    }
    Dump dump = connection.lastDump();
    if (dump != null && dump.liveness() == Dump.Liveness.DEAF) {
      warnings.add(noEventsWarning(config.socket(), connection.peer().process()));
    }
  }

  /**
   * Builds the warning for a Pound that sends no session events.
   *
   * <p>If the worker has a monitor (parent) process that will restart it, the warning advises
   * {@code kill -9}. Any other signal would make the worker delete Pound's control socket.
   *
   * <p>The warning advises restarting Pound if there is no monitor, or if the monitor is not
   * visible because Pound runs in another PID namespace.
   */
  static Warning noEventsWarning(Path socket, PeerProcess worker) {
    String event = socket + ": Pound sends no session events, so its sessions are not replicated.";
    PeerProcess monitor = worker.findPoundParentProcess().orElse(null);
    if (monitor == null) {
      return PoundWarning.POUND_DEAF.createWarning(event + " Restart this Pound.");
    }
    boolean monitored = !monitor.equals(worker);
    String action =
        monitored
            ? " Kill Pound's worker process, so that its monitor process starts a new one. To do"
                + " so, run: kill -9 "
                + worker.pid()
            : " Restart this Pound, which has no monitor process.";
    return PoundWarning.POUND_DEAF.createWarning(
        event + action,
        WarningField.PID.withValue(worker.pid()),
        WarningField.MONITOR.withValue(monitored));
  }
}
