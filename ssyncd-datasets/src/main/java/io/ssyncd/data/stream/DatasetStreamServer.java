package io.ssyncd.data.stream;

import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.log.concurrent.Threads;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves dataset requests from other balancers. Thread-safe. */
public final class DatasetStreamServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DatasetStreamServer.class);

  /**
   * The connection limit per client host, which prevents one host from using all of the server's
   * connections. For each dataset, it allows the maximum number of transfer streams, plus one
   * connection for other requests.
   */
  private static final int MAX_CONNECTIONS_PER_HOST =
      Dataset.MAX_DATASETS * (DatasetReplicationConfig.MAX_STREAMS + 1);

  private static final int MAX_CONNECTIONS = 1024;

  private final ServerSocket listener = new ServerSocket();
  private final DatasetTls tls;
  private final Predicate<InetAddress> allowed;
  private final Handler handler;

  /** Maps each open socket to a check of whether it has been idle for too long. */
  private final Map<Socket, BooleanSupplier> open = new ConcurrentHashMap<>();

  /** Handles requests. Many threads call it concurrently. */
  public interface Handler {
    /**
     * Handles one request. The message of an {@link IOException} is sent to the client.
     *
     * @param member the member named in the client's certificate
     * @param to the response stream; its {@code flush} sends a keep-alive
     */
    void handle(String member, byte[] request, OutputStream to) throws IOException;
  }

  /**
   * Binds the port and starts accepting connections.
   *
   * @param allowed selects the addresses that may start a TLS handshake
   */
  public DatasetStreamServer(
      InetSocketAddress at, DatasetTls tls, Predicate<InetAddress> allowed, Handler handler)
      throws IOException {
    this.tls = tls;
    this.allowed = allowed;
    this.handler = handler;
    try {
      listener.setReuseAddress(true);
      listener.bind(at);
    } catch (IOException e) {
      listener.close();
      throw e;
    }
    Threads.startDaemon("data-port", this::runAcceptLoop);
  }

  public int port() {
    return listener.getLocalPort();
  }

  /** Returns whether the server has stopped listening, because it was closed or has failed. */
  public boolean isClosed() {
    return listener.isClosed();
  }

  /** Returns whether no client is connected. */
  public boolean isIdle() {
    return open.isEmpty();
  }

  /**
   * Closes connections that have been idle for too long. Call this periodically, because socket
   * writes have no timeout.
   */
  public void closeStalledConnections() {
    open.forEach(
        (socket, stalled) -> {
          if (stalled.getAsBoolean()) {
            closeQuietly(socket);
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
        if (connectionsFromHost < MAX_CONNECTIONS_PER_HOST
            && open.size() < MAX_CONNECTIONS
            && allowed.test(from)) {
          long since = System.nanoTime();
          open.put(
              socket, () -> System.nanoTime() - since > DatasetConnection.IDLE_TIMEOUT.toNanos());
          Threads.startDaemon("data-send", () -> serveConnection(socket));
        } else {
          log.debug(
              "Rejected a connection to data.port from {}, which has {} open connections.",
              from,
              connectionsFromHost);
          closeQuietly(socket);
        }
      }
    } catch (IOException e) {
      if (!isClosed()) {
        log.warn("Cannot accept connections on data.port: {}", e.toString());
        close();
      }
    }
  }

  private void serveConnection(Socket socket) {
    try (socket) {
      DatasetConnection connection = tls.openAsServer(socket);
      open.put(socket, () -> connection.isIdleFor(DatasetConnection.IDLE_TIMEOUT));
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
    closeQuietly(listener);
    open.keySet().forEach(DatasetStreamServer::closeQuietly);
  }

  static void closeQuietly(Closeable socket) {
    try {
      socket.close();
    } catch (IOException e) {
      log.warn("Cannot close the socket {}.", socket, e);
    }
  }
}
