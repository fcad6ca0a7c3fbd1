package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.ssyncd.log.format.ProtocolLevel;

/**
 * The response to a {@link HandshakeRequest}. The encoding has these fields:
 *
 * <ul>
 *   <li>the message length (2 bytes)
 *   <li>a magic number (4 bytes)
 *   <li>the format version (1 byte)
 *   <li>the code (1 byte)
 *   <li>the text, with a one-byte length prefix
 *   <li>the responder's protocol level (1 byte), from level 6 on, if it accepts or {@linkplain
 *       #asksForAddress asks for the address}
 * </ul>
 *
 * @param code 0 if accepted, 1 if rejected, 2 if the requester is not a member, or 3 if the
 *     requester's cluster no longer exists
 * @param text the reason for a rejection, for the operator
 * @param level the responder's {@link ProtocolLevel}, or 0 if it reports none
 */
record HandshakeResponse(int code, String text, int level) {
  static final HandshakeResponse OK = new HandshakeResponse(0, "", ProtocolLevel.CURRENT);

  static HandshakeResponse rejection(String reason) {
    return new HandshakeResponse(1, reason, 0);
  }

  static HandshakeResponse notAMemberRejection(String reason) {
    return new HandshakeResponse(2, reason, 0);
  }

  static HandshakeResponse clusterDissolvedRejection(String reason) {
    return new HandshakeResponse(3, reason, 0);
  }

  /**
   * Returns whether the handshake was rejected because the requester's cluster no longer exists.
   */
  boolean isClusterDissolved() {
    return code == 3;
  }

  boolean isRejectedAsNonMember() {
    return code == 2;
  }

  /** Returns this rejection of a non-member, with a request for a {@link CallerAddress}. */
  HandshakeResponse askingForAddress() {
    return new HandshakeResponse(code, text, ProtocolLevel.CURRENT);
  }

  /** Release 1.3.0 ignores this request. */
  boolean asksForAddress() {
    return isRejectedAsNonMember() && level > 0;
  }

  boolean isAccepted() {
    return code == 0;
  }

  ByteBuf encode(ByteBufAllocator allocator) {
    ByteBuf out = HandshakeRequest.newMessage(allocator, HandshakeRequest.VERSION).writeByte(code);
    HandshakeRequest.writeText(out, text);
    if (level > 0) {
      out.writeByte(level);
    }
    return HandshakeRequest.fillInLength(out);
  }

  static HandshakeResponse decode(ByteBuf in) {
    HandshakeRequest.readPreamble(in);
    if (!in.isReadable()) {
      throw new IllegalArgumentException("the handshake response has no result code");
    }
    return new HandshakeResponse(
        in.readUnsignedByte(),
        HandshakeRequest.readText(in),
        in.isReadable() ? in.readUnsignedByte() : 0);
  }
}
