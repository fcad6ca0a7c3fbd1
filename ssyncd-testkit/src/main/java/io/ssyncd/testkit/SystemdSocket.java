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
  private static final Duration RECEIVE_TIMEOUT = Duration.ofSeconds(60);
  private static final int MAX_BYTES = 16 * 1024;

  private final UnixDatagramChannel channel;

  /**
   * @param address a path, or {@code @} followed by an abstract socket name, as in {@code
   *     NOTIFY_SOCKET}
   */
  public SystemdSocket(String address) throws IOException {
    channel = UnixDatagramChannel.open();
    boolean isAbstract = address.startsWith("@");
    Object unused =
        channel.bind(new UnixSocketAddress(isAbstract ? "\0" + address.substring(1) : address));
    unused = channel.setOption(UnixSocketOptions.SO_RCVTIMEO, (int) RECEIVE_TIMEOUT.toMillis());
  }

  /** Waits for the next datagram and returns its assignments, such as {@code READY=1}. */
  public List<String> receive() throws IOException {
    ByteBuffer datagram = ByteBuffer.allocate(MAX_BYTES);
    Object unused = channel.receive(datagram);
    return List.of(StandardCharsets.UTF_8.decode(datagram.flip()).toString().split("\n"));
  }

  /**
   * Receives datagrams until one contains the given assignment, and returns all assignments of that
   * datagram.
   */
  public List<String> receiveUntilDatagramContains(String expectedStateLine) throws IOException {
    List<String> assignments = receive();
    while (!assignments.contains(expectedStateLine)) {
      assignments = receive();
    }
    return assignments;
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
