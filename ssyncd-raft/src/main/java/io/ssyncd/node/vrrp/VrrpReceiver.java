package io.ssyncd.node.vrrp;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.Set;

/**
 * Receives copies of the VRRP packets that pass this host's firewall. The daemon provides the
 * implementation as a {@link java.util.ServiceLoader} service. Not thread-safe.
 */
public interface VrrpReceiver {
  /**
   * The owner of a receiver's sockets, a user ID that distributions do not assign. /proc/net/raw
   * shows it, so no daemon on the host mistakes these sockets for those of a hung keepalived.
   */
  int SOCKET_OWNER = 65_533;

  /** Each transport needs its own socket. */
  enum Transport {
    IPV4,
    IPV4_AH,
    IPV6
  }

  /**
   * @param device the interface on which the packet arrived
   * @param payload the bytes after the IP and AH headers
   */
  record Packet(InetAddress source, InetAddress destination, String device, ByteBuffer payload) {}

  /**
   * @param overflowed whether the kernel may have dropped packets because a socket was full
   */
  record Batch(Set<Packet> packets, boolean overflowed) {}

  /**
   * Returns the distinct packets that have arrived since the last call, without waiting.
   *
   * @param transports those to listen on from now on; the sockets of all others are closed
   */
  Batch receive(Set<Transport> transports) throws IOException;

  void close();
}
