package io.ssyncd.node.vip;

import io.ssyncd.node.vrrp.VrrpReceiver.Packet;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An advertisement of VRRP 2 (RFC 3768) or VRRP 3 (RFC 5798), without its password.
 *
 * @param resigns whether the priority is 0, with which a master announces that it stops
 * @param addresses omits link-local addresses, which unrelated routers may share
 */
record VrrpAdvertisement(
    InetAddress source, Channel channel, boolean resigns, List<InetAddress> addresses) {
  private static final int HEADER_BYTES = 8;
  private static final int ADVERTISEMENT_TYPE = 1;

  /**
   * Where and how the advertisements of one virtual router arrive.
   *
   * @param destination a multicast group or this host's address; null if any is accepted
   * @param devices an interface, and its parent if it is a VMAC; empty if any is accepted
   */
  record Channel(
      int routerId,
      @Nullable InetAddress destination,
      Set<String> devices,
      int version,
      long intervalMs) {

    /** Returns whether keepalived passes such a packet to the instance with this channel. */
    boolean receives(Channel packet) {
      return routerId == packet.routerId
          && (destination == null || destination.equals(packet.destination))
          && (devices.isEmpty() || devices.containsAll(packet.devices));
    }

    /** keepalived discards another version, and with VRRP 2 also another interval. */
    boolean accepts(Channel packet) {
      return version == packet.version && (version != 2 || intervalMs == packet.intervalMs);
    }
  }

  /** Returns empty if the packet is truncated or is no advertisement. */
  static Optional<VrrpAdvertisement> parse(Packet packet) throws UnknownHostException {
    ByteBuffer in = packet.payload();
    if (in.limit() < HEADER_BYTES || (in.get(0) & 0x0f) != ADVERTISEMENT_TYPE) {
      return Optional.empty();
    }
    int version = in.get(0) >> 4;
    int count = in.get(3) & 0xff;
    int width = packet.source().getAddress().length;
    if ((version != 2 && version != 3) || in.limit() < HEADER_BYTES + count * width) {
      return Optional.empty();
    }
    List<InetAddress> addresses = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      byte[] address = new byte[width];
      in.get(HEADER_BYTES + i * width, address);
      addresses.add(InetAddress.getByAddress(address));
    }
    addresses.removeIf(InetAddress::isLinkLocalAddress);
    long intervalMs = version == 2 ? (in.get(5) & 0xff) * 1_000L : (in.getShort(4) & 0xfff) * 10L;
    Channel channel =
        new Channel(
            in.get(1) & 0xff, packet.destination(), Set.of(packet.device()), version, intervalMs);
    return Optional.of(new VrrpAdvertisement(packet.source(), channel, in.get(2) == 0, addresses));
  }
}
