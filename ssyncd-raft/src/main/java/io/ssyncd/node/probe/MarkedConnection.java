package io.ssyncd.node.probe;

import io.ssyncd.node.vrrp.PacketSender;
import java.io.Closeable;
import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ServiceLoader;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A TCP connection to a floating IP that the receiving balancer can recognise by its source port.
 * That port is a privileged one, which clients do not use and a provider's one-to-one NAT keeps.
 *
 * <p>If this host has the address itself, the kernel would deliver the connection locally. A raw
 * SYN then goes to the default gateway instead. The kernel drops the response, because its source
 * is a local address, so the connection stays half-open on the balancer until {@link #close}.
 */
final class MarkedConnection implements Closeable {
  private static final int FIRST_PORT = 600;
  private static final int PORTS = 400;
  private static final int SYN = 0x02;
  private static final int RST = 0x04;
  private static final int TCP = 6;
  private static final int TCP_HEADER_BYTES = 20;
  private static final int HOP_LIMIT = 64;
  private static final AtomicInteger attempts = new AtomicInteger();

  private final Socket socket = SocketChannel.open().socket();
  private final InetSocketAddress target;
  private boolean halfOpen;

  MarkedConnection(InetSocketAddress target) throws IOException {
    this.target = target;
  }

  /**
   * Returns the source port.
   *
   * @param isLocal whether this host has the target's address
   * @throws java.net.SocketTimeoutException if an ordinary connection gets no response
   */
  int open(boolean isLocal, Duration timeout) throws IOException {
    bind();
    if (isLocal) {
      sendRaw(SYN, 0);
      halfOpen = true;
    } else {
      // A reset leaves no entry on the balancer that a later connection could be mistaken for.
      socket.setSoLinger(true, 0);
      socket.connect(target, (int) timeout.toMillis());
    }
    return socket.getLocalPort();
  }

  private void bind() throws IOException {
    for (int left = PORTS; !socket.isBound(); left--) {
      try {
        socket.bind(
            new InetSocketAddress(FIRST_PORT + Math.floorMod(attempts.getAndIncrement(), PORTS)));
      } catch (BindException e) {
        if (left == 0) {
          throw new IOException("it cannot bind a port below 1024: " + e.getMessage(), e);
        }
      }
    }
  }

  private void sendRaw(int flags, int sequence) throws IOException {
    // These addresses are reserved for documentation, so only the default route covers them.
    InetAddress outside =
        InetAddress.getByName(
            target.getAddress() instanceof Inet4Address ? "198.51.100.1" : "2001:db8:ffff::1");
    InetSocketAddress source;
    // Connecting a UDP socket selects the route's source address, and sends nothing.
    try (DatagramSocket route = new DatagramSocket()) {
      route.connect(new InetSocketAddress(outside, target.getPort()));
      source = new InetSocketAddress(route.getLocalAddress(), socket.getLocalPort());
    }
    if (source.getAddress().equals(target.getAddress())) {
      throw new IOException("the floating IP is the source address of its default route");
    }
    ServiceLoader.load(PacketSender.class)
        .findFirst()
        .orElseThrow(() -> new IOException("this program cannot open raw sockets"))
        .send(buildSegment(source, target, flags, sequence), outside);
  }

  /** Returns an IP packet with an empty TCP segment (RFC 791, RFC 8200 and RFC 9293). */
  private static byte[] buildSegment(
      InetSocketAddress source, InetSocketAddress target, int flags, int sequence) {
    byte[] from = source.getAddress().getAddress();
    boolean ipv4 = from.length == 4;
    ByteBuffer packet = ByteBuffer.allocate((ipv4 ? 20 : 40) + TCP_HEADER_BYTES);
    if (ipv4) {
      packet.putInt(0x4500_0000 | packet.capacity()).putInt(0).putInt(HOP_LIMIT << 24 | TCP << 16);
    } else {
      packet.putInt(0x6000_0000).putInt(TCP_HEADER_BYTES << 16 | TCP << 8 | HOP_LIMIT);
    }
    int addressesAt = packet.position();
    packet.put(from).put(target.getAddress().getAddress());
    packet.putInt(source.getPort() << 16 | target.getPort()).putInt(sequence).putInt(0);
    packet.putInt(TCP_HEADER_BYTES / 4 << 28 | flags << 16 | 0xffff);
    // The checksum covers the addresses, the protocol, the length and the segment.
    int sum = TCP + TCP_HEADER_BYTES;
    for (int at = addressesAt; at < packet.position(); at += Character.BYTES) {
      sum += packet.getChar(at);
    }
    return packet.putChar((char) ~(sum % 0xffff)).array();
  }

  @Override
  public void close() throws IOException {
    try (socket) {
      if (halfOpen) {
        sendRaw(RST, 1);
      }
    }
  }
}
