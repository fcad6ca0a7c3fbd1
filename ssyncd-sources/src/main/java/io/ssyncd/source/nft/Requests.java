package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * Builds a sequence of netlink request messages in one buffer. Headers use host byte order, and
 * netfilter numbers are big-endian.
 */
final class Requests {
  /** The flag {@code NLM_F_REQUEST}, which is set on every message. */
  private static final int REQUEST = 0x1;

  static final int ACK = 0x4;
  static final int EXCLUSIVE = 0x200;
  static final int DUMP = 0x300;
  static final int CREATE = 0x400;

  private static final int NESTED = 0x8000;
  private static final int HEADS = 64;
  private static final int FIRST_BYTES = 64 * 1024;

  /** A larger buffer is discarded instead of being reused for the next request. */
  private static final int KEPT_BYTES = 1024 * 1024;

  private ByteBuffer out = Netlink.direct(FIRST_BYTES);
  private int message;
  private int sequence;
  private int first = 1;

  /** Discards the buffered messages. Sequence numbers continue to increase. */
  Requests clear() {
    if (out.capacity() > KEPT_BYTES) {
      out = Netlink.direct(FIRST_BYTES);
    }
    out.clear();
    first = sequence + 1;
    return this;
  }

  /**
   * Starts a new message.
   *
   * @param resource the netfilter subsystem for a batch begin or end message, otherwise 0
   */
  Requests begin(int type, int flags, int family, int resource) {
    room(HEADS);
    message = out.position();
    out.putInt(0).putShort((short) type).putShort((short) (REQUEST | flags));
    out.putInt(++sequence).putInt(0);
    out.put((byte) family).put((byte) 0).put((byte) (resource >> 8)).put((byte) resource);
    return this;
  }

  /** Completes the current message by writing its length into its header. */
  Requests end() {
    out.putInt(message, length());
    return this;
  }

  /** Sets {@code NLM_F_ACK} on the current message, so that the kernel also responds on success. */
  Requests acknowledge() {
    int flags = message + Integer.BYTES + Short.BYTES;
    out.putShort(flags, (short) (out.getShort(flags) | ACK));
    return this;
  }

  int first() {
    return first;
  }

  int last() {
    return sequence;
  }

  /** Returns the number of bytes written to the current message so far. */
  int length() {
    return out.position() - message;
  }

  Requests text(int type, String value) {
    byte[] bytes = value.getBytes(StandardCharsets.UTF_8);
    return head(type, bytes.length + 1).put(bytes).put((byte) 0).pad();
  }

  Requests bytes(int type, Bytes value) {
    head(type, value.length());
    value.writeTo(out);
    return pad();
  }

  Requests number(int type, long value) {
    head(type, Long.BYTES);
    out.order(ByteOrder.BIG_ENDIAN).putLong(value).order(ByteOrder.nativeOrder());
    return this;
  }

  /** Starts a nested attribute and returns its offset, to be passed to {@link #close}. */
  int open(int type) {
    int at = out.position();
    head(type | NESTED, 0);
    return at;
  }

  Requests close(int nest) {
    out.putShort(nest, (short) (out.position() - nest));
    return this;
  }

  /** Returns a view of all buffered messages, ready to be sent. */
  ByteBuffer written() {
    return out.duplicate().order(ByteOrder.nativeOrder()).flip();
  }

  private Requests head(int type, int length) {
    room(HEADS + length);
    out.putShort((short) (2 * Short.BYTES + length)).putShort((short) type);
    return this;
  }

  private Requests put(byte... bytes) {
    out.put(bytes);
    return this;
  }

  private Requests pad() {
    while (out.position() % Integer.BYTES != 0) {
      out.put((byte) 0);
    }
    return this;
  }

  private void room(int bytes) {
    if (out.remaining() < bytes) {
      out = Netlink.direct(2 * out.capacity() + bytes).put(out.flip());
    }
  }
}
