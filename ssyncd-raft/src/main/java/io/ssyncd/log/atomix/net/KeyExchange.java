package io.ssyncd.log.atomix.net;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.ssyncd.log.SharedKey;
import java.security.MessageDigest;
import java.security.SecureRandom;
import org.jspecify.annotations.Nullable;

/**
 * The mutual challenge-response handshake for members with a shared key. Each message starts with
 * {@code length(2) magic(4) version(1) = 2 kind(1)}, big-endian. The sequence is:
 *
 * <ul>
 *   <li>Client, kind 1 (hello): {@code cluster(1+n) from(1+n) to(1+n) nonce(32)}
 *   <li>Server, kind 2 (nonce): {@code nonce(32)}
 *   <li>Client, kind 3 (proof): the 32-byte HMAC-SHA256 of "ssyncd: I connect", the cluster, both
 *       member names and both nonces
 *   <li>Server, kind 3 (proof): the same with "ssyncd: I accept", followed by the {@link Welcome}
 * </ul>
 *
 * <p>The client proves first, so an unauthenticated client gets no material for guessing the key
 * offline. The different labels prevent reflection, and the names prevent reuse for other members
 * or clusters. Later traffic is neither encrypted nor signed, so only TLS protects against an
 * attacker who can modify packets.
 */
final class KeyExchange {
  static final byte VERSION = 2;
  static final int NONCE_BYTES = 32;

  private static final byte HELLO = 1;
  private static final byte NONCE = 2;
  private static final byte PROOF = 3;
  private static final String CONNECTS = "ssyncd: I connect";
  private static final String ACCEPTS = "ssyncd: I accept";
  private static final SecureRandom RANDOM = new SecureRandom();

  private KeyExchange() {}

  /** Returns whether a message, without its length field, belongs to the shared-key handshake. */
  static boolean isOne(ByteBuf in) {
    return in.readableBytes() >= 5
        && in.getInt(in.readerIndex()) == Hello.MAGIC
        && in.getByte(in.readerIndex() + 4) == VERSION;
  }

  private static byte[] draw() {
    byte[] nonce = new byte[NONCE_BYTES];
    RANDOM.nextBytes(nonce);
    return nonce;
  }

  private static ByteBuf begin(ByteBufAllocator allocator, byte kind) {
    ByteBuf out = allocator.buffer(Hello.MAX_BYTES + 2);
    return out.writeShort(0).writeInt(Hello.MAGIC).writeByte(VERSION).writeByte(kind);
  }

  private static ByteBuf end(ByteBuf out) {
    return out.setShort(0, out.writerIndex() - 2);
  }

  private static ByteBuf message(ByteBufAllocator allocator, byte kind, byte[] content) {
    return end(begin(allocator, kind).writeBytes(content));
  }

  private static void expect(ByteBuf in, byte kind) {
    if (!isOne(in) || in.readableBytes() < 6) {
      throw new IllegalArgumentException("the message is not a shared-key handshake");
    }
    in.skipBytes(5);
    byte found = in.readByte();
    if (found != kind) {
      throw new IllegalArgumentException(
          "the shared-key handshake has message type " + found + " instead of " + kind);
    }
  }

  private static byte[] last(ByteBuf in, int length) {
    if (in.readableBytes() != length) {
      throw new IllegalArgumentException(
          "the shared-key handshake ends with "
              + in.readableBytes()
              + " bytes instead of "
              + length);
    }
    byte[] bytes = new byte[length];
    in.readBytes(bytes);
    return bytes;
  }

  private static byte[] prove(
      SharedKey key, String who, Hello hello, byte[] connects, byte[] accepts) {
    return key.proof(
        SharedKey.part(who),
        SharedKey.part(hello.cluster()),
        SharedKey.part(hello.from()),
        SharedKey.part(hello.to()),
        connects,
        accepts);
  }

  /** The connecting side of the shared-key handshake. Not thread-safe. */
  static final class Connecting {
    private final SharedKey key;
    private final Hello hello;
    private final byte[] mine = draw();
    private byte @Nullable [] theirs;
    private boolean proved;

    Connecting(SharedKey key, Hello hello) {
      this.key = key;
      this.hello = hello;
    }

    ByteBuf hello(ByteBufAllocator allocator) {
      ByteBuf out = begin(allocator, HELLO);
      Hello.writeText(out, hello.cluster());
      Hello.writeText(out, hello.from());
      Hello.writeText(out, hello.to());
      return end(out.writeBytes(mine));
    }

    /**
     * Processes the server's nonce or proof.
     *
     * @return the next message to send, or null if there is none
     * @throws IllegalArgumentException if the message is malformed or out of sequence
     */
    @Nullable ByteBuf answered(ByteBuf in, ByteBufAllocator allocator) {
      byte[] nonce = theirs;
      if (nonce == null) {
        expect(in, NONCE);
        byte[] drawn = last(in, NONCE_BYTES);
        theirs = drawn;
        return message(allocator, PROOF, prove(key, CONNECTS, hello, mine, drawn));
      }
      expect(in, PROOF);
      byte[] shown = last(in, SharedKey.PROOF_BYTES);
      proved = MessageDigest.isEqual(shown, prove(key, ACCEPTS, hello, mine, nonce));
      return null;
    }

    /** Returns whether the peer has proved that it has the shared key. */
    boolean proved() {
      return proved;
    }
  }

  /** The accepting side of the shared-key handshake. Not thread-safe. */
  static final class Accepting {
    private final SharedKey key;
    private final Hello hello;
    private final byte[] theirs;
    private final byte[] mine = draw();

    /**
     * Parses the client's first handshake message.
     *
     * @throws IllegalArgumentException if the message is malformed
     */
    Accepting(SharedKey key, ByteBuf in) {
      this.key = key;
      expect(in, HELLO);
      this.hello = new Hello(Hello.readText(in), Hello.readText(in), Hello.readText(in));
      this.theirs = last(in, NONCE_BYTES);
    }

    Hello hello() {
      return hello;
    }

    ByteBuf nonce(ByteBufAllocator allocator) {
      return message(allocator, NONCE, mine);
    }

    /** Returns whether the message contains a valid proof that the client has the shared key. */
    boolean proves(ByteBuf in) {
      expect(in, PROOF);
      byte[] shown = last(in, SharedKey.PROOF_BYTES);
      return MessageDigest.isEqual(shown, prove(key, CONNECTS, hello, theirs, mine));
    }

    ByteBuf proof(ByteBufAllocator allocator) {
      return message(allocator, PROOF, prove(key, ACCEPTS, hello, theirs, mine));
    }
  }
}
