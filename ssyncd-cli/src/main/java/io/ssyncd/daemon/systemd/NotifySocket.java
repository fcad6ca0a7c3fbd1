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
 * Client for systemd's notification socket ({@code sd_notify(3)}). Each datagram holds one {@code
 * NAME=value} assignment per line, and the kernel adds the sender's credentials. Not thread-safe.
 */
final class NotifySocket implements Closeable {
  /**
   * A send can block, because systemd reads notifications one at a time and is busy during boot.
   */
  private static final Duration SEND_TIMEOUT = Duration.ofSeconds(1);

  /**
   * Matches a socket path or an abstract socket name within the kernel's length limit ({@code
   * unix(7)}).
   */
  private static final Pattern ADDRESS = Pattern.compile("[/@][\\x21-\\x7e]{1,106}");

  private final UnixSocketAddress address;
  private final UnixDatagramChannel channel;

  /**
   * Opens a socket for sending notifications to systemd.
   *
   * @param address the value of the environment variable {@code NOTIFY_SOCKET}
   * @throws IOException if the address is invalid or no socket can be opened
   */
  NotifySocket(String address) throws IOException {
    if (!ADDRESS.matcher(address).matches()) {
      throw new IOException("\"" + address + "\" is not a valid Unix socket address");
    }
    // An address that starts with "/" is a socket file. Any other address starts with "@" and names
    // an abstract socket, for which the kernel expects a NUL byte in place of the "@".
    boolean file = address.startsWith("/");
    this.address = new UnixSocketAddress(file ? address : "\0" + address.substring(1));
    this.channel = UnixDatagramChannel.open();
    channel.setOption(UnixSocketOptions.SO_SNDTIMEO, (int) SEND_TIMEOUT.toMillis());
  }

  /** Sends the {@code NAME=value} assignments in a single datagram. */
  void send(List<String> assignments) throws IOException {
    byte[] text = String.join("\n", assignments).getBytes(StandardCharsets.UTF_8);
    int unused = channel.send(ByteBuffer.wrap(text), address);
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
