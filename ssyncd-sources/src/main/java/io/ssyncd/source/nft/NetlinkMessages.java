package io.ssyncd.source.nft;

import java.nio.ByteBuffer;

/** A cursor over the netlink messages in a buffer. */
final class NetlinkMessages {
  /** {@code NLMSG_ERROR}: a response with an error code, where 0 is an acknowledgement. */
  static final int ERROR = 2;

  /** {@code NLMSG_DONE}: the end of a dump. */
  static final int DONE = 3;

  /** {@code NLM_F_DUMP_INTR}: the ruleset changed during the dump. */
  private static final int INTERRUPTED = 0x10;

  private static final int HEADER_BYTES = 16;
  private static final int FAMILY_HEADER_BYTES = 4;

  /** An error message has its own header, an error code and a copy of the request's header. */
  private static final int ERROR_HEADER_BYTES = HEADER_BYTES + Integer.BYTES + HEADER_BYTES;

  private static final int OFFSET = 2;

  private final ByteBuffer buffer;
  private int at;
  private int next;

  NetlinkMessages(ByteBuffer buffer) {
    this.buffer = buffer;
    this.next = buffer.position();
  }

  /** Advances to the next message, and returns false if there is none. */
  boolean next() {
    at = next;
    if (buffer.limit() - at < HEADER_BYTES) {
      return false;
    }
    next = at + (Math.max(HEADER_BYTES, length()) + 3 & ~3);
    return at + length() <= buffer.limit();
  }

  int type() {
    return buffer.getShort(at + 4);
  }

  boolean isDumpInterrupted() {
    return (buffer.getShort(at + 6) & INTERRUPTED) != 0;
  }

  /** Returns the message's sequence number. A response has the sequence number of its request. */
  int sequence() {
    return buffer.getInt(at + 8);
  }

  /**
   * Returns the port ID of the socket whose request caused this message, or 0 if no request did.
   */
  int portId() {
    return buffer.getInt(at + 12);
  }

  boolean isEndOfResponse() {
    return type() == ERROR || type() == DONE;
  }

  /** Returns the errno of a failed request, or 0 if the message reports no error. */
  int errno() {
    return isEndOfResponse() && length() >= HEADER_BYTES + Integer.BYTES
        ? -buffer.getInt(at + HEADER_BYTES)
        : 0;
  }

  /**
   * Returns the offset in the request of the attribute that caused the error, or 0 if the kernel
   * gave none.
   */
  int rejectedAttributeOffset() {
    NetlinkAttributes more = new NetlinkAttributes(buffer, at + ERROR_HEADER_BYTES, at + length());
    return more.advanceTo(OFFSET) ? more.readHostOrderInt() : 0;
  }

  /** Returns the nftables address family of the message. */
  int family() {
    return buffer.get(at + HEADER_BYTES);
  }

  NetlinkAttributes attributes() {
    return new NetlinkAttributes(buffer, at + HEADER_BYTES + FAMILY_HEADER_BYTES, at + length());
  }

  /** Returns the buffer offset of the current message. */
  int position() {
    return at;
  }

  private int length() {
    return buffer.getInt(at);
  }
}
