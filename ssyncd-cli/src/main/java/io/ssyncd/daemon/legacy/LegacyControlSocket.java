package io.ssyncd.daemon.legacy;

import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.log.concurrent.RepeatedFailure;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.LegacyPairWarning;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the control socket of the legacy C++ ssyncdctl, with one request and one response per
 * connection. If the socket path is occupied, creation is retried periodically. Thread-safe.
 */
final class LegacyControlSocket implements AutoCloseable {
  static final int MAX_CONNECTIONS = 16;

  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(500);
  private static final Duration ACCEPT_RETRY_DELAY = Duration.ofMillis(100);
  private static final byte[] MALFORMED = "Command error".getBytes(StandardCharsets.UTF_8);
  private static final Logger log = LoggerFactory.getLogger(LegacyControlSocket.class);

  private final Path path;
  private final LegacyCommandTranslator translator;
  private final Duration idleTimeout;

  /** The time of each connected client's last activity, from {@link System#nanoTime}. */
  private final Map<SocketChannel, Long> lastActivityNanos = new ConcurrentHashMap<>();

  private final RepeatedFailure acceptFailures = new RepeatedFailure();
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("old-control"));
  private @Nullable LegacySocketFile file;
  private volatile String problem = "";

  LegacyControlSocket(Path path, ControlRequestDispatcher dispatcher) {
    this(path, dispatcher, IDLE_TIMEOUT);
  }

  LegacyControlSocket(Path path, ControlRequestDispatcher dispatcher, Duration idleTimeout) {
    this.path = path;
    this.translator = new LegacyCommandTranslator(dispatcher);
    this.idleTimeout = idleTimeout;
  }

  /**
   * Starts a periodic task that disconnects idle clients and creates the socket if it is missing.
   * If the socket's path is occupied, the next run retries.
   */
  LegacyControlSocket start() {
    ScheduledFuture<?> unused =
        thread.scheduleWithFixedDelay(
            this::runHousekeeping, 0, CHECK_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
    return this;
  }

  List<Warning> warnings() {
    return problem.isEmpty()
        ? List.of()
        : List.of(
            LegacyPairWarning.LEGACY_SOCKET.createWarning("control.legacy-socket: " + problem));
  }

  private synchronized void runHousekeeping() {
    try {
      closeIdleClients();
      LegacySocketFile now = file;
      if (now != null && !now.pathStillRefersToThisSocket()) {
        now.close();
        file = null;
        log.warn("The legacy control socket {} was deleted. Re-creating it.", path);
      }
      if (file == null && !thread.isShutdown()) {
        LegacySocketFile created = LegacySocketFile.listen(path);
        file = created;
        problem = "";
        Threads.startDaemon("old-control-accept", () -> acceptConnections(created));
        log.info("Listening for the legacy (C++) ssyncdctl on {}.", path);
      }
    } catch (IOException e) {
      problem = ErrorText.describe(e);
    } catch (RuntimeException e) {
      log.error("Checking the legacy control socket failed because of an internal error.", e);
    }
  }

  private void closeIdleClients() {
    lastActivityNanos.forEach(
        (client, since) -> {
          if (System.nanoTime() - since > idleTimeout.toNanos()) {
            log.info(
                "Closed a connection from the legacy tool that was idle for {} ms.",
                idleTimeout.toMillis());
            closeClient(client);
          }
        });
  }

  private void acceptConnections(LegacySocketFile socketFile) {
    while (true) {
      try {
        SocketChannel client = socketFile.channel().accept();
        if (lastActivityNanos.size() >= MAX_CONNECTIONS) {
          closeClient(client);
          continue;
        }
        lastActivityNanos.put(client, System.nanoTime());
        Threads.startDaemon("old-control-client", () -> serveOneRequestAndClose(client));
      } catch (ClosedChannelException e) {
        return;
      } catch (IOException e) {
        // When file descriptors are exhausted, every accept fails immediately. Rate-limit the
        // warning and pause, so that this loop neither floods the log nor spins.
        long failures = acceptFailures.toSay(System.nanoTime());
        if (failures > 0) {
          log.warn(
              "Cannot accept a connection from the legacy (C++) ssyncdctl (failure number {}): {}",
              failures,
              ErrorText.describe(e));
        }
        LockSupport.parkNanos(ACCEPT_RETRY_DELAY.toNanos());
      }
    }
  }

  private void serveOneRequestAndClose(SocketChannel client) {
    try {
      Optional<LegacyControlRequest> request = readRequest(client);
      if (request.isEmpty()) {
        return;
      }
      // Suspend the idle timeout while the command runs, by setting the client's last activity time
      // an hour into the future. The timeout is meant for slow clients, not for slow commands.
      lastActivityNanos.replace(client, System.nanoTime() + TimeUnit.HOURS.toNanos(1));
      try (LegacyCommandTranslator.LegacyResponse response = translator.execute(request.get())) {
        send(client, response.bytes());
      }
    } catch (IOException e) {
      log.debug("The legacy (C++) ssyncdctl disconnected: {}", ErrorText.describe(e));
    } catch (RuntimeException e) {
      log.error("A request from the legacy tool failed because of an internal error.", e);
    } finally {
      closeClient(client);
    }
  }

  private void send(SocketChannel client, byte[] response) throws IOException {
    ByteBuffer out = ByteBuffer.wrap(response);
    while (out.hasRemaining()) {
      lastActivityNanos.replace(client, System.nanoTime());
      client.write(out);
    }
  }

  /**
   * Reads one request. Returns empty if the client sent nothing. If the request is malformed, sends
   * an error response and returns empty.
   */
  private Optional<LegacyControlRequest> readRequest(SocketChannel client) throws IOException {
    ByteBuffer in = ByteBuffer.allocate(LegacyControlRequest.MAX_BYTES);
    int length = 0;
    while (length == 0 || length > in.position()) {
      boolean ended = client.read(in) < 0;
      if (ended && in.position() == 0) {
        return Optional.empty();
      }
      length = ended ? -1 : LegacyControlRequest.parseRequestLength(in.array(), in.position());
    }
    Optional<LegacyControlRequest> request =
        length < 0 ? Optional.empty() : LegacyControlRequest.parse(in.array(), length);
    if (request.isEmpty()) {
      send(client, MALFORMED);
    }
    return request;
  }

  private void closeClient(SocketChannel client) {
    lastActivityNanos.remove(client);
    try {
      client.close();
    } catch (IOException e) {
      log.debug("Cannot close a connection from the legacy tool: {}", ErrorText.describe(e));
    }
  }

  @Override
  public synchronized void close() {
    thread.shutdownNow();
    LegacySocketFile now = file;
    file = null;
    try {
      if (now != null) {
        now.close();
      }
    } catch (IOException e) {
      log.warn("Cannot remove the legacy control socket {}: {}", path, ErrorText.describe(e));
    }
    lastActivityNanos.keySet().forEach(this::closeClient);
  }
}
