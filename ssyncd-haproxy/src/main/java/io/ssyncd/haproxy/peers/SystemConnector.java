package io.ssyncd.haproxy.peers;

import io.ssyncd.source.socket.UnixSockets;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;

/** Connects through TCP or a Unix socket. */
final class SystemConnector implements Connector {
  static final SystemConnector INSTANCE = new SystemConnector();

  private static final int PROBE_TIMEOUT_MS = 500;

  private SystemConnector() {}

  @Override
  public ByteStream connect(SocketAddress address) throws IOException {
    SocketStream stream = new SocketStream(address);
    try {
      stream.channel.configureBlocking(false);
      if (address instanceof InetSocketAddress) {
        stream.channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
      }
      stream.channel.connect(address);
      return stream;
    } catch (IOException | RuntimeException e) {
      stream.close();
      throw e;
    }
  }

  @Override
  public boolean isListening(SocketAddress address) throws IOException {
    if (address instanceof UnixDomainSocketAddress socket) {
      return UnixSockets.isOpen(socket.getPath());
    }
    try (Socket socket = new Socket(Proxy.NO_PROXY)) {
      socket.connect(address, PROBE_TIMEOUT_MS);
      return true;
    } catch (ConnectException refused) {
      return false;
    }
  }

  private static final class SocketStream implements ByteStream {
    private final Selector selector;
    private final SocketChannel channel;

    SocketStream(SocketAddress address) throws IOException {
      selector = Selector.open();
      try {
        channel =
            address instanceof InetSocketAddress
                ? SocketChannel.open()
                : SocketChannel.open(StandardProtocolFamily.UNIX);
      } catch (IOException e) {
        selector.close();
        throw e;
      }
    }

    @Override
    public boolean finishConnect() throws IOException {
      return channel.finishConnect();
    }

    @Override
    public int read(ByteBuffer to) throws IOException {
      return channel.read(to);
    }

    @Override
    public void write(ByteBuffer from) throws IOException {
      channel.write(from);
    }

    @Override
    public void await(int operations, long timeoutMs) throws IOException, InterruptedException {
      channel.register(selector, operations);
      selector.select(ready -> {}, timeoutMs);
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
    }

    @Override
    public void wakeUp() {
      selector.wakeup();
    }

    @Override
    public void close() throws IOException {
      try {
        selector.close();
      } finally {
        channel.close();
      }
    }
  }
}
