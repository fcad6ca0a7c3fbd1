package io.ssyncd.haproxy.socket;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import jdk.net.ExtendedSocketOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client's connection. Output is dropped once the client has gone, because the commands that it
 * has sent must still run. Not thread-safe.
 */
final class ClientConnection implements Closeable {
  /** A client that neither sends nor reads for this long loses its connection. */
  private static final Duration DEFAULT_TIMEOUT = Duration.ofMinutes(2);

  private static final int BUFFER_BYTES = 16 << 10;
  private static final Logger log = LoggerFactory.getLogger(ClientConnection.class);

  Duration timeout = DEFAULT_TIMEOUT;

  private final SocketChannel channel;
  private final Selector selector;
  private final SelectionKey key;
  private final ByteBuffer input = ByteBuffer.allocate(BUFFER_BYTES).flip();
  private boolean inputEnded;
  private boolean gone;

  ClientConnection(SocketChannel channel) throws IOException {
    channel.configureBlocking(false);
    this.channel = channel;
    this.selector = Selector.open();
    this.key = channel.register(selector, 0);
  }

  String user() throws IOException {
    return channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
  }

  /** Returns the next byte, or -1 at the end of the input or after the timeout. */
  int read() throws IOException {
    while (!hasInput()) {
      if (inputEnded || !await(SelectionKey.OP_READ)) {
        return -1;
      }
    }
    return Byte.toUnsignedInt(input.get());
  }

  /** Returns whether {@link #read} has a byte without waiting. */
  boolean hasInput() {
    if (!input.hasRemaining()) {
      fill();
    }
    return input.hasRemaining();
  }

  /** Returns whether the client has closed its side, as socat does at the end of its input. */
  boolean hasInputEnded() {
    fill();
    // The end shows only in a read that finds no data.
    fill();
    return inputEnded;
  }

  private void fill() {
    input.compact();
    try {
      inputEnded = inputEnded || channel.read(input) < 0;
    } catch (IOException e) {
      log.debug("A client of the cluster socket has gone: {}", e.toString());
      inputEnded = true;
    }
    input.flip();
  }

  boolean isGone() {
    return gone;
  }

  void write(String text) {
    write(StandardCharsets.ISO_8859_1.encode(text));
  }

  void write(ByteBuffer bytes) {
    try {
      while (!gone && bytes.hasRemaining()) {
        gone = channel.write(bytes) == 0 && !await(SelectionKey.OP_WRITE);
      }
    } catch (IOException e) {
      log.debug("A client of the cluster socket has gone: {}", e.toString());
      gone = true;
    }
  }

  private boolean await(int operation) throws IOException {
    key.interestOps(operation);
    selector.selectedKeys().clear();
    return selector.select(timeout.toMillis()) > 0;
  }

  @Override
  public void close() throws IOException {
    try (channel) {
      selector.close();
    }
  }
}
