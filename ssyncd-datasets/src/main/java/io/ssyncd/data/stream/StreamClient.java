package io.ssyncd.data.stream;

import io.ssyncd.data.DataException;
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

/**
 * Sends dataset requests to one other balancer, with one connection for each concurrent request.
 * Thread-safe.
 */
public final class StreamClient implements AutoCloseable {
  /** The connect timeout, which limits how long a failover waits for a dead host. */
  private static final int CONNECT_MS = 1_000;

  private static final int MOST_ANSWER = 8 << 20;

  private final String member;
  private final InetSocketAddress from;
  private final InetSocketAddress to;
  private final MemberTls tls;
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();
  private final Deque<Connection> idle = new ConcurrentLinkedDeque<>();
  private volatile boolean closed;

  /**
   * Creates a client that connects on the first request.
   *
   * @param from the local address to bind, by which the other member recognises this one
   */
  public StreamClient(String member, InetSocketAddress from, InetSocketAddress to, MemberTls tls) {
    this.member = member;
    this.from = from;
    this.to = to;
    this.tls = tls;
  }

  /**
   * Sends a request and returns the complete response, which must be small enough to buffer in
   * memory.
   */
  public byte[] ask(byte[] question) throws IOException {
    ByteArrayOutputStream answer = new ByteArrayOutputStream();
    exchange(
        question,
        Connection.PROMPT,
        (bytes, length) -> {
          if (answer.size() > MOST_ANSWER) {
            throw new IOException("the response exceeds the limit of " + MOST_ANSWER + " bytes");
          }
          answer.write(bytes, 0, length);
        });
    return answer.toByteArray();
  }

  /**
   * Sends a request and copies a response of any length to a stream. Returns normally only if the
   * response is complete.
   */
  public void stream(byte[] question, Throttle throttle, OutputStream into, LongAdder counted)
      throws IOException {
    throttle.streams.acquireUninterruptibly();
    try {
      exchange(
          question,
          Connection.SILENCE,
          (bytes, length) -> {
            into.write(bytes, 0, length);
            counted.add(length);
            LockSupport.parkNanos(throttle.pause(length, System.nanoTime()));
          });
    } finally {
      throttle.streams.release();
    }
  }

  private void exchange(byte[] question, Duration silence, Connection.Chunks chunks)
      throws IOException {
    Connection connection = idle.poll();
    if (connection != null && connection.isSilentFor(Connection.SILENCE.dividedBy(2))) {
      end(connection.plain());
      connection = null;
    }
    Socket socket = connection == null ? new Socket() : connection.plain();
    try {
      connection = connection == null ? connect(socket) : connection;
      connection.ask(question, silence, chunks);
      idle.push(connection);
    } catch (IOException e) {
      end(socket);
      throw e instanceof DataException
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

  private Connection connect(Socket socket) throws IOException {
    open.add(socket);
    if (closed) {
      throw new IOException("the transfer was cancelled");
    }
    socket.bind(from);
    socket.connect(to, CONNECT_MS);
    Connection connection = tls.openAsClient(socket);
    if (!connection.member().equals(member)) {
      throw new IOException(
          "a different member, " + connection.member() + ", responded at that address");
    }
    return connection;
  }

  private void end(Socket socket) {
    open.remove(socket);
    StreamServer.end(socket);
  }

  /** Closes all connections. Requests in progress fail immediately. */
  @Override
  public void close() {
    closed = true;
    open.forEach(this::end);
  }
}
