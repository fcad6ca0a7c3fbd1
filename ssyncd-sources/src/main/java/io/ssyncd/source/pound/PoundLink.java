package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.SessionSource.SourceStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.PoundWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the single connection to a farm's Pound. The code that reads sessions and the code that
 * writes them share this connection, because a second connection would stop the events on the
 * first. Every member keeps the link open from {@link #open} to {@link #close}, and reconnects
 * after failures.
 *
 * <p>A dedicated thread only reads the socket, because Pound's HTTP traffic stalls after about 278
 * unread frames. Slower work runs on the executor.
 */
public final class PoundLink implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PoundLink.class);

  /** How long the warning about malformed data from Pound stays in the status. */
  private static final Duration PROTOCOL_ERROR_RETENTION = Duration.ofMinutes(10);

  private final PoundLinkConfig config;
  private final FarmFile farm;
  private final Executor executor;
  private final TrustedPoundUsers userCheck;
  private final Mirror mirror;
  private final SessionsWrittenSinceDump sent;
  private final PoundTimestampConverter time;
  private final PoundFrameHandler frames;
  private final Thread reader;
  private final CountDownLatch closeRequested = new CountDownLatch(1);
  private final ByteBuffer buffer = ByteBuffer.allocateDirect(PoundConnection.READ_BYTES);
  private final SilentPoundRecheckScheduler eventStreamCheck;
  private volatile PoundLinkListener listener = PoundLinkListener.NONE;
  private volatile Path path;
  private volatile @Nullable PoundConnection connection;
  private volatile @Nullable PeerProcess lastProcess;
  private volatile @Nullable PeerProcess lastWrittenProcess;
  private final AtomicLong malformed = new AtomicLong();
  private final AtomicLong connections = new AtomicLong();
  private volatile @Nullable Warning problem;
  private volatile @Nullable ProtocolError lastProtocolError;

  /** The generation of the last dump that Pound sent to its end. Confined to the executor. */
  private long lastFinishedDump;

  /**
   * Creates a link that is not yet open.
   *
   * @param executor a single-threaded executor for work that is too slow for the reader thread
   */
  public PoundLink(PoundLinkConfig config, FarmFile farm, Executor executor) {
    this.config = config;
    this.farm = farm;
    this.executor = executor;
    this.path = config.socket();
    this.userCheck = new TrustedPoundUsers(config.user(), farm);

    this.eventStreamCheck = new SilentPoundRecheckScheduler(config.deafCheck());
    this.mirror = new Mirror(config.farm(), config.maxSessions());
    this.time = new PoundTimestampConverter(config.clock(), farm);
    this.sent =
        new SessionsWrittenSinceDump(
            config, mirror, each -> farm.isExpired(each, config.clock()), this::later);
    this.frames =
        new PoundFrameHandler(
            mirror, sent, new RestoredTimestamps(config.farm()), farm, config.clock(), time);
    this.reader = Threads.newDaemon("pound-" + config.farm(), this::reconnectLoop);
  }

  /** Starts connecting in the background and returns immediately. */
  public void open() {
    reader.start();
  }

  /** Returns the connection settings. */
  public PoundLinkConfig config() {
    return config;
  }

  /** Returns the tracker of the farm's pound.cfg. */
  public FarmFile farm() {
    return farm;
  }

  /** Returns the converter between Pound's timestamps and this host's corrected time. */
  public PoundTimestampConverter timestampConverter() {
    return time;
  }

  /** Returns the local copy of the sessions that Pound has reported. */
  public Mirror mirror() {
    return mirror;
  }

  /**
   * Returns the current connection.
   *
   * @throws LinkException with the reason, if Pound is not connected
   */
  public PoundConnection connection() throws LinkException {
    PoundConnection now = connection;
    if (now == null) {
      Warning why = problem;
      throw why == null
          ? new LinkException(
              PoundWarning.POUND_UNREACHABLE.code(), path + ": not connected to Pound yet")
          : new LinkException(why.code(), why.text());
    }
    return now;
  }

  /** Returns whether the given connection is still this link's active connection to Pound. */
  public boolean isCurrentConnection(PoundConnection other) {
    return other.equals(connection);
  }

  public @Nullable PoundConnection currentConnection() {
    return connection;
  }

  /** Returns the last dump on the current connection, or null if there is none. */
  public @Nullable Dump lastDump() {
    PoundConnection now = connection;
    return now == null ? null : now.lastDump();
  }

  /** Returns why there is no connection; null if there is one, or no attempt has failed yet. */
  @Nullable Warning connectionProblem() {
    return problem;
  }

  PoundFrameHandler frameHandler() {
    return frames;
  }

  Path socketPath() {
    return path;
  }

  /** Records that the replicated sessions have been written to the given Pound process. */
  public void written(PeerProcess process) {
    lastWrittenProcess = process;
  }

  /**
   * Returns whether all replicated sessions must be written to the connected Pound. That is the
   * case if this Pound process has not received them yet. It is also the case after a large forward
   * step of the wall clock, because Pound would otherwise expire the sessions early.
   */
  public boolean isUnwritten() {
    PoundConnection now = connection;
    return now != null
        && (!now.peer().process().equals(lastWrittenProcess)
            || time.needsSessionRewriteAfterClockStep());
  }

  /** Returns the most recently connected Pound process, or null if there was none. */
  @Nullable PeerProcess lastConnectedPoundProcess() {
    return lastProcess;
  }

  /**
   * Returns the Pound process to which the replicated sessions were last written, or null if there
   * was none.
   */
  @Nullable PeerProcess written() {
    return lastWrittenProcess;
  }

  /**
   * Returns the time until the next check of a "deaf" Pound, which is one that sends no session
   * events. The check requests a session dump. Returns zero if a dump may be requested now, which
   * is always the case if Pound sends events.
   *
   * @param on the connection to Pound
   */
  public Duration deafPause(PoundConnection on) {
    return on.isDeaf()
        ? eventStreamCheck.timeUntilNextCheck(on.peer().process(), System.nanoTime())
        : Duration.ZERO;
  }

  /**
   * Checks whether a "deaf" Pound, which is one that stopped sending session events, has resumed.
   * Call this method periodically. It does nothing until the delay from {@link #deafPause} has
   * elapsed.
   *
   * <p>The check blocks until Pound responds, or has been unresponsive for {@link
   * PoundLinkConfig#answerTimeout}.
   */
  public void askDeafAgain() throws InterruptedException {
    PoundConnection now = connection;
    if (now != null && now.isDeaf() && deafPause(now).isZero()) {
      try {
        Dump unused = now.dump(/* prove= */ true);
      } catch (IOException e) {
        log.debug(
            "Farm {}: cannot check whether Pound has resumed sending session events.",
            config.farm(),
            e);
      }
    }
  }

  /** Sets the callback for sessions that Pound has deleted. The callback must not block. */
  public void whenGone(Consumer<HttpKey> callback) {
    frames.setSessionDeletedCallback(callback);
  }

  /** Returns the sessions that ssyncd has written to Pound since the last session dump. */
  public SessionsWrittenSinceDump sessionsSentSinceLastDump() {
    return sent;
  }

  /**
   * Returns how many sessions the dump may lack although Pound holds them. The result is zero
   * unless clients created sessions during the dump.
   */
  public long maxSessionsOmittedFrom(Dump dump) {
    return frames.maxSessionsOmittedFrom(dump);
  }

  /** Returns whether a standby should now request a session dump to verify its writes to Pound. */
  public boolean shouldVerifyWritesWithDump() {
    return isUnwritten() || sent.isFull() || frames.isVerificationDumpDue();
  }

  /** Reports that a write kept Pound's session, although the replicated one has another backend. */
  public void onNewerSessionKept(HttpKey key) {
    listener.onNewerSessionKept(key);
  }

  /** Sets the single listener for link events, replacing any previous listener. */
  void setListener(PoundLinkListener newListener) {
    listener = newListener;
    frames.setListener(newListener);
  }

  /** Returns the current status of the link. Never blocks. */
  public SourceStatus status() {
    PoundConnection now = connection;
    List<Warning> warnings = connectionWarnings(now);
    warnings.addAll(farm.warnings());
    return new SourceStatus(
        now != null, frames.frameCount(), malformed.get(), List.copyOf(warnings));
  }

  /** Returns the number of connections so far, through which tests observe reconnects. */
  public long connectionCount() {
    return connections.get();
  }

  // Runs on the reader thread: connects to Pound, reads its events, and reconnects with a backoff
  // until the link is closed.

  private void reconnectLoop() {
    Backoff backoff = PoundLinkConfig.BackOff.RECONNECT.newBackoff();
    while (!isClosing()) {
      boolean completedDump = false;
      try {
        // Read pound.cfg again before each connection attempt, because the file determines the
        // socket's path and expected owner.
        farm.refresh();
        path = config.socket(farm.farmNameInPoundConfig());
        completedDump = readFromPoundUntilDisconnected(PoundSocket.connect(path));
      } catch (LinkException e) {
        problem = e.warning();
      } catch (IOException e) {
        problem = createPoundUnreachableWarning(e.getMessage());
      } catch (RuntimeException | LinkageError e) {
        // Catch LinkageError too, because it is thrown if jnr's native library cannot be unpacked
        // or loaded.
        log.error(
            "Farm {}: unexpected error while reading from Pound. Reconnecting.", config.farm(), e);
        problem = createPoundUnreachableWarning("internal error: " + e);
      }
      if (completedDump) {
        backoff.reset();
      } else {
        backoff.increase();
      }
      sleepUnlessClosed(backoff.currentDelay());
    }
  }

  private Warning createPoundUnreachableWarning(@Nullable String reason) {
    return PoundWarning.POUND_UNREACHABLE.createWarning(path + ": " + reason);
  }

  /**
   * Reads from one connection until it ends. Returns whether a dump completed and no protocol error
   * occurred.
   */
  private boolean readFromPoundUntilDisconnected(PoundSocket socket) throws IOException {
    PoundConnection now = initializeConnection(socket);
    Warning end = createPoundUnreachableWarning("Pound closed the connection");
    boolean frames = true;
    try {
      listener.onConnected(now.peer().process());
      now.readLoop(buffer, dump -> onSessionDumpComplete(now, dump));
    } catch (MalformedFrameException e) {
      frames = false;
      end = PoundWarning.POUND_GARBAGE.createWarning(path + ": " + e.getMessage());
      malformed.incrementAndGet();
      lastProtocolError = new ProtocolError(end, System.nanoTime());
    } catch (IOException e) {
      end = createPoundUnreachableWarning(e.getMessage());
    } finally {
      connection = null;
      if (!isClosing()) {
        log.info("Farm {}: the connection to Pound has ended ({}).", config.farm(), end.text());
        problem = end;
      }
      now.onReadLoopExit(end.text());
      new GracefulPoundDisconnect(path, now.peer(), config, buffer)
          .close(socket, now.hasPartiallySentFrame());
    }
    return frames && now.lastDump() != null;
  }

  private PoundConnection initializeConnection(PoundSocket socket) throws IOException {
    boolean begun = false;
    try {
      Peer peer = Peer.identifyPoundProcess(socket, path, userCheck);
      if (!peer.process().equals(lastProcess)) {
        mirror.clear();
        lastProcess = peer.process();
      }
      // Read pound.cfg again, because it may have changed just before this Pound process started.
      farm.refresh();
      farm.onConnected(peer);
      PoundConnection now = new PoundConnection(config, socket, peer, farm, frames);
      now.requestInitialDump();
      connections.incrementAndGet();
      problem = null;
      log.info("Farm {}: connected to Pound (pid {}).", config.farm(), peer.process().pid());
      connection = now;
      if (isClosing()) {
        now.requestStop();
      }
      begun = true;
      return now;
    } finally {
      if (!begun) {
        socket.close();
      }
    }
  }

  /** Handles a completed dump on the reader thread. Returns false to force a reconnect. */
  private boolean onSessionDumpComplete(PoundConnection dumpedConnection, Dump dump) {
    PeerProcess process = dumpedConnection.peer().process();
    if (dump.liveness() == Dump.Liveness.DEAF) {
      int consecutiveFailures = eventStreamCheck.recordFailedCheck(process, System.nanoTime());
      if (consecutiveFailures == 1) {
        log.warn(
            "Farm {}: Pound (pid {}) sends no session events. Reconnecting.",
            config.farm(),
            process.pid());
      }
      // After the first check that finds no events, return false to force a reconnect. That helps
      // if another program has connected, because Pound sends events only to its newest connection.
      // If the following checks find no events either, stay connected.
      return consecutiveFailures > 1;
    }
    if (dump.proves()) {
      eventStreamCheck.recordSuccessfulCheck();
    }
    log.info(
        "Farm {}: received a session dump from Pound (pid {}) with {} sessions; event stream state:"
            + " {}.",
        config.farm(),
        process.pid(),
        mirror.size(),
        dump.liveness());
    later(() -> removeSessionsAbsentFromDump(dump));
    return true;
  }

  /**
   * Removes the sessions that the dump did not contain from the {@link Mirror}, the local copy of
   * Pound's sessions.
   *
   * <p>Removes nothing unless Pound reported the dummy session that ssyncd wrote before the dump,
   * which shows that Pound still sends session events. If the dump ended by a timeout, it may be
   * incomplete, so only expired sessions are removed. A dump during which Pound created sessions
   * may be incomplete too, so an unexpired session must also have been absent from the previous
   * dump.
   */
  private void removeSessionsAbsentFromDump(Dump dump) {
    List<Mirrored> absent = List.of();
    if (dump.proves()) {
      absent =
          new ArrayList<>(
              mirror.removeIfNotReportedSinceDump(
                  dump.generation(), session -> farm.isExpired(session, config.clock())));
      if (dump.end() == Dump.End.MARKER) {
        long since = maxSessionsOmittedFrom(dump) == 0 ? dump.generation() : lastFinishedDump;
        absent.addAll(mirror.removeIfNotReportedSinceDump(since, session -> true));
        lastFinishedDump = dump.generation();
      }
      for (Mirrored session : absent) {
        HttpSession unused = sent.remove(session.session().key());
        frames.notifySessionDeleted(session.session().key());
      }
    }
    listener.onDumpComplete(dump, absent);
    mirror.onDumpComplete(dump.generation());
  }

  /** Runs a task on the link's executor. The task is skipped if the executor has shut down. */
  public void later(Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug(
          "Farm {}: skipped a background task because the connection to Pound is closing.",
          config.farm(),
          e);
    }
  }

  private void sleepUnlessClosed(Duration duration) {
    try {
      boolean unused = closeRequested.await(duration.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      closeRequested.countDown();
    }
  }

  private boolean isClosing() {
    return closeRequested.getCount() == 0;
  }

  /**
   * Disconnects gracefully, so that Pound still sends events to the next connection. Waits at most
   * four times the close timeout.
   */
  @Override
  public void close() {
    closeRequested.countDown();
    PoundConnection now = connection;
    if (now != null) {
      now.requestStop();
    }
    try {
      reader.join(PoundLinkConfig.CLOSE_TIMEOUT.multipliedBy(4).toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  // ---- Problems for the status; each is logged once ----

  private record ProtocolError(Warning warning, long atNanos) {}

  private List<Warning> connectionWarnings(@Nullable PoundConnection now) {
    List<Warning> all = new ArrayList<>();
    Warning current = problem;
    if (current != null) {
      all.add(current);
    }
    if (now != null) {
      addConnectionWarnings(now, all);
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

  private void addConnectionWarnings(PoundConnection now, List<Warning> warnings) {
    if (now.isStalled()) {
      warnings.add(
          PoundWarning.POUND_STALLED.createWarning(
              config.socket()
                  + ": Pound does not respond on its session socket. Check whether the Pound"
                  + " process is stopped or hung."));
    }
    if (now.isDeaf()) {
      warnings.add(noEventsWarning(config.socket(), now.peer().process()));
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
