package io.ssyncd.daemon.systemd;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import jnr.unixsocket.UnixDatagramChannel;
import jnr.unixsocket.UnixSocketAddress;
import jnr.unixsocket.UnixSocketOptions;

/**
 * Where systemd hears its services: assignments in a datagram, a line each ({@code sd_notify(3)}).
 * The kernel adds whose they are. Not thread-safe.
 */
final class NotifySocket implements Closeable {
  /** systemd reads them one by one, and is busy at a boot. */
  private static final Duration PATIENCE = Duration.ofSeconds(1);

  /** A path, or a name without a file; as long as the kernel takes one ({@code unix(7)}). */
  private static final Pattern ADDRESS = Pattern.compile("[/@][\\x21-\\x7e]{1,106}");

  private final UnixSocketAddress address;
  private final UnixDatagramChannel channel;

  /**
   * @param address as {@code NOTIFY_SOCKET} has it
   * @throws IOException if it cannot be a socket's, or there are no more sockets
   */
  NotifySocket(String address) throws IOException {
    if (!ADDRESS.matcher(address).matches()) {
      throw new IOException("\"" + address + "\" is not a valid Unix socket address");
    }
    // A name without a file begins with a NUL.
    boolean file = address.startsWith("/");
    this.address = new UnixSocketAddress(file ? address : "\0" + address.substring(1));
    this.channel = UnixDatagramChannel.open();
    channel.setOption(UnixSocketOptions.SO_SNDTIMEO, (int) PATIENCE.toMillis());
  }

  /** Sends all of them at once. */
  void send(List<String> assignments) throws IOException {
    byte[] text = String.join("\n", assignments).getBytes(StandardCharsets.UTF_8);
    int unused = channel.send(ByteBuffer.wrap(text), address);
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
