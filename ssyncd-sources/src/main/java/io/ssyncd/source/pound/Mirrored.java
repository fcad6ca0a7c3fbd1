package io.ssyncd.source.pound;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A session that a Pound was seen to hold, as the {@link Mirror} had it when it was asked. {@link
 * #reported} and {@link #passedOver} belong to the source, whose lock guards them; the mirror keeps
 * what it sets. As bytes:
 *
 * <pre>
 * listener u32 | service u32 | n u8, key[n] | value | reported | passedOver | generation i64
 * value: backend u32 | n u8, address[n] | lastAccessMs i64
 * reported, passedOver: 0 u8 if there is none, 1 u8 if it is the session, else 2 u8 | value
 * </pre>
 */
public final class Mirrored {
  /** How many bytes of a key stand before the one that counts the others. */
  static final int COUNTED_AT = 2 * Integer.BYTES;

  private static final int VALUE_BYTES =
      Integer.BYTES + 1 + HttpSession.MAX_ADDRESS_BYTES + Long.BYTES;

  /** The longest. */
  static final int MAX_BYTES =
      COUNTED_AT + 1 + HttpKey.MAX_KEY_BYTES + 3 * (1 + VALUE_BYTES) + Long.BYTES;

  private static final long U32 = 0xFFFF_FFFFL;

  private final Mirror mirror;
  private final HttpSession session;
  private final long generation;
  private final @Nullable HttpSession previous;
  private @Nullable HttpSession reported;
  private @Nullable HttpSession passedOver;

  Mirrored(Mirror mirror, HttpSession session, long generation, @Nullable Mirrored before) {
    this.mirror = mirror;
    this.session = session;
    this.generation = generation;
    this.previous = before == null ? null : before.session;
    this.reported = before == null ? null : before.reported;
    this.passedOver = before == null ? null : before.passedOver;
  }

  /** Reads what {@link #write} wrote. */
  Mirrored(Mirror mirror, String farm, ByteBuffer from) {
    this.mirror = mirror;
    long listener = from.getInt() & U32;
    long service = from.getInt() & U32;
    HttpKey key = new HttpKey(farm, listener, service, bytes(from));
    this.session = value(key, from);
    this.reported = other(from);
    this.passedOver = other(from);
    this.generation = from.getLong();
    this.previous = null;
  }

  /** As Pound last told. */
  public HttpSession session() {
    return session;
  }

  /** The state that this frame replaced. Not stored, so only known to a link's listener. */
  @Nullable HttpSession previous() {
    return previous;
  }

  /** The dump that was asked for last when Pound told it. */
  long generation() {
    return generation;
  }

  /** What the cluster was last told of it. */
  @Nullable HttpSession reported() {
    return reported;
  }

  void reported(@Nullable HttpSession told) {
    reported = told;
    mirror.change(session.key(), now -> now.reported = told);
  }

  /** How it was when it was not adopted. */
  @Nullable HttpSession passedOver() {
    return passedOver;
  }

  void passedOver(HttpSession then) {
    passedOver = then;
    mirror.change(session.key(), now -> now.passedOver = then);
  }

  void write(ByteBuffer to) {
    writeKey(session.key(), to);
    writeValue(session, to);
    writeOther(reported, to);
    writeOther(passedOver, to);
    to.putLong(generation);
  }

  static void writeKey(HttpKey key, ByteBuffer to) {
    to.putInt((int) key.listener()).putInt((int) key.service());
    writeBytes(key.key(), to);
  }

  private static void writeValue(HttpSession of, ByteBuffer to) {
    to.putInt((int) of.backend());
    writeBytes(of.address(), to);
    to.putLong(of.lastAccessMs());
  }

  private void writeOther(@Nullable HttpSession other, ByteBuffer to) {
    if (other == null || other.equals(session)) {
      to.put((byte) (other == null ? 0 : 1));
    } else {
      to.put((byte) 2);
      writeValue(other, to);
    }
  }

  private static void writeBytes(Bytes bytes, ByteBuffer to) {
    to.put((byte) bytes.length());
    bytes.writeTo(to);
  }

  private static HttpSession value(HttpKey key, ByteBuffer from) {
    long backend = from.getInt() & U32;
    Bytes address = bytes(from);
    return new HttpSession(key, backend, address, from.getLong());
  }

  private @Nullable HttpSession other(ByteBuffer from) {
    return switch (from.get()) {
      case 0 -> null;
      case 1 -> session;
      default -> value(session.key(), from);
    };
  }

  private static Bytes bytes(ByteBuffer from) {
    return Bytes.read(from, from.get() & 0xFF);
  }
}
