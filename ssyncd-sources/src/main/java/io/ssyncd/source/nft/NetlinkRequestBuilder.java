package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * Builds a sequence of netlink request messages in one buffer. Headers use host byte order, and
 * netfilter numbers are big-endian.
 */
final class NetlinkRequestBuilder {
  /** The flag {@code NLM_F_REQUEST}, which is set on every message. */
  private static final int REQUEST = 0x1;

  static final int ACK = 0x4;
  static final int EXCLUSIVE = 0x200;
  static final int DUMP = 0x300;
  static final int CREATE = 0x400;

  private static final int NESTED = 0x8000;
  private static final int HEADER_RESERVE_BYTES = 64;
  private static final int INITIAL_CAPACITY = 64 * 1024;

  /**
   * The largest buffer size, in bytes, that is kept for the next request. A buffer that has grown
   * beyond this size is replaced with a small one.
   */
  private static final int MAX_RETAINED_CAPACITY = 1024 * 1024;

  private ByteBuffer out = NetlinkSocket.allocateNativeBuffer(INITIAL_CAPACITY);
  private int messageStart;
  private int sequence;
  private int firstSequence = 1;

  /** Discards the buffered messages. Sequence numbers continue to increase. */
  NetlinkRequestBuilder clear() {
    if (out.capacity() > MAX_RETAINED_CAPACITY) {
      out = NetlinkSocket.allocateNativeBuffer(INITIAL_CAPACITY);
    }
    out.clear();
    firstSequence = sequence + 1;
    return this;
  }

  /**
   * Starts a new message.
   *
   * @param subsystemId the value of the header's {@code res_id} field: the netfilter subsystem ID
   *     in a message that begins or ends a transaction, and 0 in all other messages
   */
  NetlinkRequestBuilder beginMessage(int type, int flags, int family, int subsystemId) {
    ensureCapacity(HEADER_RESERVE_BYTES);
    messageStart = out.position();
    out.putInt(0).putShort((short) type).putShort((short) (REQUEST | flags));
    out.putInt(++sequence).putInt(0);
    out.put((byte) family).put((byte) 0).put((byte) (subsystemId >> 8)).put((byte) subsystemId);
    return this;
  }

  /** Completes the current message by writing its length into its header. */
  NetlinkRequestBuilder endMessage() {
    out.putInt(messageStart, messageLength());
    return this;
  }

  /** Sets {@code NLM_F_ACK} on the current message, so that the kernel also responds on success. */
  NetlinkRequestBuilder requestAck() {
    int flags = messageStart + Integer.BYTES + Short.BYTES;
    out.putShort(flags, (short) (out.getShort(flags) | ACK));
    return this;
  }

  int firstSequenceNumber() {
    return firstSequence;
  }

  int lastSequenceNumber() {
    return sequence;
  }

  int messageLength() {
    return out.position() - messageStart;
  }

  NetlinkRequestBuilder putString(int type, String value) {
    byte[] bytes = value.getBytes(StandardCharsets.UTF_8);
    return putAttributeHeader(type, bytes.length + 1)
        .put(bytes)
        .put((byte) 0)
        .padToFourByteBoundary();
  }

  NetlinkRequestBuilder putBytes(int type, Bytes value) {
    putAttributeHeader(type, value.length());
    value.writeTo(out);
    return padToFourByteBoundary();
  }

  NetlinkRequestBuilder putLong(int type, long value) {
    putAttributeHeader(type, Long.BYTES);
    out.order(ByteOrder.BIG_ENDIAN).putLong(value).order(ByteOrder.nativeOrder());
    return this;
  }

  /** Starts a nested attribute and returns its offset, to be passed to {@link #endNested}. */
  int beginNested(int type) {
    int at = out.position();
    putAttributeHeader(type | NESTED, 0);
    return at;
  }

  NetlinkRequestBuilder endNested(int nestedAttributeOffset) {
    out.putShort(nestedAttributeOffset, (short) (out.position() - nestedAttributeOffset));
    return this;
  }

  /** Returns a view of all buffered messages, ready to be sent. */
  ByteBuffer toBuffer() {
    return out.duplicate().order(ByteOrder.nativeOrder()).flip();
  }

  private NetlinkRequestBuilder putAttributeHeader(int type, int length) {
    ensureCapacity(HEADER_RESERVE_BYTES + length);
    out.putShort((short) (2 * Short.BYTES + length)).putShort((short) type);
    return this;
  }

  private NetlinkRequestBuilder put(byte... bytes) {
    out.put(bytes);
    return this;
  }

  private NetlinkRequestBuilder padToFourByteBoundary() {
    while (out.position() % Integer.BYTES != 0) {
      out.put((byte) 0);
    }
    return this;
  }

  private void ensureCapacity(int bytes) {
    if (out.remaining() < bytes) {
      out = NetlinkSocket.allocateNativeBuffer(2 * out.capacity() + bytes).put(out.flip());
    }
  }
}
