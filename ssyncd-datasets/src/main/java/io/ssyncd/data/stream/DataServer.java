package io.ssyncd.data.stream;

import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts the connections of other members, and serves each on its own thread. Thread-safe. */
final class DataServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DataServer.class);

  /**
   * The connection limit per client host, which prevents one host from using all of the server's
   * connections. For each dataset, it allows the maximum number of transfer streams, plus one
   * connection for other requests. It allows another 8 for each of 16 shared directories, which use
   * 5 for replication and the rest for commands.
   */
  private static final int MAX_CONNECTIONS_PER_HOST =
      Dataset.MAX_DATASETS * (DatasetReplicationConfig.MAX_STREAMS + 1) + 16 * 8;

  /** Allows 1,024 connections for datasets, and 16 shared directories with 30 other members. */
  private static final int MAX_CONNECTIONS = 4096;

  /** Each shared directory of each member reconnects when this member restarts. */
  private static final int BACKLOG = 512;

  private final ServerSocket listener = new ServerSocket();
  private final DataTls tls;
  private final Function<InetAddress, Optional<DataPort.Handler>> handlers;
  private final Map<Socket, Client> open = new ConcurrentHashMap<>();

  /**
   * @param stalled whether the connection has been idle for too long
   * @param service see {@link DataConnection#service}
   */
  private record Client(BooleanSupplier stalled, IntSupplier service) {}

  /**
   * Binds the port and starts accepting connections.
   *
   * @param handlers returns the handler for a client's address, or empty if that address may not
   *     start a TLS handshake
   */
  DataServer(
      InetSocketAddress at, DataTls tls, Function<InetAddress, Optional<DataPort.Handler>> handlers)
      throws IOException {
    this.tls = tls;
    this.handlers = handlers;
    try {
      listener.setReuseAddress(true);
      listener.bind(at, BACKLOG);
    } catch (IOException e) {
      listener.close();
      throw e;
    }
    Threads.startDaemon("data-port", this::runAcceptLoop);
  }

  int port() {
    return listener.getLocalPort();
  }

  /** Returns whether the server has stopped listening, because it was closed or has failed. */
  boolean isClosed() {
    return listener.isClosed();
  }

  /** Returns whether no connection belongs to the service or has yet to send its first request. */
  boolean isIdle(int service) {
    return open.values().stream()
        .mapToInt(client -> client.service().getAsInt())
        .noneMatch(its -> its == service || its == DataConnection.NO_SERVICE);
  }

  void closeConnectionsOf(int service) {
    open.forEach(
        (socket, client) -> {
          if (client.service().getAsInt() == service) {
            OwnFiles.closeQuietly(socket);
          }
        });
  }

  /**
   * Closes connections that have been idle for too long. Call this periodically, because socket
   * writes have no timeout.
   */
  void closeStalledConnections() {
    open.forEach(
        (socket, client) -> {
          if (client.stalled().getAsBoolean()) {
            OwnFiles.closeQuietly(socket);
          }
        });
  }

  private void runAcceptLoop() {
    try {
      while (true) {
        Socket socket = listener.accept();
        InetAddress from = socket.getInetAddress();
        long connectionsFromHost =
            open.keySet().stream().filter(each -> each.getInetAddress().equals(from)).count();
        Optional<DataPort.Handler> handler =
            connectionsFromHost < MAX_CONNECTIONS_PER_HOST && open.size() < MAX_CONNECTIONS
                ? handlers.apply(from)
                : Optional.empty();
        if (handler.isPresent()) {
          long since = System.nanoTime();
          open.put(
              socket,
              new Client(
                  () -> System.nanoTime() - since > DataConnection.IDLE_TIMEOUT.toNanos(),
                  () -> DataConnection.NO_SERVICE));
          Threads.startDaemon("data-send", () -> serveConnection(socket, handler.get()));
        } else {
          log.debug(
              "Rejected a connection to data.port from {}, which has {} open connections.",
              from,
              connectionsFromHost);
          OwnFiles.closeQuietly(socket);
        }
      }
    } catch (IOException e) {
      if (!isClosed()) {
        log.warn("Cannot accept connections on data.port: {}", e.toString());
        close();
      }
    }
  }

  private void serveConnection(Socket socket, DataPort.Handler handler) {
    try (socket) {
      DataConnection connection = tls.openAsServer(socket);
      open.put(
          socket,
          new Client(() -> connection.isIdleFor(DataConnection.IDLE_TIMEOUT), connection::service));
      connection.serveRequestsUntilDisconnected(handler);
    } catch (IOException e) {
      // A failed connection is logged only at debug level, because the member that opened the
      // connection reports the failure.
      log.debug(
          "The connection to data.port from {} was closed: {}",
          socket.getInetAddress(),
          e.toString());
    } finally {
      open.remove(socket);
    }
  }

  @Override
  public void close() {
    OwnFiles.closeQuietly(listener);
    open.keySet().forEach(OwnFiles::closeQuietly);
  }
}
