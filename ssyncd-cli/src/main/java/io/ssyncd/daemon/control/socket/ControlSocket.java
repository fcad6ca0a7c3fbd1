package io.ssyncd.daemon.control.socket;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Collection;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Listens on the Unix control socket of one {@link ControlAccessRole}, and passes permitted
 * requests to {@link ControlRequestDispatcher}.
 *
 * <p>Each connection has its own thread. If {@value #MAX_CONNECTIONS} connections are open, a
 * long-running stream, such as a forgotten {@code ssyncdctl watch}, is closed to admit a new
 * client.
 */
public final class ControlSocket implements AutoCloseable {
  /**
   * The limit on concurrent connections. A client above the limit gets an error that asks it to
   * retry. At twice the limit, new connections are closed immediately.
   */
  public static final int MAX_CONNECTIONS = 32;

  /** The maximum size of a request line. Larger requests are refused. */
  public static final int MAX_REQUEST_BYTES = 64 * 1024;

  /** A client that stops reading its response for this long is disconnected. */
  static final Duration STALL_TIMEOUT = Duration.ofSeconds(30);

  /**
   * A client that has not sent a complete request within this time is disconnected to free its
   * connection slot.
   */
  static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(5);

  /**
   * The pause after a failed accept, because errors such as "too many open files" would repeat
   * immediately.
   */
  private static final Duration ACCEPT_PAUSE = Duration.ofSeconds(1);

  /**
   * The file mode of the two additional control sockets. These serve the Unix groups that the
   * settings {@code control.viewers} and {@code control.secrets} name.
   */
  static final Set<PosixFilePermission> GROUP_ACCESS_MODE =
      PosixFilePermissions.fromString("rw-rw----");

  private static final Logger log = LoggerFactory.getLogger(ControlSocket.class);

  private final ControlAccessRole role;
  private final Path path;
  private Set<PosixFilePermission> mode;
  private Optional<String> group;
  private final ControlRequestDispatcher requests;
  private final Duration requestTimeout;
  private final Duration stallTimeout;
  private volatile ServerSocketChannel server;
  private volatile boolean closed;
  private String lastFailure = "";

  /** The open connections, oldest first. */
  private final Collection<ControlConnection> open = new ConcurrentLinkedQueue<>();

  private final ScheduledExecutorService reaper =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("control-reaper"));

  /**
   * Opens the main control socket, which has the role {@link ControlAccessRole#GROUP}.
   *
   * @param path the socket path; a missing directory is created and a stale socket is replaced
   * @param mode the socket's file permissions
   * @param group the group that owns the socket and its directory, or empty for the daemon's group
   * @throws IOException if the path is not a socket or belongs to a running daemon
   */
  public ControlSocket(
      Path path,
      Set<PosixFilePermission> mode,
      Optional<String> group,
      ControlRequestDispatcher requests)
      throws IOException {
    this(ControlAccessRole.GROUP, path, mode, group, requests, REQUEST_TIMEOUT, STALL_TIMEOUT);
  }

  /**
   * Opens an additional control socket for one Unix group.
   *
   * @param role the access level that the socket grants
   * @param control the path of the main control socket, from which this socket's path is derived
   * @param group the Unix group whose users may connect
   */
  ControlSocket(
      ControlAccessRole role, Path control, String group, ControlRequestDispatcher requests)
      throws IOException {
    this(
        role,
        role.socketPath(control),
        GROUP_ACCESS_MODE,
        Optional.of(group),
        requests,
        REQUEST_TIMEOUT,
        STALL_TIMEOUT);
  }

  ControlSocket(
      ControlAccessRole role,
      Path path,
      Set<PosixFilePermission> mode,
      Optional<String> group,
      ControlRequestDispatcher requests,
      Duration requestTimeout,
      Duration stallTimeout)
      throws IOException {
    this.role = role;
    this.path = path.toAbsolutePath();
    this.mode = mode;
    this.group = group;
    this.requests = requests;
    this.requestTimeout = requestTimeout;
    this.stallTimeout = stallTimeout;
    this.server = ControlSocketFile.listen(role, this.path, mode, group);
  }

  public void start() {
    Threads.startDaemon("control-accept", this::acceptConnections);
    long period = Math.max(10, Math.min(requestTimeout.toMillis(), stallTimeout.toMillis()) / 4);
    ScheduledFuture<?> unused =
        reaper.scheduleWithFixedDelay(this::runHousekeeping, period, period, TimeUnit.MILLISECONDS);
  }

  private void acceptConnections() {
    while (true) {
      try {
        SocketChannel channel = server.accept();
        if (open.size() >= 2 * MAX_CONNECTIONS) {
          channel.close();
          continue;
        }
        ControlConnection connection = new ControlConnection(channel, role);
        open.add(connection);
        boolean withinLimit = isConnectionCountWithinLimit();
        Threads.startDaemon("control", () -> serveOneRequestAndClose(connection, withinLimit));
      } catch (ClosedChannelException e) {
        if (closed) {
          return;
        }
      } catch (IOException e) {
        log.warn(
            "Cannot accept a connection on the control socket {}: {}", path, ErrorText.describe(e));
        LockSupport.parkNanos(ACCEPT_PAUSE.toNanos());
      }
    }
  }

  private void serveOneRequestAndClose(
      ControlConnection connection, boolean wasWithinConnectionLimitAtAccept) {
    try (connection) {
      // Read the request even if it will be refused, because closing with unread input could reset
      // the connection and lose the response.
      Optional<byte[]> line = connection.readRequest(MAX_REQUEST_BYTES);
      if (line.isEmpty()) {
        return;
      }
      // If this client exceeded the connection limit when it was accepted, check the limit again,
      // because other clients may have left. If the limit is still exceeded, close the oldest
      // stream, such as "ssyncdctl watch". Refuse the client only if there is no stream to close.
      if (!wasWithinConnectionLimitAtAccept
          && !isConnectionCountWithinLimit()
          && !closeOldestStreamingConnection()) {
        connection.sendError(
            ExitCode.TRY_AGAIN,
            "the daemon has reached its limit of "
                + MAX_CONNECTIONS
                + " control connections; retry later");
        return;
      }
      JsonNode request;
      try {
        request = JsonText.parseFirst(line.get());
      } catch (IOException e) {
        connection.sendError(ExitCode.USAGE, "the request is not valid JSON");
        return;
      }
      if (request instanceof ObjectNode object) {
        authorizeAndDispatch(object, connection);
      } else {
        connection.sendError(ExitCode.USAGE, "the request is not a JSON object");
      }
    } catch (IOException e) {
      log.debug(
          "A control connection closed before the response was complete: {}",
          ErrorText.describe(e));
    } catch (RuntimeException e) {
      log.error("A control request failed because of an internal error.", e);
    } finally {
      open.remove(connection);
    }
  }

  private void authorizeAndDispatch(ObjectNode request, ControlConnection connection)
      throws IOException {
    String command = request.path("verb").asText();
    if (role.allowsCommand(command)
        || connection.clientCredentials().role().allowsCommand(command)) {
      requests.dispatch(request, connection);
    } else {
      connection.sendError(
          ExitCode.NO_PERMISSION,
          "permission denied: the group in "
              + role.configKey()
              + " has read-only access; run "
              + UntrustedText.quote(command)
              + " as root or as a user of the group in control.group");
    }
  }

  private boolean isConnectionCountWithinLimit() {
    return open.stream().filter(one -> !one.wasEvicted()).count() <= MAX_CONNECTIONS;
  }

  /**
   * Frees a connection slot by ending the oldest long-running stream, such as {@code ssyncdctl
   * watch}. Returns false if no such stream is open.
   */
  private boolean closeOldestStreamingConnection() {
    synchronized (open) {
      Optional<ControlConnection> oldest =
          open.stream().filter(ControlConnection::isEvictable).findFirst();
      oldest.ifPresent(ControlConnection::evictToMakeRoomForNewClient);
      return oldest.isPresent();
    }
  }

  /** Changes the socket's file mode and group. Existing connections stay open. */
  synchronized void updatePermissions(Set<PosixFilePermission> newMode, Optional<String> newGroup)
      throws IOException {
    ControlSocketFile.applyPermissions(role, path, newMode, newGroup);
    mode = newMode;
    group = newGroup;
  }

  private void runHousekeeping() {
    closeStalledConnections();
    recreateSocketFileIfDeleted();
  }

  /**
   * Re-creates a deleted socket file, so that a cleanup of /run cannot make the daemon unreachable.
   */
  private synchronized void recreateSocketFileIfDeleted() {
    if (closed || Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    try {
      ServerSocketChannel old = server;
      server = ControlSocketFile.listen(role, path, mode, group);
      old.close();
      lastFailure = "";
      log.warn("The control socket {} was deleted. The daemon has re-created it.", path);
    } catch (IOException e) {
      if (!e.toString().equals(lastFailure)) {
        lastFailure = e.toString();
        log.warn(
            "The control socket {} was deleted and cannot be re-created, so ssyncdctl cannot"
                + " connect: {}",
            path,
            ErrorText.describe(e));
      }
    }
  }

  private void closeStalledConnections() {
    int closedCount = 0;
    for (ControlConnection connection : open) {
      if (connection.hasTimedOut(requestTimeout, stallTimeout)) {
        connection.close();
        closedCount++;
      }
    }
    if (closedCount > 0) {
      log.warn(
          "Disconnected {} stalled clients from the control socket. Each had either sent no"
              + " complete request within {} s, or stopped reading its response for {} s.",
          closedCount,
          requestTimeout.toSeconds(),
          stallTimeout.toSeconds());
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    try {
      server.close();
      Files.deleteIfExists(path);
    } catch (IOException e) {
      log.warn("Cannot remove the control socket {}: {}", path, ErrorText.describe(e));
    }
    reaper.shutdownNow();
    open.forEach(ControlConnection::close);
  }
}
