package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * A request or response that is sent after the handshake. The encoding is big-endian and has these
 * fields:
 *
 * <ul>
 *   <li>the length of the rest of the frame (4 bytes)
 *   <li>the frame type (1 byte)
 *   <li>the request ID (8 bytes)
 *   <li>in a request only, the subject with a one-byte length prefix
 *   <li>the payload
 * </ul>
 *
 * @param frameType the frame type, one of this class's constants
 * @param id the request ID, which matches a response to its request
 * @param subject selects the handler of a request; empty in a response
 */
record TransportFrame(byte frameType, long id, String subject, byte[] payload) {
  static final byte REQUEST = 1;
  static final byte RESPONSE = 2;
  static final byte NO_HANDLER = 3;
  static final byte FAILED = 4;

  /**
   * The ID of a request that gets no response. Release 1.3.0 responds, which the sender ignores.
   */
  static final long ONE_WAY = 0;

  /**
   * The maximum frame size without the length field. It must be large enough for an Atomix append
   * request, which can exceed its 32 KiB batch size by one whole entry.
   */
  static final int MAX_BYTES = 512 * 1024;

  static final int LENGTH_BYTES = 4;
  private static final int HEADER_BYTES = 9;

  static TransportFrame request(long id, String subject, byte[] payload) {
    return new TransportFrame(REQUEST, id, subject, payload);
  }

  static TransportFrame response(long id, byte[] payload) {
    return new TransportFrame(RESPONSE, id, "", payload);
  }

  static TransportFrame noHandlerResponse(long id) {
    return new TransportFrame(NO_HANDLER, id, "", new byte[0]);
  }

  static TransportFrame errorResponse(long id, String reason) {
    String text = reason.length() > 500 ? reason.substring(0, 500) : reason;
    return new TransportFrame(FAILED, id, "", text.getBytes(StandardCharsets.UTF_8));
  }

  /** Returns the encoded size in bytes, without the length field. */
  int size() {
    int size = HEADER_BYTES + payload.length;
    return frameType == REQUEST ? size + 1 + subject.getBytes(StandardCharsets.UTF_8).length : size;
  }

  ByteBuffer encode() {
    int size = size();
    ByteBuffer out =
        ByteBuffer.allocate(LENGTH_BYTES + size).putInt(size).put(frameType).putLong(id);
    if (frameType == REQUEST) {
      byte[] text = subject.getBytes(StandardCharsets.UTF_8);
      if (text.length > TransportIdentity.MAX_NAME_BYTES) {
        throw new IllegalArgumentException("the subject " + subject + " is too long");
      }
      out.put((byte) text.length).put(text);
    }
    return out.put(payload).flip();
  }

  ByteBuf encode(ByteBufAllocator allocator) {
    return allocator.buffer(LENGTH_BYTES + size()).writeBytes(encode());
  }

  /**
   * Decodes a frame whose length field has been stripped.
   *
   * @throws IllegalArgumentException if the frame is malformed
   */
  static TransportFrame decode(ByteBuffer in) {
    if (in.remaining() < HEADER_BYTES) {
      throw new IllegalArgumentException(
          "the network frame has an invalid length of " + in.remaining() + " bytes");
    }
    byte kind = in.get();
    if (kind < REQUEST || kind > FAILED) {
      throw new IllegalArgumentException("the network frame has the unknown type " + kind);
    }
    long id = in.getLong();
    String subject = kind == REQUEST ? readSubject(in) : "";
    byte[] payload = new byte[in.remaining()];
    in.get(payload);
    return new TransportFrame(kind, id, subject, payload);
  }

  private static String readSubject(ByteBuffer in) {
    int length = in.hasRemaining() ? Byte.toUnsignedInt(in.get()) : 1;
    if (length > in.remaining()) {
      throw new IllegalArgumentException("the network frame is truncated within its subject");
    }
    byte[] text = new byte[length];
    in.get(text);
    return new String(text, StandardCharsets.UTF_8);
  }

  /** Returns a handler that splits a byte stream into frames, and strips their length fields. */
  static LengthFieldBasedFrameDecoder newFrameDecoder() {
    return new LengthFieldBasedFrameDecoder(MAX_BYTES + LENGTH_BYTES, 0, LENGTH_BYTES, 0, 4);
  }
}
