package io.ssyncd.haproxy.peers;

import io.ssyncd.node.runtime.MemberRuntime;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * A non-blocking connection to HAProxy. Threads may share it like a {@link Connector.ByteStream}.
 */
public final class PeerSocket implements Closeable {
  /** The name under which haproxy.cfg must list ssyncd. */
  private static final String OWN_NAME = "ssyncd";

  private static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(2);
  private static final int STATUS_LINE_BYTES = 4;

  private final MemberRuntime runtime;
  private final Connector.ByteStream stream;

  /** Starts to connect. */
  public PeerSocket(MemberRuntime runtime, Connector connector, SocketAddress address)
      throws IOException {
    this.runtime = runtime;
    this.stream = connector.connect(address);
  }

  /** Connects and completes the handshake. An exception's message names the setting to correct. */
  public void connect(String localPeerName) throws IOException, InterruptedException {
    long deadline = runtime.nanoTime() + HANDSHAKE_TIMEOUT.toNanos();
    finishConnect(deadline);
    String identity = OWN_NAME + " " + ProcessHandle.current().pid() + " 1";
    ByteBuffer hello =
        StandardCharsets.UTF_8.encode("HAProxyS 2.1\n" + localPeerName + "\n" + identity + "\n");
    sendAll(hello, deadline);
    ByteBuffer status = ByteBuffer.allocate(STATUS_LINE_BYTES);
    while (status.hasRemaining()) {
      awaitBefore(SelectionKey.OP_READ, deadline);
      read(status);
    }
    requireAccepted(new String(status.array(), StandardCharsets.US_ASCII), localPeerName);
  }

  /** Connects without a handshake. Deadlines are values of {@link MemberRuntime#nanoTime}. */
  public void finishConnect(long deadline) throws IOException, InterruptedException {
    while (!stream.finishConnect()) {
      awaitBefore(SelectionKey.OP_CONNECT, deadline);
    }
  }

  public void sendAll(ByteBuffer bytes, long deadline) throws IOException, InterruptedException {
    while (bytes.hasRemaining()) {
      awaitBefore(SelectionKey.OP_WRITE, deadline);
      stream.write(bytes);
    }
  }

  private static void requireAccepted(String statusLine, String name) throws IOException {
    switch (statusLine) {
      case "200\n" -> {}
      case "300\n" -> throw new IOException("HAProxy asked ssyncd to try again");
      case "502\n" -> throw new RefusedException("HAProxy does not support peers protocol 2.1");
      case "503\n" ->
          throw new RefusedException(
              "haproxy.name is \"" + name + "\", but HAProxy's localpeer has another name");
      case "504\n" ->
          throw new RefusedException(
              "the peers section of haproxy.cfg has no server named " + OWN_NAME);
      default ->
          throw new RefusedException(
              "haproxy.peer must be the bind address of a peers section, but another protocol"
                  + " responds there");
    }
  }

  /** HAProxy rejected the handshake for a reason that an immediate retry would not change. */
  public static final class RefusedException extends IOException {
    private static final long serialVersionUID = 1;

    RefusedException(String message) {
      super(message);
    }
  }

  public void awaitBefore(int operations, long deadline) throws IOException, InterruptedException {
    long remainingNanos = deadline - runtime.nanoTime();
    if (remainingNanos <= 0) {
      throw new IOException("HAProxy does not respond");
    }
    await(operations, remainingNanos);
  }

  /** Waits for one of the {@link SelectionKey} operations, a {@link #wakeUp}, or the timeout. */
  public void await(int operations, long timeoutNanos) throws IOException, InterruptedException {
    stream.await(operations, TimeUnit.NANOSECONDS.toMillis(Math.max(0, timeoutNanos)) + 1);
  }

  public void wakeUp() {
    stream.wakeUp();
  }

  public int read(ByteBuffer to) throws IOException {
    int bytes = stream.read(to);
    if (bytes < 0) {
      throw new EOFException("HAProxy closed the connection");
    }
    return bytes;
  }

  /** Sends as many of the bytes before the buffer's position as fit, and keeps the others. */
  public void send(ByteBuffer pending) throws IOException {
    if (pending.position() > 0) {
      try {
        stream.write(pending.flip());
      } finally {
        pending.compact();
      }
    }
  }

  @Override
  public void close() throws IOException {
    stream.close();
  }
}
