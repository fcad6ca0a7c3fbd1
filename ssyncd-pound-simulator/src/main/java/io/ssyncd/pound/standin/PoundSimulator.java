package io.ssyncd.pound.standin;

import java.io.Closeable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Simulates the session socket and session tables of Pound 2.8a.15 started with {@code -s}. There
 * is no HTTP; call {@link #routeClientRequestToBackend} to simulate a client. The simulator sends
 * the same bytes as Pound and crashes on the same inputs. After a crash all connections are closed,
 * {@link #crashReasonFuture} completes with the reason, and calls that use the session tables throw
 * {@link IllegalStateException}.
 *
 * <p>Thread-safe. As in Pound, calls that send a session event block while the connected client is
 * not reading; {@link #sessionCount} and {@link #stats} never block. Instances in one JVM share its
 * pid. To simulate a restart with a new pid, run {@link Main} as a process and restart that
 * process.
 *
 * <p>Like Pound, the simulator leaves its socket file behind after {@link #close} or a crash.
 */
public final class PoundSimulator implements Closeable {
  private final Farm farm;
  private final Path socket;
  private final SimulatorOptions options;
  private final CompletableFuture<String> crashReason = new CompletableFuture<>();
  private volatile SimulatedPoundWorker worker;

  /**
   * Settings of the simulator.
   *
   * @param sweepInterval the interval at which expired sessions are deleted; zero deletes them only
   *     on {@link #expireSessions}
   * @param clock supplies Unix seconds
   * @param seed the random seed for choosing backends
   * @param simulateWriteCost whether to imitate Pound's cost of 0.1 to 0.2 ms per session write,
   *     which comes from moving its 6.5 MB receive buffer
   */
  public record SimulatorOptions(
      Duration sweepInterval, LongSupplier clock, long seed, boolean simulateWriteCost) {
    /**
     * The default options. They use the system clock, and delete expired sessions every 60 s, as
     * Pound does ({@code EXPIRE_TO}). They do not imitate the CPU time that Pound needs to store a
     * session.
     */
    public static final SimulatorOptions DEFAULT =
        new SimulatorOptions(Duration.ofSeconds(60), () -> System.currentTimeMillis() / 1000, 1);

    public SimulatorOptions(Duration sweepInterval, LongSupplier clock, long seed) {
      this(sweepInterval, clock, seed, false);
    }

    public SimulatorOptions withSweepInterval(Duration interval) {
      return new SimulatorOptions(interval, clock, seed, simulateWriteCost);
    }

    public SimulatorOptions withClock(LongSupplier unixSeconds) {
      return new SimulatorOptions(sweepInterval, unixSeconds, seed, simulateWriteCost);
    }
  }

  /**
   * Counters and state of the simulated Pound since its worker process started.
   *
   * @param connections the connections accepted since any connection was last closed; no session
   *     events are sent while it is 0
   * @param listening whether a client has subscribed to session events by sending a SYNC_REQUEST
   *     frame
   * @param eventsDisabled whether a failed send has disabled session events permanently
   * @param blocked whether a send is currently waiting for the client to read
   * @param framesSent the number of frames sent
   * @param dumps the number of SYNC_REQUEST frames handled, each of which requests all sessions
   * @param writes the number of sessions stored by WRITE frames
   * @param droppedWriteFrames the number of WRITE frames that Pound only logs, such as for an
   *     unknown listener or backend
   * @param ignoredFrames the number of received frames that are neither SYNC_REQUEST nor WRITE
   */
  public record Stats(
      int connections,
      boolean listening,
      boolean eventsDisabled,
      boolean blocked,
      long framesSent,
      long dumps,
      long writes,
      long droppedWriteFrames,
      long ignoredFrames) {}

  private PoundSimulator(Farm farm, Path directory, SimulatorOptions options) throws IOException {
    this.farm = farm;
    this.socket = directory.resolve("ssync_" + farm.name() + ".socket");
    this.options = options;
    this.worker = openWorker();
  }

  /**
   * Starts listening on {@code directory/ssync_NAME.socket} (mode 0700), replacing any existing
   * file.
   *
   * @throws IOException if the socket cannot be bound
   * @throws IllegalArgumentException if the farm name is empty, or has 27 bytes or more, which
   *     corrupts Pound's memory
   */
  public static PoundSimulator start(Farm farm, Path directory, SimulatorOptions options)
      throws IOException {
    return start(farm, directory, options, null);
  }

  /**
   * Opens the control socket, if any, before it serves sessions. That socket stays open until the
   * process exits.
   */
  static PoundSimulator start(
      Farm farm, Path directory, SimulatorOptions options, @Nullable Path control)
      throws IOException {
    int length = farm.name().getBytes(StandardCharsets.UTF_8).length;
    if (length == 0 || length >= Farm.FATAL_NAME_BYTES) {
      throw new IllegalArgumentException(
          "a farm name of " + length + " bytes crashes Pound; use 1 to 26 bytes");
    }
    PoundSimulator pound = new PoundSimulator(farm, directory, options);
    if (control != null) {
      pound.openControlSocket(control, SimulatorControlSocketServer.ADD_SESSION);
    }
    pound.worker.start();
    return pound;
  }

  private SimulatedPoundWorker openWorker() throws IOException {
    return SimulatedPoundWorker.open(
        farm, socket, options, new SplittableRandom(options.seed()), crashReason::complete);
  }

  /**
   * Returns a future that completes with the reason when the simulator crashes. It never completes
   * after a normal close.
   */
  public CompletableFuture<String> crashReasonFuture() {
    return crashReason.copy();
  }

  /** Returns true unless the simulator has crashed. */
  public boolean isAlive() {
    return !crashReason.isDone();
  }

  /**
   * Opens the control socket, which the caller must close. As in Pound, the socket and its queued
   * commands survive {@link #restartWorker}.
   *
   * @param addCommand the number of "add session" in the simulated release
   */
  public SimulatorControlSocketServer openControlSocket(Path path, int addCommand)
      throws IOException {
    return new SimulatorControlSocketServer(
        path, addCommand, () -> worker.tables(), crashReason::complete);
  }

  /** Returns the path of the session socket. */
  public Path socket() {
    return socket;
  }

  public Farm farm() {
    return farm;
  }

  /**
   * Simulates a client request, which refreshes or creates the key's session.
   *
   * @return the index of the chosen backend, or -1 if none is available
   */
  public int routeClientRequestToBackend(int listener, int service, byte[] key) {
    return requireService(listener, service).routeClientRequestToBackend(key);
  }

  /** Returns false if the key has no session. */
  public boolean refreshSession(int listener, int service, byte[] key) {
    return requireService(listener, service).refreshSession(key);
  }

  /** Simulates a response from the service's Emergency backend that carries a session key. */
  public void simulateEmergencyBackendResponse(int listener, int service, byte[] key) {
    requireService(listener, service).simulateEmergencyBackendResponse(key);
  }

  /** Adds or replaces a session, like {@code poundctl -N}. The key is truncated to 127 bytes. */
  public void addSession(int listener, int service, byte[] key, int backend) {
    byte[] cut = SimulatedSessionTable.truncateKey(key);
    requireServiceWithBackend(listener, service, backend).add(cut, backend, 0);
  }

  /** Deletes a session, like {@code poundctl -n}. Returns false if the key has no session. */
  public boolean deleteSession(int listener, int service, byte[] key) {
    return requireService(listener, service).delete(key);
  }

  /** Deletes a backend's sessions, like {@code poundctl -f}, and returns their number. */
  public int deleteSessionsOfBackend(int listener, int service, int backend) {
    return requireServiceWithBackend(listener, service, backend).deleteSessionsOfBackend(backend);
  }

  /**
   * Simulates a failed connect or health check: marks the backend dead, deletes its sessions and
   * returns their number.
   */
  public int markBackendDeadAndDeleteSessions(int listener, int service, int backend) {
    return requireServiceWithBackend(listener, service, backend)
        .markBackendDeadAndDeleteSessions(backend);
  }

  public void reviveBackend(int listener, int service, int backend) {
    requireServiceWithBackend(listener, service, backend).reviveBackend(backend);
  }

  /**
   * Disables or enables a backend for new sessions, like {@code poundctl -b} and {@code -B}.
   * Existing sessions stay and no event is sent.
   */
  public void setBackendDisabled(int listener, int service, int backend, boolean disabled) {
    requireServiceWithBackend(listener, service, backend).setBackendDisabled(backend, disabled);
  }

  /** Deletes the sessions whose TTL has expired, and returns their number. */
  public int expireSessions() {
    return requireLiveWorker().expireSessions();
  }

  /**
   * Makes {@code count} requests, spread evenly over the services with sticky sessions. Each key is
   * {@code prefix} followed by a number.
   */
  public void generateTraffic(int count, String prefix) {
    new SimulatorTrafficGenerator(requireLiveWorker().tables(), prefix, Integer.MAX_VALUE)
        .generateRequests(count);
  }

  /**
   * Makes requests at a steady rate on a background thread. The returned future completes with the
   * request count and may be cancelled.
   *
   * @param perSecond requests per second, 1 to 1,000,000
   * @param duration how long the traffic lasts
   * @param distinctKeyCount the number of different keys; further requests reuse them
   */
  public CompletableFuture<Long> startSteadyTraffic(
      int perSecond, Duration duration, String prefix, int distinctKeyCount) {
    return new SimulatorTrafficGenerator(requireLiveWorker().tables(), prefix, distinctKeyCount)
        .start(perSecond, duration);
  }

  /** Returns the sessions in the order in which Pound would dump them. */
  public List<SimulatedSession> sessions() {
    return requireLiveWorker().tables().sessions();
  }

  /** Returns the number of sessions without blocking. */
  public int sessionCount() {
    return requireLiveWorker().tables().sessionCount();
  }

  /**
   * Returns an order-independent digest of the ids, keys, addresses and last access times of all
   * sessions.
   */
  public String digestOfSessions() {
    return SimulatorSessionTables.orderIndependentDigest(sessions());
  }

  /** Returns the simulator's counters without blocking. */
  public Stats stats() {
    return requireLiveWorker().stats();
  }

  /** Stops or resumes reading from the socket, to simulate a busy Pound. */
  public void setStalled(boolean stalled) {
    requireLiveWorker().setStalled(stalled);
  }

  /**
   * Stops reading from the socket after the given number of further session writes, to interrupt a
   * bulk write.
   */
  public void stallAfterSessionWrites(long additionalWrites) {
    requireLiveWorker().stallAfterSessionWrites(additionalWrites);
  }

  /**
   * Simulates a restart of Pound's worker: closes all connections, empties the tables, resets the
   * backends and opens a new socket. The pid does not change. A simulator that has crashed cannot
   * be restarted; create a new one.
   */
  public synchronized void restartWorker() throws IOException {
    requireLiveWorker().close();
    worker = openWorker();
    worker.start();
  }

  @Override
  public synchronized void close() {
    worker.close();
  }

  private SimulatedPoundWorker requireLiveWorker() {
    if (crashReason.isDone()) {
      throw new IllegalStateException("dead: " + crashReason.join());
    }
    return worker;
  }

  private SimulatedSessionTable requireService(int listener, int service) {
    SimulatedSessionTable found = requireLiveWorker().tables().service(listener, service);
    if (found == null) {
      throw new IllegalArgumentException("no service " + listener + "/" + service);
    }
    return found;
  }

  private SimulatedSessionTable requireServiceWithBackend(int listener, int service, int backend) {
    SimulatedSessionTable found = requireService(listener, service);
    if (!found.hasBackend(backend)) {
      throw new IllegalArgumentException(
          "no backend " + backend + " in service " + listener + "/" + service);
    }
    return found;
  }
}
