package io.ssyncd.daemon.vrrp;

import io.ssyncd.node.vrrp.PacketSender;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import jnr.constants.platform.Errno;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import jnr.ffi.types.size_t;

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

  /** The required libc functions. The interface is public because jnr-ffi implements it. */
  public interface LibC {
    int socket(int domain, int type, int protocol);

    int sendto(int fd, byte[] data, @size_t int length, int flags, byte[] to, int toLength);

    int close(int fd);
  }

  private static final LibC libc = LibraryLoader.create(LibC.class).load("c");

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

  private static void require(int result, String action) throws IOException {
    if (result < 0) {
      Errno error = Errno.valueOf(Runtime.getRuntime(libc).getLastError());
      throw new IOException("ssyncd cannot " + action + " (" + error.name() + ")");
    }
  }
}
