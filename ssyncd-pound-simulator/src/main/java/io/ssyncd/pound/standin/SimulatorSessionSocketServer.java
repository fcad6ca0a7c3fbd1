package io.ssyncd.pound.standin;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves the simulator's session socket. One thread accepts connections and handles requests in the
 * order in which they become ready. If data and a hang-up arrive together, the data is dropped,
 * because Pound 2.8a.15 ({@code receive_task}) checks for the hang-up first.
 */
final class SimulatorSessionSocketServer implements Closeable {
  /** The backlog that Pound passes to listen(). */
  private static final int BACKLOG = 2;

  /**
   * Size of the read buffer: several times a Unix socket's default send buffer of 212,992 bytes.
   */
  private static final int READ_BYTES = 1 << 20;

  /**
   * The free space that the read buffer must have before each socket read. This is more than the
   * kernel can queue on the socket, so a frame that the client sent in one write is always read in
   * one piece.
   */
  private static final int MIN_FREE_READ_BYTES = READ_BYTES / 2;

  private final SimulatorSessionEventStream stream;
  private final SimulatorRequestHandler handler;
  private final Consumer<String> onCrash;
  private final Selector selector;
  private final ServerSocketChannel server;
  private final Thread thread;
  private final ByteBuffer received = ByteBuffer.allocateDirect(READ_BYTES);
  private final SimulatedPoundReceiveBuffer buffer;
  private final ReentrantLock stallLock = new ReentrantLock();
  private final Condition resumed = stallLock.newCondition();
  private boolean stalled;
  private volatile long stallAt = Long.MAX_VALUE;
  private volatile boolean closed;

  /**
   * Binds the socket, replacing any existing file.
   *
   * @param onCrash called at most once, on the receiving thread, with the reason for a crash
   */
  SimulatorSessionSocketServer(
      Path path,
      SimulatorSessionEventStream stream,
      SimulatorRequestHandler handler,
      SimulatedPoundReceiveBuffer buffer,
      Consumer<String> onCrash)
      throws IOException {
    this.buffer = buffer;
    this.stream = stream;
    this.handler = handler;
    this.onCrash = onCrash;
    Files.deleteIfExists(path);
    this.selector = Selector.open();
    this.server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      server.bind(UnixDomainSocketAddress.of(path), BACKLOG);
      Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwx------"));
      server.configureBlocking(false);
      server.register(selector, SelectionKey.OP_ACCEPT);
    } catch (IOException | RuntimeException e) {
      server.close();
      selector.close();
      throw e;
    }
    this.thread = new Thread(this::run, "pound-sync-" + path.getFileName());
    thread.setDaemon(true);
  }

  void start() {
    thread.start();
  }

  /**
   * Stops or resumes reading, to simulate a busy Pound. New connections queue up to the listen
   * backlog.
   */
  void setStalled(boolean shouldStall) {
    stallLock.lock();
    try {
      stalled = shouldStall;
      resumed.signalAll();
    } finally {
      stallLock.unlock();
    }
  }

  void stallAfterSessionWrites(long additionalWrites) {
    stallAt = handler.storedSessionCount() + additionalWrites;
  }

  private void run() {
    String reason = null;
    try {
      while (!closed) {
        // The callback form of select() preserves epoll's order, so the channel that became ready
        // first is handled first.
        selector.select(this::handleSelectedKey);
      }
    } catch (UncheckedCrashException e) {
      reason = e.reason;
    } catch (IOException | RuntimeException e) {
      reason = "the receiving thread failed: " + e;
    }
    reason = closeConnectionsAndSocket(reason);
    if (reason != null) {
      onCrash.accept(reason);
    }
  }

  /**
   * Closes all connections and the socket. Returns the crash reason, or null after a clean
   * shutdown.
   */
  private @Nullable String closeConnectionsAndSocket(@Nullable String crashReason) {
    try {
      for (SelectionKey key : selector.keys()) {
        key.channel().close();
      }
      selector.close();
      return crashReason;
    } catch (IOException e) {
      return crashReason == null ? "cannot close the connections: " + e : crashReason;
    }
  }

  private void handleSelectedKey(SelectionKey key) {
    waitWhileStalled();
    if (closed || !key.isValid()) {
      return;
    }
    try {
      if (key.isAcceptable()) {
        accept();
      } else {
        readAndHandleRequests((SocketChannel) key.channel());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (PoundCrashException e) {
      throw new UncheckedCrashException(e);
    }
  }

  private void waitWhileStalled() {
    stallLock.lock();
    try {
      while (stalled && !closed) {
        resumed.awaitUninterruptibly();
      }
    } finally {
      stallLock.unlock();
    }
  }

  private void accept() throws IOException {
    SocketChannel connection = server.accept();
    if (connection != null) {
      connection.configureBlocking(false);
      connection.register(selector, SelectionKey.OP_READ);
      stream.onConnectionAccepted(connection);
    }
  }

  private void readAndHandleRequests(SocketChannel connection)
      throws IOException, PoundCrashException {
    received.clear();
    if (!tryReadAvailableBytes(connection)) {
      stream.onConnectionClosed();
      buffer.clear();
      connection.close();
      return;
    }
    buffer.append(received.flip());
    for (PoundRequestFrame r = buffer.next(); r != null && !closed; r = buffer.next()) {
      if (handler.storedSessionCount() >= stallAt) {
        stallAt = Long.MAX_VALUE;
        setStalled(true);
        waitWhileStalled();
      }
      handler.handle(r);
    }
  }

  /**
   * Reads the available bytes, and returns whether the client is still connected. The result is
   * false after a hang-up, even if this call read data before the hang-up.
   */
  private boolean tryReadAvailableBytes(SocketChannel connection) {
    try {
      int count = connection.read(received);
      while (count > 0 && received.remaining() >= MIN_FREE_READ_BYTES) {
        count = connection.read(received);
      }
      return count >= 0;
    } catch (IOException e) {
      // The peer closed with unread data (ECONNRESET), or a failed send closed the connection.
      return false;
    }
  }

  /**
   * Stops the receiving thread, which closes all connections and the socket. As with Pound, the
   * socket file remains. Waits for the thread unless called on it.
   */
  @Override
  public void close() {
    closed = true;
    stream.stop();
    setStalled(false);
    selector.wakeup();
    if (Thread.currentThread() != thread) {
      awaitServerThreadExit();
    }
  }

  private void awaitServerThreadExit() {
    try {
      thread.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Wraps a simulated crash so that it can propagate out of the selector's callback. */
  private static final class UncheckedCrashException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    final String reason;

    UncheckedCrashException(PoundCrashException cause) {
      super(cause);
      this.reason = String.valueOf(cause.getMessage());
    }
  }
}
