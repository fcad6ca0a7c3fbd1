package io.ssyncd.source.nft;

import java.nio.ByteBuffer;

/** A cursor over the netlink messages in a buffer. */
final class Messages {
  /** {@code NLMSG_ERROR}: a response with an error code, where 0 is an acknowledgement. */
  static final int ERROR = 2;

  /** {@code NLMSG_DONE}: the end of a dump. */
  static final int DONE = 3;

  /** {@code NLM_F_DUMP_INTR}: the ruleset changed during the dump. */
  private static final int INTERRUPTED = 0x10;

  private static final int HEAD = 16;
  private static final int FAMILY_HEAD = 4;

  /** An error message has its own header, an error code and a copy of the request's header. */
  private static final int ERROR_HEAD = HEAD + Integer.BYTES + HEAD;

  private static final int OFFSET = 2;

  private final ByteBuffer piece;
  private int at;
  private int next;

  Messages(ByteBuffer piece) {
    this.piece = piece;
    this.next = piece.position();
  }

  /** Advances to the next message, and returns false if there is none. */
  boolean next() {
    at = next;
    if (piece.limit() - at < HEAD) {
      return false;
    }
    next = at + (Math.max(HEAD, length()) + 3 & ~3);
    return at + length() <= piece.limit();
  }

  int type() {
    return piece.getShort(at + 4);
  }

  boolean interrupted() {
    return (piece.getShort(at + 6) & INTERRUPTED) != 0;
  }

  /** Returns the message's sequence number. A response has the sequence number of its request. */
  int sequence() {
    return piece.getInt(at + 8);
  }

  /**
   * Returns the port ID of the socket whose request caused this message, or 0 if no request did.
   */
  int port() {
    return piece.getInt(at + 12);
  }

  boolean last() {
    return type() == ERROR || type() == DONE;
  }

  /** Returns the errno of a failed request, or 0 if the message reports no error. */
  int error() {
    return last() && length() >= HEAD + Integer.BYTES ? -piece.getInt(at + HEAD) : 0;
  }

  /**
   * Returns the offset in the request of the attribute that caused the error, or 0 if the kernel
   * gave none.
   */
  int errorOffset() {
    Attributes more = new Attributes(piece, at + ERROR_HEAD, at + length());
    return more.find(OFFSET) ? more.hostNumber() : 0;
  }

  /** Returns the nftables address family of the message. */
  int family() {
    return piece.get(at + HEAD);
  }

  Attributes attributes() {
    return new Attributes(piece, at + HEAD + FAMILY_HEAD, at + length());
  }

  /** Returns the buffer offset of the current message. */
  int position() {
    return at;
  }

  private int length() {
    return piece.getInt(at);
  }
}
