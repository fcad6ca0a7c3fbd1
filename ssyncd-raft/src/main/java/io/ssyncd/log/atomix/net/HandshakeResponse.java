package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;

/**
 * The response to a {@link HandshakeRequest}. The encoding has these fields:
 *
 * <ul>
 *   <li>the message length (2 bytes)
 *   <li>a magic number (4 bytes)
 *   <li>the format version (1 byte)
 *   <li>the code (1 byte)
 *   <li>the text, with a one-byte length prefix
 * </ul>
 *
 * @param code 0 if accepted, 1 if rejected, 2 if the requester is not a member, or 3 if the
 *     requester's cluster no longer exists
 * @param text the reason for a rejection, for the operator
 */
record HandshakeResponse(int code, String text) {
  static final HandshakeResponse OK = new HandshakeResponse(0, "");

  static HandshakeResponse rejection(String reason) {
    return new HandshakeResponse(1, reason);
  }

  static HandshakeResponse notAMemberRejection(String reason) {
    return new HandshakeResponse(2, reason);
  }

  static HandshakeResponse clusterDissolvedRejection(String reason) {
    return new HandshakeResponse(3, reason);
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

  boolean isAccepted() {
    return code == 0;
  }

  ByteBuf encode(ByteBufAllocator allocator) {
    ByteBuf out = allocator.buffer(HandshakeRequest.MAX_BYTES + 2);
    out.writeShort(0)
        .writeInt(HandshakeRequest.MAGIC)
        .writeByte(HandshakeRequest.VERSION)
        .writeByte(code);
    HandshakeRequest.writeText(out, text);
    return out.setShort(0, out.writerIndex() - 2);
  }

  static HandshakeResponse decode(ByteBuf in) {
    HandshakeRequest.readPreamble(in);
    if (!in.isReadable()) {
      throw new IllegalArgumentException("the handshake response has no result code");
    }
    return new HandshakeResponse(in.readUnsignedByte(), HandshakeRequest.readText(in));
  }
}
