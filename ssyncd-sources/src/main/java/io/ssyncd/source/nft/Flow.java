package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;

/**
 * A new connection that conntrack reported, with the addresses and ports of its first packet. Each
 * address has 4 or 16 bytes. Both ports are 0 if the protocol has no ports.
 *
 * @param protocol the IP protocol number
 */
public record Flow(
    Bytes source, Bytes destination, int protocol, int sourcePort, int destinationPort) {
  private static final int TUPLE = 1;
  private static final int ADDRESSES = 1;
  private static final int PROTOCOL = 2;
  private static final int NUMBER = 1;
  private static final int SOURCE_PORT = 2;
  private static final int DESTINATION_PORT = 3;

  /** Parses a conntrack event ({@code enum ctattr_type} in nfnetlink_conntrack.h). */
  static Flow fromConntrackEvent(NetlinkAttributes event) {
    Bytes[] addresses = {Bytes.EMPTY, Bytes.EMPTY};
    int[] numbers = new int[DESTINATION_PORT + 1];
    NetlinkAttributes tuple = event.advanceTo(TUPLE) ? event.nestedAttributes() : event;
    while (tuple.next()) {
      NetlinkAttributes inner = tuple.nestedAttributes();
      while (inner.next()) {
        if (tuple.type() == ADDRESSES) {
          // Store a source address at index 0 and a destination address at index 1. The netlink
          // attribute type is odd for a source and even for a destination, in both IPv4 and IPv6.
          addresses[inner.type() + 1 & 1] = inner.readBytes();
        } else if (tuple.type() == PROTOCOL && inner.type() < numbers.length) {
          numbers[inner.type()] = (int) inner.readNumber();
        }
      }
    }
    return new Flow(
        addresses[0],
        addresses[1],
        numbers[NUMBER],
        numbers[SOURCE_PORT],
        numbers[DESTINATION_PORT]);
  }
}
