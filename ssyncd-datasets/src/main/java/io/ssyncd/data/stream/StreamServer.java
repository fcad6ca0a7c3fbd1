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

/** Answers other balancers. Thread-safe. */
public final class StreamServer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(StreamServer.class);

  /** All that one member can need; so no host takes the places of another. */
  private static final int MOST_OF_A_HOST = Dataset.MOST_SETS * (DataConfig.MOST_STREAMS + 1);

  private static final int MOST = 1024;

  private final ServerSocket listener = new ServerSocket();
  private final MemberTls tls;
  private final Predicate<InetAddress> allowed;
  private final Answers answers;

  /** Each with whether it has stood still for too long. */
  private final Map<Socket, BooleanSupplier> open = new ConcurrentHashMap<>();

  /** Called by many threads at once. */
  public interface Answers {
    /**
     * Answers; the text of a failure is told to who asks.
     *
     * @param member whom the certificate names
     * @param to its {@code flush} tells that the answer is still being worked at
     */
    void answer(String member, byte[] question, OutputStream to) throws IOException;
  }

  /**
   * Listens.
   *
   * @param allowed who gets as far as a handshake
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

  /** Where it listens. */
  public int port() {
    return listener.getLocalPort();
  }

  /** Whether it has stopped listening, also by a failure. */
  public boolean isClosed() {
    return listener.isClosed();
  }

  /** Whether nobody is connected. */
  public boolean isIdle() {
    return open.isEmpty();
  }

  /** Ends connections that stand still, for writes have no timeout. To be called now and then. */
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
          e.toString()); // who pulls warns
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
