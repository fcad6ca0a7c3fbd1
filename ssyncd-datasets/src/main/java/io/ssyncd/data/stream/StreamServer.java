package io.ssyncd.data.stream;

import io.ssyncd.data.DataConfig;
import io.ssyncd.data.Dataset;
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
public final class StreamServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(StreamServer.class);

  /**
   * The most connections that one member can need. The limit prevents one host from using up the
   * connections of the others.
   */
  private static final int MOST_OF_A_HOST = Dataset.MOST_SETS * (DataConfig.MOST_STREAMS + 1);

  private static final int MOST = 1024;

  private final ServerSocket listener = new ServerSocket();
  private final MemberTls tls;
  private final Predicate<InetAddress> allowed;
  private final Answers answers;

  /** Maps each open socket to a check of whether it has been idle for too long. */
  private final Map<Socket, BooleanSupplier> open = new ConcurrentHashMap<>();

  /** Handles requests. Many threads call it concurrently. */
  public interface Answers {
    /**
     * Handles one request. The message of an {@link IOException} is sent to the client.
     *
     * @param member the member named in the client's certificate
     * @param to the response stream; its {@code flush} sends a keep-alive
     */
    void answer(String member, byte[] question, OutputStream to) throws IOException;
  }

  /**
   * Binds the port and starts accepting connections.
   *
   * @param allowed selects the addresses that may start a TLS handshake
   */
  public StreamServer(
      InetSocketAddress at, MemberTls tls, Predicate<InetAddress> allowed, Answers answers)
      throws IOException {
    this.tls = tls;
    this.allowed = allowed;
    this.answers = answers;
    try {
      listener.setReuseAddress(true);
      listener.bind(at);
    } catch (IOException e) {
      listener.close();
      throw e;
    }
    Threads.startDaemon("data-port", this::accept);
  }

  /** Returns the port on which the server listens. */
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
  public void sweep() {
    open.forEach(
        (socket, stalled) -> {
          if (stalled.getAsBoolean()) {
            end(socket);
          }
        });
  }

  private void accept() {
    try {
      while (true) {
        Socket socket = listener.accept();
        InetAddress from = socket.getInetAddress();
        long its =
            open.keySet().stream().filter(each -> each.getInetAddress().equals(from)).count();
        if (its < MOST_OF_A_HOST && open.size() < MOST && allowed.test(from)) {
          long since = System.nanoTime();
          open.put(socket, () -> System.nanoTime() - since > Connection.SILENCE.toNanos());
          Threads.startDaemon("data-send", () -> serve(socket));
        } else {
          log.debug(
              "Rejected a connection to data.port from {}, which has {} open connections.",
              from,
              its);
          end(socket);
        }
      }
    } catch (IOException e) {
      if (!isClosed()) {
        log.warn("Cannot accept connections on data.port: {}", e.toString());
        close();
      }
    }
  }

  private void serve(Socket socket) {
    try (socket) {
      Connection connection = tls.openAsServer(socket);
      open.put(socket, () -> connection.isSilentFor(Connection.SILENCE));
      connection.serve(answers);
    } catch (IOException e) {
      log.debug(
          "The connection to data.port from {} was closed: {}",
          socket.getInetAddress(),
          e.toString()); // Debug level suffices, because the pulling member reports the failure.
    } finally {
      open.remove(socket);
    }
  }

  @Override
  public void close() {
    end(listener);
    open.keySet().forEach(StreamServer::end);
  }

  static void end(Closeable socket) {
    try {
      socket.close();
    } catch (IOException e) {
      log.warn("Cannot close the socket {}.", socket, e);
    }
  }
}
