package io.ssyncd.source.pound;

import static io.ssyncd.source.socket.LibC.LIBC;

import io.ssyncd.node.warning.PoundWarning;
import io.ssyncd.source.socket.LibC;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import jnr.constants.platform.Errno;
import jnr.enxio.channels.Native;
import jnr.unixsocket.Credentials;
import jnr.unixsocket.UnixSocketAddress;
import jnr.unixsocket.UnixSocketChannel;
import jnr.unixsocket.UnixSocketOptions;
import org.jspecify.annotations.Nullable;

/**
 * A connected UNIX stream socket in blocking mode, with a write timeout.
 *
 * <p>One thread reads and closes the socket; other threads may write. Do not call {@link #close}
 * during a write, because the kernel reuses the file descriptor number.
 */
final class PoundSocket implements Closeable {
  /** The maximum time that a single write or connect call blocks. */
  static final Duration SEND_TIMEOUT = Duration.ofMillis(200);

  private static final int MSG_DONTWAIT = 0x40;

  private final UnixSocketChannel channel;
  private final SocketQueueInspector queue;

  private PoundSocket(UnixSocketChannel channel) {
    this.channel = channel;
    this.queue = new SocketQueueInspector(channel.getFD());
  }

  /**
   * Connects to the socket at {@code path}.
   *
   * @throws LinkException if connecting fails; the message gives the path and the cause. The
   *     failure is temporary if Pound's listen backlog, which has a size of 2, is full.
   */
  static PoundSocket connect(Path path) throws IOException {
    if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
      throw new LinkException(
          PoundWarning.POUND_SOCKET_INVALID.code(), path + " is a directory, not a socket");
    }
    UnixSocketChannel channel = UnixSocketChannel.create();
    boolean connected = false;
    try {
      channel.setOption(UnixSocketOptions.SO_SNDTIMEO, (int) SEND_TIMEOUT.toMillis());
      connected = channel.connect(new UnixSocketAddress(path.toString()));
      if (!connected) {
        throw new LinkException(
            PoundWarning.POUND_UNREACHABLE.code(),
            path + ": Pound is not accepting connections (its listen backlog is full)");
      }
      return new PoundSocket(channel);
    } catch (LinkException e) {
      throw e;
    } catch (IOException e) {
      throw new LinkException(
          PoundWarning.POUND_UNREACHABLE.code(),
          path
              + ": "
              + uncapitalize(String.valueOf(e.getMessage()))
              + "; check that the farm's Pound is running and was started with -s",
          e);
    } finally {
      if (!connected) {
        channel.close();
      }
    }
  }

  private static String uncapitalize(String message) {
    return message.isEmpty()
        ? "cannot connect"
        : Character.toLowerCase(message.charAt(0)) + message.substring(1);
  }

  /** See {@link PoundEventDrain#start}. */
  @Nullable PoundEventDrain startEventDrain(String farm) throws IOException {
    return PoundEventDrain.start(farm, channel.getFD());
  }

  /** Returns the credentials of the process that listens on the socket. */
  Credentials peerCredentials() throws IOException {
    return channel.getOption(UnixSocketOptions.SO_PEERCRED);
  }

  /**
   * Returns the object with which the reader thread queries this socket's kernel send and receive
   * queues. Other threads must not use the object.
   */
  SocketQueueInspector queueInspectorForReaderThread() {
    return queue;
  }

  /**
   * Creates a separate object with which a sending thread can query this socket's kernel queues.
   * Each thread needs its own {@link SocketQueueInspector}, because that class is not thread-safe.
   */
  SocketQueueInspector newQueueInspectorForSenderThread() {
    return new SocketQueueInspector(channel.getFD());
  }

  /**
   * Returns the largest write that the kernel accepts and delivers atomically. {@code
   * unix_stream_sendmsg} splits writes at half of the send buffer size minus 64 bytes.
   */
  int maxAtomicWriteBytes() throws IOException {
    return channel.getOption(UnixSocketOptions.SO_SNDBUF) / 2 - 64;
  }

  /**
   * Reads the available bytes. It never blocks, because a {@link PoundEventDrain} can take the
   * bytes that a poll has announced.
   *
   * @param into a direct buffer, whose position is advanced
   * @return the number of bytes read, 0 if none are available, or -1 at the end of the stream
   */
  int read(ByteBuffer into) throws IOException {
    int n = LIBC.recv(channel.getFD(), into, into.remaining(), MSG_DONTWAIT);
    if (n > 0) {
      into.position(into.position() + n);
      return n;
    }
    if (n == 0) {
      return -1;
    }
    Errno error = LibC.lastError();
    return switch (error) {
      case EAGAIN, EWOULDBLOCK -> 0;
      case ECONNRESET -> -1;
      default ->
          throw new IOException("cannot read from Pound's session socket: " + error.description());
    };
  }

  /**
   * Writes as many bytes as fit into the send buffer, waiting up to {@link #SEND_TIMEOUT} for
   * space.
   *
   * @param from a direct buffer, whose position is advanced
   * @return the number of bytes written, or 0 on timeout
   */
  int write(ByteBuffer from) throws IOException {
    int n = Native.write(channel.getFD(), from);
    if (n >= 0) {
      return n;
    }
    Errno error = Native.getLastError();
    return switch (error) {
      case EAGAIN, EWOULDBLOCK -> 0;
      default ->
          throw new IOException("cannot write to Pound's session socket: " + error.description());
    };
  }

  /**
   * Half-closes the socket. Pound then closes its side, and the reader sees the end of the stream.
   */
  void shutdownOutput() throws IOException {
    channel.shutdownOutput();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
