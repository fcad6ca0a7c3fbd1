package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects a Pound that has died, hangs or sends no session events. Detection needs neither client
 * traffic nor a session dump. One thread calls {@link #checkReadiness} a few times per second.
 *
 * <p>A suspended process (SIGSTOP) is detected through {@code /proc}. Other hangs are detected with
 * a ping, which is a frame that Pound reads and ignores. Each ping adds a line to Pound's log, so
 * ssyncd pings frequently only if {@code /proc} does not show the process.
 */
public final class PoundMonitor {
  private static final Duration PING_INTERVAL = Duration.ofSeconds(30);

  /**
   * The ping interval for a Pound in another PID namespace, whose state {@code /proc} does not
   * show.
   */
  private static final Duration PING_INTERVAL_WITHOUT_PROC = Duration.ofSeconds(1);

  private static final Duration PING_TIMEOUT = Duration.ofSeconds(2);

  /**
   * Pound counts as unavailable once it has been suspended (SIGSTOP) or disconnected for this long.
   */
  private static final Duration GRACE = Duration.ofMillis(1_200);

  private static final Readiness CONNECTING =
      Readiness.catchingUp("ssyncd is connecting to Pound", 0, Duration.ZERO);

  private static final Logger log = LoggerFactory.getLogger(PoundMonitor.class);

  private final PoundLink link;
  private final Duration pingInterval;
  private final Duration pingTimeout;
  private final PoundReconnectRateLimiter reconnects = new PoundReconnectRateLimiter();
  private @Nullable PoundConnection watched;
  private @Nullable ThirdPartyConnectionDetector detector;
  private final GracePeriod disconnected = new GracePeriod(GRACE);
  private final GracePeriod suspended = new GracePeriod(GRACE);
  private long pingNanos;

  /** Creates a monitor for the Pound process that {@code link} connects to. */
  public PoundMonitor(PoundLink link) {
    this(link, PING_INTERVAL, PING_TIMEOUT);
  }

  PoundMonitor(PoundLink link, Duration pingInterval, Duration pingTimeout) {
    this.link = link;
    this.pingInterval = pingInterval;
    this.pingTimeout = pingTimeout;
  }

  /**
   * Returns whether Pound is running and sending session events. Pound's configuration is not
   * checked.
   */
  public Readiness checkReadiness() {
    long now = System.nanoTime();
    PoundConnection connection = link.currentConnection();
    if (connection == null) {
      return readinessWhileDisconnected(now);
    }
    PeerProcess process = connection.peer().process();
    if (connection != watched) {
      watched = connection;
      detector =
          process.pid() == 0 ? null : ThirdPartyConnectionDetector.startWatching(link.socketPath());
      suspended.restart(now);
      pingNanos = now;
    }
    disconnected.restart(now);
    if (!process.isSuspendedBySignalOrDebugger()) {
      suspended.restart(now);
    } else if (suspended.hasExpired(now)) {
      return Readiness.unavailable("Pound (pid " + process.pid() + ") is stopped by a signal");
    }
    if (connection.isStalled() || isPingOverdue(connection, now)) {
      return Readiness.unavailable("Pound does not read its session socket");
    }
    if (detector != null && detector.hasThirdPartyConnected()) {
      if (!reconnects.tryAcquireReconnectPermit(now)) {
        return Readiness.notReplicating(
            "another program keeps connecting to Pound's session socket");
      }
      // Another program has connected to Pound's session socket, so ssyncd must reconnect. Pound
      // sends events only to its newest connection, and does not fall back to an older connection
      // when the newest one closes.
      log.warn(
          "Farm {}: another program connected to {}, which stops Pound's session events."
              + " Reconnecting.",
          link.config().farm(),
          link.socketPath());
      detector = null;
      connection.requestStop();
    }
    Dump dump = connection.lastDump();
    if (dump == null) {
      return Readiness.catchingUp("ssyncd is reading Pound's sessions", 0, Duration.ZERO);
    }
    return dump.liveness() == Dump.Liveness.DEAF
        ? Readiness.notReplicating("Pound sends no session events (pound-deaf)")
        : Readiness.READY;
  }

  /**
   * Returns "connecting" if there is no connection to Pound, and "ready" otherwise. Unlike {@link
   * #checkReadiness}, this method checks nothing else. It never blocks, and any thread may call it.
   */
  public Readiness connectionReadiness() {
    return link.currentConnection() == null ? CONNECTING : Readiness.READY;
  }

  private Readiness readinessWhileDisconnected(long now) {
    Warning problem = link.connectionProblem();
    boolean reconnecting =
        watched != null && disconnected.isTolerating(now) && watched.peer().process().isRunning();
    return problem == null || reconnecting
        ? CONNECTING
        : Readiness.unavailable("Pound is not reachable (" + problem.code() + ")");
  }

  /**
   * Sends a ping if one is due, and returns whether Pound has failed to read the previous ping
   * within the timeout.
   */
  private boolean isPingOverdue(PoundConnection connection, long now) {
    if (connection.hasUnreadPing()) {
      return now - pingNanos > pingTimeout.toNanos();
    }
    boolean visible = connection.peer().process().pid() != 0;
    Duration interval = visible ? pingInterval : PING_INTERVAL_WITHOUT_PROC;
    try {
      if (now - pingNanos >= interval.toNanos() && connection.pingIfIdle(interval)) {
        pingNanos = now;
      }
    } catch (IOException e) {
      // Log the failed ping only at debug level, because the socket reader thread reports the
      // broken connection.
      log.debug("Farm {}: cannot ping Pound: {}", link.config().farm(), e.toString());
    }
    return false;
  }
}
