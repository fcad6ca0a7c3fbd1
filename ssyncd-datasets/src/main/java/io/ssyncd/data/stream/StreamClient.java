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

/** Asks one other balancer, on as many connections as threads ask at once. Thread-safe. */
public final class StreamClient implements AutoCloseable {
  /** What a failover waits for a host that is dead. */
  private static final int CONNECT_MS = 1_000;

  private static final int MOST_ANSWER = 8 << 20;

  private final String member;
  private final InetSocketAddress from;
  private final InetSocketAddress to;
  private final MemberTls tls;
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();
  private final Deque<Connection> idle = new ConcurrentLinkedDeque<>();
  private volatile boolean closed;

  /** Connects when it first asks, {@code from} an address that the other knows this member by. */
  public StreamClient(String member, InetSocketAddress from, InetSocketAddress to, MemberTls tls) {
    this.member = member;
    this.from = from;
    this.to = to;
    this.tls = tls;
  }

  /** For an answer that fits into memory. */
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

  /** For an answer of any length; returns only if it is whole. */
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

  /** Whoever still asks fails at once. */
  @Override
  public void close() {
    closed = true;
    open.forEach(this::end);
  }
}
