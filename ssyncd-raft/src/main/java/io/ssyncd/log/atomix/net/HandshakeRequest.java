package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.nio.charset.StandardCharsets;

/**
 * The first message on a connection, sent by the connecting member. With a shared key, {@link
 * KeyExchange} is used instead.
 *
 * <p>The encoding is big-endian and has these fields:
 *
 * <ul>
 *   <li>the message length (2 bytes)
 *   <li>a magic number (4 bytes)
 *   <li>the format version (1 byte)
 *   <li>{@code cluster}, {@code from} and {@code to}, each as UTF-8 with a one-byte length prefix
 * </ul>
 *
 * @param cluster the sender's cluster name
 * @param from the sender's member name
 * @param to the name of the member that the sender expects to reach
 */
record HandshakeRequest(String cluster, String from, String to) {
  static final int MAGIC = 0x73737964;
  static final byte VERSION = 1;

  /** The maximum size of a handshake message, without its length field. */
  static final int MAX_BYTES =
      6 + 3 * (1 + TransportIdentity.MAX_NAME_BYTES) + KeyExchange.NONCE_BYTES;

  /**
   * Creates the handshake that precedes a join request, see {@link JoinService}. The cluster name
   * and the peer's name are empty, because the joining host does not know them.
   *
   * @param name the name of the joining host
   */
  static HandshakeRequest forJoinRequest(String name) {
    return new HandshakeRequest("", name, "");
  }

  boolean isJoinRequest() {
    return cluster.isEmpty() && to.isEmpty();
  }

  ByteBuf encode(ByteBufAllocator allocator) {
    return fillInLength(writeNames(newMessage(allocator, VERSION)));
  }

  ByteBuf writeNames(ByteBuf out) {
    writeText(out, cluster);
    writeText(out, from);
    writeText(out, to);
    return out;
  }

  static HandshakeRequest readNames(ByteBuf in) {
    return new HandshakeRequest(readText(in), readText(in), readText(in));
  }

  /** Starts a handshake message, which the caller must end with {@link #fillInLength}. */
  static ByteBuf newMessage(ByteBufAllocator allocator, byte version) {
    return allocator.buffer(MAX_BYTES + 2).writeShort(0).writeInt(MAGIC).writeByte(version);
  }

  static ByteBuf fillInLength(ByteBuf out) {
    return out.setShort(0, out.writerIndex() - 2);
  }

  /**
   * Decodes a handshake whose length field has been stripped.
   *
   * @throws IllegalArgumentException if the handshake is malformed
   */
  static HandshakeRequest decode(ByteBuf in) {
    readPreamble(in);
    HandshakeRequest hello = readNames(in);
    if (in.isReadable()) {
      throw new IllegalArgumentException(
          "the handshake has " + in.readableBytes() + " unexpected trailing bytes");
    }
    return hello;
  }

  static void readPreamble(ByteBuf in) {
    if (in.readableBytes() < 5) {
      throw new IllegalArgumentException(
          "the handshake is too short (" + in.readableBytes() + " bytes)");
    }
    int magic = in.readInt();
    if (magic != MAGIC) {
      throw new IllegalArgumentException(
          String.format(
              "the handshake begins with %08x, which is not ssyncd's magic number", magic));
    }
    byte version = in.readByte();
    if (version != VERSION) {
      throw new IllegalArgumentException(
          "the handshake has the unsupported protocol version " + version);
    }
  }

  static void writeText(ByteBuf out, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    int length = Math.min(bytes.length, TransportIdentity.MAX_NAME_BYTES);
    out.writeByte(length).writeBytes(bytes, 0, length);
  }

  static String readText(ByteBuf in) {
    if (!in.isReadable()) {
      throw new IllegalArgumentException("the handshake is truncated before a name");
    }
    int length = in.readUnsignedByte();
    if (in.readableBytes() < length) {
      throw new IllegalArgumentException("the handshake is truncated within a name");
    }
    return in.readCharSequence(length, StandardCharsets.UTF_8).toString();
  }
}
