package io.ssyncd.node.vrrp;

import java.io.IOException;
import java.net.InetAddress;

/**
 * Sends IP packets through a raw socket. The daemon provides the implementation as a {@link
 * java.util.ServiceLoader} service. Thread-safe.
 */
public interface PacketSender {
  /**
   * @param packet begins with its IP header. The kernel completes an IPv4 header's checksum.
   * @param routedLike the address whose route the packet takes, whatever destination it names
   */
  void send(byte[] packet, InetAddress routedLike) throws IOException;
}
