package io.ssyncd.daemon.vrrp;

import static io.ssyncd.source.socket.LibC.require;

import io.ssyncd.node.vrrp.PacketSender;
import io.ssyncd.source.socket.LibC;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Sends through a socket of the protocol {@code IPPROTO_RAW}, which receives nothing. The kernel
 * routes its packets by the address of the call, and leaves their header alone (raw(7)).
 */
public final class RawPacketSender implements PacketSender {
  private static final short AF_INET = 2;
  private static final short AF_INET6 = 10;
  private static final int SOCK_RAW = 3;
  private static final int SOCK_CLOEXEC = 0x80000;
  private static final int IPPROTO_RAW = 255;

  /** The size of a sockaddr_in6, which also holds a sockaddr_in. */
  private static final int ADDRESS_BYTES = 28;

  /** Loading it here lets the service loader report a missing native library. */
  private final LibC libc = LibC.LIBC;

  @Override
  public void send(byte[] packet, InetAddress routedLike) throws IOException {
    byte[] address = routedLike.getAddress();
    short family = address.length == 4 ? AF_INET : AF_INET6;
    ByteBuffer to = ByteBuffer.allocate(ADDRESS_BYTES).order(ByteOrder.nativeOrder());
    to.putShort(family).put(family == AF_INET ? 4 : 8, address);
    int fd = libc.socket(family, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    require(fd, "open a raw socket, which needs CAP_NET_RAW");
    try {
      require(
          libc.sendto(fd, packet, packet.length, 0, to.array(), ADDRESS_BYTES), "send a packet");
    } finally {
      libc.close(fd);
    }
  }
}
