package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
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
 * Listens on the Unix control socket of one {@link Role} and passes permitted requests to {@link
 * Requests}. Each connection has its own thread, with at most {@value #MAX_CONNECTIONS} at once. At
 * the limit, a long-lived response, such as a forgotten {@code ssyncdctl watch}, is evicted to
 * admit a new client.
 */
public final class ControlSocket implements AutoCloseable {
  /**
   * The limit on concurrent connections. Clients above the limit are asked to retry; at twice the
   * limit, new connections are closed at once.
   */
  public static final int MAX_CONNECTIONS = 32;

  /** Larger requests are refused. */
  public static final int MAX_REQUEST_BYTES = 64 * 1024;

  /** A client that stops reading its response for this long is disconnected. */
  static final Duration PATIENCE = Duration.ofSeconds(30);

  /**
   * A client that has not sent a complete request within this time is disconnected to free its
   * connection slot.
   */
  static final Duration REQUEST_PATIENCE = Duration.ofSeconds(5);

  /**
   * The pause after a failed accept, because errors such as "too many open files" would repeat
   * immediately.
   */
  private static final Duration ACCEPT_PAUSE = Duration.ofSeconds(1);

  /**
   * The file mode of the additional sockets for the groups in {@code control.viewers} and {@code
   * control.secrets}.
   */
  static final Set<PosixFilePermission> GROUPS = PosixFilePermissions.fromString("rw-rw----");

  private static final Logger log = LoggerFactory.getLogger(ControlSocket.class);
  private static final ObjectMapper JSON = new ObjectMapper();

  private final Role role;
  private final Path path;
  private Set<PosixFilePermission> mode;
  private Optional<String> group;
  private final Requests requests;
  private final Duration requestPatience;
  private final Duration patience;
  private volatile ServerSocketChannel server;
  private volatile boolean closed;
  private String lastFailure = "";

  /** The open connections, oldest first. */
  private final Collection<ControlConnection> open = new ConcurrentLinkedQueue<>();

  private final ScheduledExecutorService reaper =
      Executors.newSingleThreadScheduledExecutor(Threads.daemonFactory("control-reaper"));

  /**
   * Opens the main control socket, which has the role {@link Role#GROUP}.
   *
   * @param path the socket path; a missing directory is created and a stale socket is replaced
   * @param mode the socket's file permissions
   * @param group the group that owns the socket and its directory, or empty for the daemon's group
   * @throws IOException if the path is not a socket or belongs to a running daemon
   */
  public ControlSocket(
      Path path, Set<PosixFilePermission> mode, Optional<String> group, Requests requests)
      throws IOException {
    this(Role.GROUP, path, mode, group, requests, REQUEST_PATIENCE, PATIENCE);
  }

  /** Opens the additional socket of a role, accessible to the given Unix group. */
  ControlSocket(Role role, Path control, String group, Requests requests) throws IOException {
    this(
        role,
        role.socket(control),
        GROUPS,
        Optional.of(group),
        requests,
        REQUEST_PATIENCE,
        PATIENCE);
  }

  ControlSocket(
      Role role,
      Path path,
      Set<PosixFilePermission> mode,
      Optional<String> group,
      Requests requests,
      Duration requestPatience,
      Duration patience)
      throws IOException {
    this.role = role;
    this.path = path.toAbsolutePath();
    this.mode = mode;
    this.group = group;
    this.requests = requests;
    this.requestPatience = requestPatience;
    this.patience = patience;
    this.server = SocketFile.listen(role, this.path, mode, group);
  }

  /** Starts accepting connections. */
  public void start() {
    Threads.startDaemon("control-accept", this::accept);
    long period = Math.max(10, Math.min(requestPatience.toMillis(), patience.toMillis()) / 4);
    ScheduledFuture<?> unused =
        reaper.scheduleWithFixedDelay(this::look, period, period, TimeUnit.MILLISECONDS);
  }

  private void accept() {
    while (true) {
      try {
        SocketChannel channel = server.accept();
        if (open.size() >= 2 * MAX_CONNECTIONS) {
          channel.close();
          continue;
        }
        ControlConnection connection = new ControlConnection(channel, role, JSON);
        open.add(connection);
        boolean room = hasRoom();
        Threads.startDaemon("control", () -> serve(connection, room));
      } catch (ClosedChannelException e) {
        if (closed) {
          return;
        }
      } catch (IOException e) {
        log.warn("Cannot accept a connection on the control socket {}: {}", path, ErrorText.of(e));
        LockSupport.parkNanos(ACCEPT_PAUSE.toNanos());
      }
    }
  }

  private void serve(ControlConnection connection, boolean room) {
    try (connection) {
      // Read the request even if it will be refused, because closing with unread input could reset
      // the connection and lose the response.
      Optional<byte[]> line = connection.readRequest(MAX_REQUEST_BYTES);
      if (line.isEmpty()) {
        return;
      }
      // Check the limit again, because other clients may have disconnected since the accept.
      if (!room && !hasRoom() && !oneLeaves()) {
        connection.error(
            Exit.TRY_AGAIN,
            "the daemon has reached its limit of "
                + MAX_CONNECTIONS
                + " control connections; retry later");
        return;
      }
      JsonNode request;
      try {
        request = JSON.readTree(line.get());
      } catch (IOException e) {
        connection.error(Exit.USAGE, "the request is not valid JSON");
        return;
      }
      if (request instanceof ObjectNode object) {
        answer(object, connection);
      } else {
        connection.error(Exit.USAGE, "the request is not a JSON object");
      }
    } catch (IOException e) {
      log.debug(
          "A control connection closed before the response was complete: {}", ErrorText.of(e));
    } catch (RuntimeException e) {
      log.error("A control request failed because of an internal error.", e);
    } finally {
      open.remove(connection);
    }
  }

  private void answer(ObjectNode request, ControlConnection connection) throws IOException {
    String verb = request.path("verb").asText();
    if (role.mayUse(verb) || connection.access().role().mayUse(verb)) {
      requests.answer(request, connection);
    } else {
      connection.error(
          Exit.NO_PERMISSION,
          "permission denied: the group in "
              + role.key()
              + " has read-only access; run "
              + Shown.text(verb)
              + " as root or as a user of the group in control.group");
    }
  }

  private boolean hasRoom() {
    return open.stream().filter(one -> !one.leaves()).count() <= MAX_CONNECTIONS;
  }

  /**
   * Evicts the oldest connection with a long-lived response. Returns false if there is no such
   * connection.
   */
  private boolean oneLeaves() {
    synchronized (open) {
      Optional<ControlConnection> oldest =
          open.stream().filter(ControlConnection::canLeave).findFirst();
      oldest.ifPresent(ControlConnection::leave);
      return oldest.isPresent();
    }
  }

  /** Changes the socket's file mode and group. Existing connections stay open. */
  synchronized void admit(Set<PosixFilePermission> others, Optional<String> newGroup)
      throws IOException {
    SocketFile.admit(role, path, others, newGroup);
    mode = others;
    group = newGroup;
  }

  private void look() {
    reap();
    renew();
  }

  /**
   * Re-creates a deleted socket file, so that a cleanup of /run cannot make the daemon unreachable.
   */
  private synchronized void renew() {
    if (closed || Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    try {
      listenAnew();
      log.warn("The control socket {} was deleted. The daemon has re-created it.", path);
    } catch (IOException e) {
      if (!e.toString().equals(lastFailure)) {
        lastFailure = e.toString();
        log.warn(
            "The control socket {} was deleted and cannot be re-created, so ssyncdctl cannot"
                + " connect: {}",
            path,
            ErrorText.of(e));
      }
    }
  }

  private void listenAnew() throws IOException {
    ServerSocketChannel old = server;
    server = SocketFile.listen(role, path, mode, group);
    old.close();
    lastFailure = "";
  }

  private void reap() {
    int cut = 0;
    for (ControlConnection connection : open) {
      if (connection.waitedLongerThan(requestPatience, patience)) {
        connection.close();
        cut++;
      }
    }
    if (cut > 0) {
      log.warn(
          "Disconnected {} stalled clients from the control socket. Each had either sent no"
              + " complete request within {} s, or stopped reading its response for {} s.",
          cut,
          requestPatience.toSeconds(),
          patience.toSeconds());
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    try {
      server.close();
      Files.deleteIfExists(path);
    } catch (IOException e) {
      log.warn("Cannot remove the control socket {}: {}", path, ErrorText.of(e));
    }
    reaper.shutdownNow();
    open.forEach(ControlConnection::close);
  }
}
