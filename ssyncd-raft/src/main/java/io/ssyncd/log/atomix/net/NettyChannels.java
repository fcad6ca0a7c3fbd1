package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
import io.netty.channel.ChannelOutboundInvoker;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/** Non-blocking convenience methods for Netty channels. */
final class NettyChannels {
  private NettyChannels() {}

  /**
   * Returns the remote IP address, or null if it is unavailable because the connection has already
   * closed.
   */
  static @Nullable InetAddress remoteAddress(Channel channel) {
    return channel.remoteAddress() instanceof InetSocketAddress remote ? remote.getAddress() : null;
  }

  /** Closes the channel without waiting for the close to complete. */
  static void close(ChannelOutboundInvoker channel) {
    var unused = channel.close();
  }
}
