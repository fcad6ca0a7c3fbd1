package io.ssyncd.testkit;

import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/** A low-level test client for Pound's session socket. Not thread-safe. */
public final class PoundSessionSocketClient implements Closeable {
  private static final int READ_BYTES = 1 << 16;

  /**
   * Delay between write attempts while the socket buffer is full. Sleeping leaves the CPU to Pound.
   */
  private static final int WRITE_RETRY_NANOS = 500_000;

  private final SocketChannel channel;
  private final Selector selector;
  private final ByteArrayOutputStream received = new ByteArrayOutputStream();
  private boolean closedByPeer;

  private PoundSessionSocketClient(SocketChannel channel, Selector selector) {
    this.channel = channel;
    this.selector = selector;
  }

  public static PoundSessionSocketClient connect(Path socket) throws IOException {
    SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
    channel.configureBlocking(false);
    Selector selector = Selector.open();
    channel.register(selector, SelectionKey.OP_READ);
    return new PoundSessionSocketClient(channel, selector);
  }

  /** Sends the bytes, in a single write call if the socket buffer has enough space. */
  public void send(byte[] bytes) throws IOException {
    ByteBuffer b = ByteBuffer.wrap(bytes);
    while (b.hasRemaining()) {
      if (channel.write(b) == 0) {
        LockSupport.parkNanos(this, WRITE_RETRY_NANOS);
      }
    }
  }

  /**
   * Sends the bytes and waits briefly for the peer to react. Returns false if the peer closed the
   * connection.
   */
  public boolean sendAndCheckConnectionStaysOpen(byte[] bytes, Duration timeout)
      throws IOException {
    try {
      send(bytes);
    } catch (IOException e) {
      closedByPeer = true;
    }
    if (!closedByPeer) {
      tryReceiveIntoBuffer(timeout.toMillis());
    }
    return !closedByPeer;
  }

  /** Half-closes the connection, which Pound treats as a full close. */
  public void shutdownOutput() throws IOException {
    channel.shutdownOutput();
  }

  /**
   * Returns the next {@code count} bytes, or fewer after a timeout or end of stream. Extra bytes
   * stay buffered for the next call.
   */
  public byte[] read(int count, Duration timeout) throws IOException {
    long end = System.nanoTime() + timeout.toNanos();
    while (received.size() < count && !closedByPeer && System.nanoTime() < end) {
      tryReceiveIntoBuffer(Math.max(1, (end - System.nanoTime()) / 1_000_000));
    }
    byte[] all = received.toByteArray();
    received.reset();
    if (all.length <= count) {
      return all;
    }
    received.write(all, count, all.length - count);
    return java.util.Arrays.copyOf(all, count);
  }

  public byte[] readUntilQuiet(Duration idleTime) throws IOException {
    while (!closedByPeer && tryReceiveIntoBuffer(idleTime.toMillis())) {
      // The loop condition reads and buffers the data.
    }
    byte[] all = received.toByteArray();
    received.reset();
    return all;
  }

  /** Reads until no data has arrived for the given duration, and returns the parsed frames. */
  public List<PoundSyncFrame> readFrames(Duration idleTime) throws IOException {
    return PoundSyncFrame.parse(readUntilQuiet(idleTime));
  }

  /**
   * Reads until the expected frames have arrived and no more data arrives for {@code idleTime}.
   *
   * @return all received frames, which may be more than expected, or fewer after a timeout
   */
  public List<PoundSyncFrame> readFrames(
      int expectedFrameCount, Duration timeout, Duration idleTime) throws IOException {
    long end = System.nanoTime() + timeout.toNanos();
    byte[] all = readUntilQuiet(idleTime);
    while (countCompleteFrames(all) < expectedFrameCount
        && !closedByPeer
        && System.nanoTime() < end) {
      all = PoundSyncFrame.concat(all, readUntilQuiet(idleTime));
    }
    return PoundSyncFrame.parse(all);
  }

  /**
   * Returns the number of frames in the bytes, or -1 if the bytes are malformed or the last frame
   * is incomplete.
   */
  private static int countCompleteFrames(byte[] bytes) {
    try {
      return PoundSyncFrame.parse(bytes).size();
    } catch (IllegalArgumentException e) {
      // The last frame has probably not fully arrived yet. If the bytes are malformed instead, the
      // caller fails when it parses them again after its timeout.
      return -1;
    }
  }

  public List<PoundSyncFrame> requestDump(String farm, Duration idleTime) throws IOException {
    return requestDump(farm, 0, Duration.ZERO, idleTime);
  }

  /**
   * Requests a dump of the farm's sessions and waits for at least the expected number of frames.
   */
  public List<PoundSyncFrame> requestDump(
      String farm, int expectedFrameCount, Duration timeout, Duration idleTime) throws IOException {
    send(PoundSyncFrame.encodeDumpRequest(farm));
    return readFrames(expectedFrameCount, timeout, idleTime);
  }

  public boolean isClosedByPeer() {
    return closedByPeer;
  }

  /** Waits for data and buffers it. Returns false after a timeout or at end of stream. */
  private boolean tryReceiveIntoBuffer(long millis) throws IOException {
    if (selector.select(millis) == 0) {
      return false;
    }
    selector.selectedKeys().clear();
    ByteBuffer b = ByteBuffer.allocate(READ_BYTES);
    int count = readTreatingResetAsEof(b);
    if (count < 0) {
      closedByPeer = true;
      return false;
    }
    received.write(b.array(), 0, count);
    return true;
  }

  private int readTreatingResetAsEof(ByteBuffer buffer) {
    try {
      return channel.read(buffer);
    } catch (IOException e) {
      // Treat a connection reset as the end of the stream. A reset occurs if Pound exits with
      // unread data.
      return -1;
    }
  }

  @Override
  public void close() throws IOException {
    channel.close();
    selector.close();
  }
}
