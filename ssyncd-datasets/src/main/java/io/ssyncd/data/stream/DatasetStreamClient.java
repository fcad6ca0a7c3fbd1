package io.ssyncd.data.stream;

import io.ssyncd.data.DatasetException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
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
import org.jspecify.annotations.Nullable;

/**
 * Sends dataset requests to one other balancer, with one connection for each concurrent request.
 * Thread-safe.
 */
public final class DatasetStreamClient implements AutoCloseable {
  /** The connect timeout, which limits how long a failover waits for a dead host. */
  private static final int CONNECT_TIMEOUT_MS = 1_000;

  private static final int MAX_RESPONSE_BYTES = 8 << 20;

  private final String member;
  private final @Nullable InetSocketAddress from;
  private final InetSocketAddress to;
  private final DatasetTls tls;
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();
  private final Deque<DatasetConnection> idle = new ConcurrentLinkedDeque<>();
  private volatile boolean closed;

  /**
   * Creates a client that connects on the first request.
   *
   * @param from the local address to bind, by which the other member recognises this one, or null
   *     to let the kernel choose
   */
  public DatasetStreamClient(
      String member, @Nullable InetSocketAddress from, InetSocketAddress to, DatasetTls tls) {
    this.member = member;
    this.from = from;
    this.to = to;
    this.tls = tls;
  }

  /**
   * Sends a request and returns the complete response, which must be small enough to buffer in
   * memory.
   */
  public byte[] sendRequest(byte[] request) throws IOException {
    ByteArrayOutputStream response = new ByteArrayOutputStream();
    sendRequestAndReadResponse(
        request,
        DatasetConnection.RESPONSE_TIMEOUT,
        (bytes, length) -> {
          if (response.size() > MAX_RESPONSE_BYTES) {
            throw new IOException(
                "the response exceeds the limit of " + MAX_RESPONSE_BYTES + " bytes");
          }
          response.write(bytes, 0, length);
        });
    return response.toByteArray();
  }

  /**
   * Sends a request and copies a response of any length to a stream. Returns normally only if the
   * response is complete.
   */
  public void sendRequestAndCopyResponseTo(
      byte[] request, TransferThrottle throttle, OutputStream into, LongAdder receivedBytes)
      throws IOException {
    throttle.streams.acquireUninterruptibly();
    try {
      sendRequestAndReadResponse(
          request,
          DatasetConnection.IDLE_TIMEOUT,
          (bytes, length) -> {
            into.write(bytes, 0, length);
            receivedBytes.add(length);
            LockSupport.parkNanos(throttle.reserveAndGetDelayNanos(length, System.nanoTime()));
          });
    } finally {
      throttle.streams.release();
    }
  }

  private void sendRequestAndReadResponse(
      byte[] request, Duration readTimeout, DatasetConnection.ChunkConsumer chunks)
      throws IOException {
    DatasetConnection connection = idle.poll();
    if (connection != null && connection.isIdleFor(DatasetConnection.IDLE_TIMEOUT.dividedBy(2))) {
      closeSocket(connection.tcpSocket());
      connection = null;
    }
    Socket socket = connection == null ? new Socket() : connection.tcpSocket();
    try {
      connection = connection == null ? connect(socket) : connection;
      connection.sendRequest(request, readTimeout, chunks);
      idle.push(connection);
    } catch (IOException e) {
      closeSocket(socket);
      throw e instanceof DatasetException
          ? e
          : new IOException(
              member
                  + " at "
                  + to.getHostString()
                  + " port "
                  + to.getPort()
                  + ": "
                  + Objects.requireNonNullElse(e.getMessage(), "the connection was closed"),
              e);
    }
  }

  private DatasetConnection connect(Socket socket) throws IOException {
    open.add(socket);
    if (closed) {
      throw new IOException("the transfer was cancelled");
    }
    socket.bind(from);
    socket.connect(to, CONNECT_TIMEOUT_MS);
    DatasetConnection connection = tls.openAsClient(socket);
    if (!connection.peerMemberName().equals(member)) {
      throw new IOException(
          "a different member, " + connection.peerMemberName() + ", responded at that address");
    }
    return connection;
  }

  private void closeSocket(Socket socket) {
    open.remove(socket);
    DatasetStreamServer.closeQuietly(socket);
  }

  /** Closes all connections. Requests in progress fail immediately. */
  @Override
  public void close() {
    closed = true;
    open.forEach(this::closeSocket);
  }
}
