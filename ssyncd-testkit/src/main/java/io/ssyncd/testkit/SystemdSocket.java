package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import jnr.unixsocket.UnixDatagramChannel;
import jnr.unixsocket.UnixSocketAddress;
import jnr.unixsocket.UnixSocketOptions;

/**
 * Receives the notifications that a service sends to systemd ({@code sd_notify(3)}). Not
 * thread-safe.
 */
public final class SystemdSocket implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final int MAX_BYTES = 16 * 1024;

  private final UnixDatagramChannel channel;

  /**
   * Binds the notification socket.
   *
   * @param address a path, or {@code @} followed by an abstract socket name, as in {@code
   *     NOTIFY_SOCKET}
   */
  public SystemdSocket(String address) throws IOException {
    channel = UnixDatagramChannel.open();
    boolean named = address.startsWith("@");
    Object unused =
        channel.bind(new UnixSocketAddress(named ? "\0" + address.substring(1) : address));
    unused = channel.setOption(UnixSocketOptions.SO_RCVTIMEO, (int) PATIENCE.toMillis());
  }

  /** Waits for the next datagram and returns its assignments, such as {@code READY=1}. */
  public List<String> next() throws IOException {
    ByteBuffer datagram = ByteBuffer.allocate(MAX_BYTES);
    Object unused = channel.receive(datagram);
    return List.of(StandardCharsets.UTF_8.decode(datagram.flip()).toString().split("\n"));
  }

  /**
   * Receives datagrams until one contains the given assignment, and returns all assignments of that
   * datagram.
   */
  public List<String> until(String assignment) throws IOException {
    List<String> said = next();
    while (!said.contains(assignment)) {
      said = next();
    }
    return said;
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
