package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;

/**
 * The response to a {@link Hello}, encoded as {@code length(2) magic(4) version(1) code(1)
 * text(1+n)}.
 *
 * @param code 0 if accepted, 1 if rejected, 2 if the requester is not a member, or 3 if the
 *     requester's cluster no longer exists
 * @param text the reason for a rejection, for the operator
 */
record Welcome(int code, String text) {
  static final Welcome OK = new Welcome(0, "");

  static Welcome refused(String why) {
    return new Welcome(1, why);
  }

  static Welcome stranger(String why) {
    return new Welcome(2, why);
  }

  static Welcome ended(String why) {
    return new Welcome(3, why);
  }

  /**
   * Returns whether the handshake was rejected because the requester's cluster no longer exists.
   */
  boolean toGone() {
    return code == 3;
  }

  /** Returns whether the handshake was rejected because the requester is not a member. */
  boolean toStranger() {
    return code == 2;
  }

  boolean ok() {
    return code == 0;
  }

  ByteBuf encode(ByteBufAllocator allocator) {
    ByteBuf out = allocator.buffer(Hello.MAX_BYTES + 2);
    out.writeShort(0).writeInt(Hello.MAGIC).writeByte(Hello.VERSION).writeByte(code);
    Hello.writeText(out, text);
    return out.setShort(0, out.writerIndex() - 2);
  }

  static Welcome decode(ByteBuf in) {
    Hello.readPreamble(in);
    if (!in.isReadable()) {
      throw new IllegalArgumentException("the handshake response has no result code");
    }
    return new Welcome(in.readUnsignedByte(), Hello.readText(in));
  }
}
