package io.ssyncd.data.stream;

import io.ssyncd.data.DatasetException;
import io.ssyncd.log.file.OwnFiles;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Deque;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to one other member, with one connection for each concurrent request. Thread-safe.
 */
public final class DataClient implements AutoCloseable {
  /** The connect timeout, which limits how long a failover waits for a dead host. */
  private static final int CONNECT_TIMEOUT_MS = 1_000;

  private static final int MAX_RESPONSE_BYTES = 8 << 20;

  private final String member;
  private final BooleanSupplier isOutdated;
  private final RouteFinder routes;
  private final DataTls tls;
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();
  private final Deque<DataConnection> idle = new ConcurrentLinkedDeque<>();
  private volatile boolean closed;

  /** Null until the first connection and after a failure, because the member may have moved. */
  private volatile @Nullable Route route;

  /**
   * @param from the local address to bind, by which the other member recognises this one, or null
   *     to let the kernel choose
   */
  record Route(@Nullable InetSocketAddress from, InetSocketAddress to) {}

  interface RouteFinder {
    Route find() throws IOException;
  }

  /** Reads a response. The stream fails if the other member does, and needs no closing. */
  public interface ResponseReader<T> {
    T read(InputStream response) throws IOException;
  }

  DataClient(String member, BooleanSupplier isOutdated, RouteFinder routes, DataTls tls) {
    this.member = member;
    this.isOutdated = isOutdated;
    this.routes = routes;
    this.tls = tls;
  }

  /**
   * Sends a request and returns the complete response, which must be small enough to buffer in
   * memory.
   */
  public byte[] sendRequest(byte[] request) throws IOException {
    return sendRequest(
        request,
        DataConnection.RESPONSE_TIMEOUT,
        response -> {
          byte[] bytes = response.readNBytes(MAX_RESPONSE_BYTES + 1);
          if (bytes.length > MAX_RESPONSE_BYTES) {
            throw new IOException(
                "the response from " + member + " exceeds " + MAX_RESPONSE_BYTES + " bytes");
          }
          return bytes;
        });
  }

  /**
   * Sends a request and lets the reader consume the response. The reader's own exceptions reach the
   * caller unchanged. If the reader leaves data unread, the rest of the response is abandoned.
   * Otherwise this method returns normally only if the response is complete.
   *
   * @param readTimeout the longest time without any data or keep-alive
   */
  public <T> T sendRequest(byte[] request, Duration readTimeout, ResponseReader<T> reader)
      throws IOException {
    if (isOutdated.getAsBoolean()) {
      throw DataPort.outdated(member);
    }
    Route known = route;
    Route current = known == null ? routes.find() : known;
    route = current;
    DataConnection connection = takeIdleOrConnect(current);
    boolean reusable = false;
    try {
      InputStream response =
          connection.sendRequest(request, readTimeout, e -> onFailure(current, e));
      T result = reader.read(response);
      reusable = response.read() < 0;
      return result;
    } catch (EOFException e) {
      throw new IOException("the response from " + member + " is too short", e);
    } finally {
      if (reusable) {
        idle.push(connection);
      } else {
        closeSocket(connection.tcpSocket());
      }
    }
  }

  /**
   * Sends a request and copies a response of any length to a stream. Returns normally only if the
   * response is complete.
   */
  public void sendRequestAndCopyResponseTo(
      byte[] request, TransferThrottle throttle, OutputStream into, LongAdder receivedBytes)
      throws IOException {
    byte[] bytes = new byte[DataConnection.MAX_CHUNK_BYTES];
    throttle.streams.acquireUninterruptibly();
    try {
      sendRequest(
          request,
          DataConnection.IDLE_TIMEOUT,
          response -> {
            for (int length = response.read(bytes); length >= 0; length = response.read(bytes)) {
              into.write(bytes, 0, length);
              receivedBytes.add(length);
              LockSupport.parkNanos(throttle.reserveAndGetDelayNanos(length, System.nanoTime()));
            }
            return into;
          });
    } finally {
      throttle.streams.release();
    }
  }

  private DataConnection takeIdleOrConnect(Route via) throws IOException {
    for (DataConnection pooled = idle.poll(); pooled != null; pooled = idle.poll()) {
      if (!pooled.isIdleFor(DataConnection.IDLE_TIMEOUT.dividedBy(2))) {
        return pooled;
      }
      closeSocket(pooled.tcpSocket());
    }
    Socket socket = new Socket();
    open.add(socket);
    try {
      if (closed) {
        throw new IOException("the transfer was cancelled");
      }
      socket.bind(via.from());
      socket.connect(via.to(), CONNECT_TIMEOUT_MS);
      DataConnection connection = tls.openAsClient(socket);
      if (!connection.peerMemberName().equals(member)) {
        throw new IOException(
            "a different member, " + connection.peerMemberName() + ", responded at that address");
      }
      return connection;
    } catch (IOException e) {
      closeSocket(socket);
      throw onFailure(via, e);
    }
  }

  /**
   * Returns the exception for the caller. Unless the member itself reported the error, it may have
   * restarted, so the idle connections are closed before each of them fails another request.
   */
  private IOException onFailure(Route via, IOException e) {
    if (e instanceof DatasetException) {
      return e;
    }
    route = null;
    for (DataConnection pooled = idle.poll(); pooled != null; pooled = idle.poll()) {
      closeSocket(pooled.tcpSocket());
    }
    return new IOException(
        member
            + " at "
            + via.to().getHostString()
            + " port "
            + via.to().getPort()
            + ": "
            + Objects.requireNonNullElse(e.getMessage(), "the connection was closed"),
        e);
  }

  private void closeSocket(Socket socket) {
    open.remove(socket);
    OwnFiles.closeQuietly(socket);
  }

  /** Closes all connections. Requests in progress fail immediately. */
  @Override
  public void close() {
    closed = true;
    open.forEach(this::closeSocket);
  }
}
