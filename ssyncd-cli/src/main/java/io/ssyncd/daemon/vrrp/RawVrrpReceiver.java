package io.ssyncd.daemon.vrrp;

import static io.ssyncd.source.socket.LibC.LIBC;
import static io.ssyncd.source.socket.LibC.RUNTIME;
import static io.ssyncd.source.socket.LibC.require;

import io.ssyncd.node.vrrp.VrrpReceiver;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import jnr.constants.platform.Errno;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;

/**
 * Reads raw IP sockets, as keepalived does (raw(7)). The kernel gives each socket its own copy of a
 * packet, after the firewall and the reverse-path filter. The sockets send nothing and join no
 * multicast group, so they receive a group's packets only where keepalived has joined it.
 */
public final class RawVrrpReceiver implements VrrpReceiver {
  private static final int AF_INET = 2;
  private static final int AF_INET6 = 10;
  private static final int SOCK_RAW = 3;
  private static final int SOCK_CLOEXEC = 0x80000;
  private static final int MSG_DONTWAIT = 0x40;
  private static final int IPPROTO_IP = 0;
  private static final int IPPROTO_IPV6 = 41;
  private static final int IPPROTO_AH = 51;
  private static final int IPPROTO_VRRP = 112;
  private static final int IP_PKTINFO = 8;
  private static final int IPV6_RECVPKTINFO = 49;
  private static final int SOL_SOCKET = 1;
  private static final int SO_MEMINFO = 55;

  /** The length of the AH header that keepalived sends. */
  private static final int AH_BYTES = 24;

  /** Enough for the 255 addresses that an advertisement can have. */
  private static final int PACKET_BYTES = 4_200;

  private static final int STRUCT_BYTES = 64;
  private static final int MAX_PACKETS_PER_CALL = 512;

  private final long wordBytes = RUNTIME.addressSize();
  private final Pointer message = Memory.allocateDirect(RUNTIME, STRUCT_BYTES, true);
  private final Pointer vector = Memory.allocateDirect(RUNTIME, STRUCT_BYTES);
  private final Pointer sender = Memory.allocateDirect(RUNTIME, STRUCT_BYTES);
  private final Pointer control = Memory.allocateDirect(RUNTIME, STRUCT_BYTES);
  private final Pointer deviceName = Memory.allocateDirect(RUNTIME, STRUCT_BYTES);
  private final Pointer data = Memory.allocateDirect(RUNTIME, PACKET_BYTES);
  private final Map<Transport, Integer> sockets = new EnumMap<>(Transport.class);

  @Override
  public Batch receive(Set<Transport> transports) throws IOException {
    Set<Packet> packets = new LinkedHashSet<>();
    boolean overflowed = false;
    for (Transport transport : Transport.values()) {
      Integer fd = sockets.get(transport);
      if (fd != null && transports.contains(transport)) {
        overflowed |= isNearlyFull(fd);
        overflowed |= !drain(fd, transport, packets);
      } else if (fd != null) {
        sockets.remove(transport);
        LIBC.close(fd);
      } else if (transports.contains(transport)) {
        sockets.put(transport, open(transport));
      }
    }
    return new Batch(packets, overflowed);
  }

  @Override
  public void close() {
    sockets.values().forEach(LIBC::close);
    sockets.clear();
  }

  private int open(Transport transport) throws IOException {
    boolean v6 = transport == Transport.IPV6;
    int protocol = transport == Transport.IPV4_AH ? IPPROTO_AH : IPPROTO_VRRP;
    int fd = LIBC.socket(v6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC, protocol);
    require(fd, "open a raw socket, which needs CAP_NET_RAW");
    try {
      require(LIBC.fchown(fd, SOCKET_OWNER, -1), "mark its raw socket, which needs CAP_CHOWN");
      int level = v6 ? IPPROTO_IPV6 : IPPROTO_IP;
      int option = v6 ? IPV6_RECVPKTINFO : IP_PKTINFO;
      require(LIBC.setsockopt(fd, level, option, new int[] {1}, 4), "configure its raw socket");
      return fd;
    } catch (IOException e) {
      LIBC.close(fd);
      throw e;
    }
  }

  private boolean isNearlyFull(int fd) throws IOException {
    int[] usedAndLimit = new int[2];
    require(
        LIBC.getsockopt(fd, SOL_SOCKET, SO_MEMINFO, usedAndLimit, new int[] {8}),
        "query its raw socket");
    return usedAndLimit[0] > usedAndLimit[1] - 2 * PACKET_BYTES;
  }

  /** Returns whether the socket is now empty. */
  private boolean drain(int fd, Transport transport, Set<Packet> packets) throws IOException {
    boolean v6 = transport == Transport.IPV6;
    Map<Integer, String> devices = new HashMap<>();
    // The only control message is an in_pktinfo or in6_pktinfo, which follows its cmsghdr.
    long info = wordBytes + 8;
    for (int count = 0; count < MAX_PACKETS_PER_CALL; count++) {
      int length = receiveOne(fd);
      if (length < 0 && RUNTIME.getLastError() == Errno.EAGAIN.intValue()) {
        return true;
      }
      require(length, "read its raw socket");
      // Only an IPv4 socket delivers the IP header.
      int start = v6 ? 0 : (data.getByte(0) & 0x0f) * 4;
      if (transport == Transport.IPV4_AH) {
        start = data.getByte(start) == IPPROTO_VRRP ? start + AH_BYTES : length;
      }
      if (start < length) {
        packets.add(
            new Packet(
                InetAddress.getByAddress(v6 ? copy(sender, 8, 16) : copy(sender, 4, 4)),
                InetAddress.getByAddress(v6 ? copy(control, info, 16) : copy(control, info + 8, 4)),
                devices.computeIfAbsent(control.getInt(v6 ? info + 16 : info), this::nameOfDevice),
                ByteBuffer.wrap(copy(data, start, length - start))));
      }
    }
    return false;
  }

  /** Each field of an iovec and a msghdr occupies one word. The kernel overwrites the lengths. */
  private int receiveOne(int fd) {
    vector.putPointer(0, data);
    vector.putNativeLong(wordBytes, PACKET_BYTES);
    message.putPointer(0, sender);
    message.putInt(wordBytes, STRUCT_BYTES);
    message.putPointer(2 * wordBytes, vector);
    message.putNativeLong(3 * wordBytes, 1);
    message.putPointer(4 * wordBytes, control);
    message.putNativeLong(5 * wordBytes, STRUCT_BYTES);
    return LIBC.recvmsg(fd, message, MSG_DONTWAIT);
  }

  private String nameOfDevice(int index) {
    return Objects.requireNonNullElse(LIBC.if_indextoname(index, deviceName), "");
  }

  private static byte[] copy(Pointer from, long offset, int length) {
    byte[] bytes = new byte[length];
    from.get(offset, bytes, 0, length);
    return bytes;
  }
}
