package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.ssyncd.log.SharedKey;
import java.security.MessageDigest;
import java.security.SecureRandom;
import org.jspecify.annotations.Nullable;

/**
 * The handshake in which two members prove to each other that they have the shared key. It has four
 * messages:
 *
 * <ul>
 *   <li>The client sends a hello (type 1): the cluster name, its own name, the server's name and a
 *       32-byte nonce. Each name has a one-byte length prefix.
 *   <li>The server sends its own 32-byte nonce (type 2).
 *   <li>The client sends its proof (type 3): the HMAC-SHA256 of the label "ssyncd: I connect", the
 *       three names and both nonces.
 *   <li>The server sends its proof (type 3), computed with the label "ssyncd: I accept", and then
 *       the {@link HandshakeResponse}.
 * </ul>
 *
 * <p>Each message starts with a big-endian header: length (2 bytes), magic number (4 bytes), format
 * version 2 (1 byte) and type (1 byte).
 *
 * <p>The client proves first, so an unauthenticated client gets no material for guessing the key
 * offline. The different labels stop an attacker from echoing a proof back to its sender. The names
 * stop reuse for other members or clusters.
 *
 * <p>Later traffic is neither encrypted nor signed, so only TLS protects against an attacker who
 * can modify packets.
 */
final class KeyExchange {
  static final byte VERSION = 2;
  static final int NONCE_BYTES = 32;

  /** The setting and the option that name the shared key's file, as error messages show them. */
  static final String KEY_FILE_SETTING = "cluster.key-file (--key-file in pair mode)";

  private static final byte HELLO = 1;
  private static final byte NONCE = 2;
  private static final byte PROOF = 3;
  private static final String CLIENT_PROOF_LABEL = "ssyncd: I connect";
  private static final String SERVER_PROOF_LABEL = "ssyncd: I accept";
  private static final SecureRandom RANDOM = new SecureRandom();

  private KeyExchange() {}

  /** Returns whether a message, without its length field, belongs to the shared-key handshake. */
  static boolean isKeyExchangeMessage(ByteBuf in) {
    return in.readableBytes() >= 5
        && in.getInt(in.readerIndex()) == HandshakeRequest.MAGIC
        && in.getByte(in.readerIndex() + 4) == VERSION;
  }

  private static byte[] newNonce() {
    byte[] nonce = new byte[NONCE_BYTES];
    RANDOM.nextBytes(nonce);
    return nonce;
  }

  private static ByteBuf encodeMessage(
      ByteBufAllocator allocator, byte messageType, byte[] content) {
    ByteBuf out = HandshakeRequest.newMessage(allocator, VERSION).writeByte(messageType);
    return HandshakeRequest.fillInLength(out.writeBytes(content));
  }

  private static void requireMessageType(ByteBuf in, byte expectedType) {
    if (!isKeyExchangeMessage(in) || in.readableBytes() < 6) {
      throw new IllegalArgumentException("the message is not a shared-key handshake");
    }
    in.skipBytes(5);
    byte found = in.readByte();
    if (found != expectedType) {
      throw new IllegalArgumentException(
          "the shared-key handshake has message type " + found + " instead of " + expectedType);
    }
  }

  private static byte[] readRemainingBytesExactly(ByteBuf in, int expectedLength) {
    if (in.readableBytes() != expectedLength) {
      throw new IllegalArgumentException(
          "the shared-key handshake ends with "
              + in.readableBytes()
              + " bytes instead of "
              + expectedLength);
    }
    byte[] bytes = new byte[expectedLength];
    in.readBytes(bytes);
    return bytes;
  }

  private static byte[] computeSharedKeyProof(
      SharedKey key,
      String label,
      HandshakeRequest handshake,
      byte[] clientNonce,
      byte[] serverNonce) {
    return key.proof(
        SharedKey.part(label),
        SharedKey.part(handshake.cluster()),
        SharedKey.part(handshake.from()),
        SharedKey.part(handshake.to()),
        clientNonce,
        serverNonce);
  }

  /** The connecting side of the shared-key handshake. Not thread-safe. */
  static final class ClientSide {
    private final SharedKey key;
    private final HandshakeRequest hello;
    private final byte[] ownNonce = newNonce();
    private byte @Nullable [] peerNonce;
    private boolean peerAuthenticated;

    ClientSide(SharedKey key, HandshakeRequest hello) {
      this.key = key;
      this.hello = hello;
    }

    ByteBuf encodeHello(ByteBufAllocator allocator) {
      ByteBuf out = HandshakeRequest.newMessage(allocator, VERSION).writeByte(HELLO);
      return HandshakeRequest.fillInLength(hello.writeNames(out).writeBytes(ownNonce));
    }

    /**
     * Processes the server's nonce or proof.
     *
     * @return the next message to send, or null if there is none
     * @throws IllegalArgumentException if the message is malformed or out of sequence
     */
    @Nullable ByteBuf handleResponse(ByteBuf in, ByteBufAllocator allocator) {
      byte[] nonce = peerNonce;
      if (nonce == null) {
        requireMessageType(in, NONCE);
        byte[] receivedNonce = readRemainingBytesExactly(in, NONCE_BYTES);
        peerNonce = receivedNonce;
        return encodeMessage(
            allocator,
            PROOF,
            computeSharedKeyProof(key, CLIENT_PROOF_LABEL, hello, ownNonce, receivedNonce));
      }
      requireMessageType(in, PROOF);
      byte[] receivedProof = readRemainingBytesExactly(in, SharedKey.PROOF_BYTES);
      peerAuthenticated =
          MessageDigest.isEqual(
              receivedProof,
              computeSharedKeyProof(key, SERVER_PROOF_LABEL, hello, ownNonce, nonce));
      return null;
    }

    /** Returns whether the peer has proved that it has the shared key. */
    boolean isPeerAuthenticated() {
      return peerAuthenticated;
    }
  }

  /** The accepting side of the shared-key handshake. Not thread-safe. */
  static final class ServerSide {
    private final SharedKey key;
    private final HandshakeRequest hello;
    private final byte[] peerNonce;
    private final byte[] ownNonce = newNonce();

    /**
     * Parses the client's first handshake message.
     *
     * @throws IllegalArgumentException if the message is malformed
     */
    ServerSide(SharedKey key, ByteBuf in) {
      this.key = key;
      requireMessageType(in, HELLO);
      this.hello = HandshakeRequest.readNames(in);
      this.peerNonce = readRemainingBytesExactly(in, NONCE_BYTES);
    }

    HandshakeRequest clientHandshakeRequest() {
      return hello;
    }

    ByteBuf encodeNonce(ByteBufAllocator allocator) {
      return encodeMessage(allocator, NONCE, ownNonce);
    }

    /** Returns whether the message contains a valid proof that the client has the shared key. */
    boolean verifyClientHasSharedKey(ByteBuf in) {
      requireMessageType(in, PROOF);
      byte[] receivedProof = readRemainingBytesExactly(in, SharedKey.PROOF_BYTES);
      return MessageDigest.isEqual(
          receivedProof,
          computeSharedKeyProof(key, CLIENT_PROOF_LABEL, hello, peerNonce, ownNonce));
    }

    ByteBuf encodeSharedKeyProof(ByteBufAllocator allocator) {
      return encodeMessage(
          allocator,
          PROOF,
          computeSharedKeyProof(key, SERVER_PROOF_LABEL, hello, peerNonce, ownNonce));
    }
  }
}
