package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;

/**
 * The message in which a rejected host reports its own address, if the rejection {@linkplain
 * HandshakeResponse#asksForAddress asks for it}. The encoding is {@code length u16 | host | port
 * u16}, and the host has a one-byte length prefix.
 */
final class CallerAddress {
  private CallerAddress() {}

  static ByteBuf encode(MemberEndpoint address, ByteBufAllocator allocator) {
    ByteBuf out = allocator.buffer().writeShort(0);
    HandshakeRequest.writeText(out, address.host());
    out.writeShort(address.port());
    return HandshakeRequest.fillInLength(out);
  }

  /**
   * Decodes a message whose length field has been stripped.
   *
   * @throws IllegalArgumentException if the message is malformed
   */
  static MemberEndpoint decode(ByteBuf in) {
    String host = HandshakeRequest.readText(in);
    int port = in.readableBytes() == Short.BYTES ? in.readUnsignedShort() : 0;
    if (port == 0 || !host.matches("\\p{Graph}+")) {
      throw new IllegalArgumentException("the peer reported a malformed address");
    }
    return new MemberEndpoint(host, port);
  }
}
