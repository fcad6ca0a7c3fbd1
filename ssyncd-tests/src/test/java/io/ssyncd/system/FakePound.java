package io.ssyncd.system;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Listens on a Pound sync socket and sends arbitrary bytes, to test how the daemon handles
 * malformed input.
 */
public final class FakePound implements AutoCloseable {
  private final Path socket;
  private final ServerSocketChannel server;
  private final List<SocketChannel> open = new CopyOnWriteArrayList<>();
  private static final Logger log = LoggerFactory.getLogger(FakePound.class);

  private final AtomicInteger connections = new AtomicInteger();
  private volatile Greeting greeting = new Greeting(new byte[0], false);

  /** The bytes to send to each new connection, and whether to shut down the output afterwards. */
  @SuppressWarnings("ArrayRecordComponent")
  private record Greeting(byte[] bytes, boolean ends) {}

  private FakePound(Path socket, ServerSocketChannel server) {
    this.socket = socket;
    this.server = server;
  }

  public static FakePound listenOn(Path socket) throws IOException {
    Files.deleteIfExists(socket);
    ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(socket));
    FakePound pound = new FakePound(socket, server);
    Thread accept = new Thread(pound::accept, "fake-pound");
    accept.setDaemon(true);
    accept.start();
    return pound;
  }

  /**
   * Closes existing connections. Each new connection receives the given bytes and then stays open.
   */
  public void sendOnConnect(byte[] bytes) throws IOException {
    sendOnConnect(bytes, false);
  }

  /**
   * Closes existing connections. Each new connection receives the given bytes followed by end of
   * stream.
   */
  public void sendOnConnectThenClose(byte[] bytes) throws IOException {
    sendOnConnect(bytes, true);
  }

  private void sendOnConnect(byte[] bytes, boolean ends) throws IOException {
    greeting = new Greeting(bytes, ends);
    closeConnections();
  }

  void closeConnections() throws IOException {
    for (SocketChannel channel : open) {
      channel.close();
    }
    open.clear();
  }

  /** Sends the bytes to every connected client. */
  public void sendToAll(byte[] bytes) throws IOException {
    for (SocketChannel channel : open) {
      if (channel.isOpen()) {
        channel.write(ByteBuffer.wrap(bytes));
      }
    }
  }

  public int connections() {
    return connections.get();
  }

  private void accept() {
    while (server.isOpen()) {
      try {
        SocketChannel channel = server.accept();
        connections.incrementAndGet();
        open.add(channel);
        if (server.isOpen()) {
          sendInitialBytes(channel);
        } else {
          // close() has already closed the other connections and may have missed this one.
          channel.close();
        }
      } catch (IOException closed) {
        log.debug("no more connections", closed);
      }
    }
  }

  /**
   * Sends the initial bytes to a new connection. A client that has already disconnected is ignored.
   */
  private void sendInitialBytes(SocketChannel channel) {
    Greeting now = greeting;
    try {
      channel.write(ByteBuffer.wrap(now.bytes()));
      if (now.ends()) {
        channel.shutdownOutput();
      }
    } catch (IOException gone) {
      log.debug("a client left before it was greeted", gone);
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
    closeConnections();
    Files.deleteIfExists(socket);
  }
}
