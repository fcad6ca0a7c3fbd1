package io.ssyncd.node.probe;

import io.ssyncd.node.NodeConfig.Probe.ProxyProtocol;
import java.net.Inet6Address;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Locale;

/**
 * Encodes the headers of HAProxy's proxy-protocol.txt. They state the connection's real addresses,
 * because some receivers mishandle LOCAL and UNKNOWN, and rate limits exempt members by address.
 */
final class ProxyHeader {
  private static final String SIGNATURE = "\r\n\r\n\0\r\nQUIT\n";
  private static final byte VERSION_2_PROXY = 0x21;
  private static final byte TCP4 = 0x11;
  private static final byte TCP6 = 0x21;

  private ProxyHeader() {}

  static byte[] encode(ProxyProtocol version, InetSocketAddress from, InetSocketAddress to) {
    boolean ipv6 = to.getAddress() instanceof Inet6Address;
    return switch (version) {
      case NONE -> new byte[0];
      case V1 ->
          String.format(
                  Locale.ROOT,
                  "PROXY TCP%d %s %s %d %d\r\n",
                  ipv6 ? 6 : 4,
                  withoutZone(from),
                  withoutZone(to),
                  from.getPort(),
                  to.getPort())
              .getBytes(StandardCharsets.US_ASCII);
      case V2 -> {
        int length = 2 * (to.getAddress().getAddress().length + Short.BYTES);
        yield ByteBuffer.allocate(SIGNATURE.length() + 4 + length)
            .put(SIGNATURE.getBytes(StandardCharsets.US_ASCII))
            .put(VERSION_2_PROXY)
            .put(ipv6 ? TCP6 : TCP4)
            .putShort((short) length)
            .put(from.getAddress().getAddress())
            .put(to.getAddress().getAddress())
            .putShort((short) from.getPort())
            .putShort((short) to.getPort())
            .array();
      }
    };
  }

  private static String withoutZone(InetSocketAddress address) {
    return address.getAddress().getHostAddress().replaceFirst("%.*", "");
  }
}
