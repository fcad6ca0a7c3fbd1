package io.ssyncd.source.pound;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * One session in the local copy of Pound's sessions ({@link Mirror}), with its replication state.
 * That state consists of two optional versions of the session:
 *
 * <ul>
 *   <li>The submitted version ({@link #reported}), which was last submitted for replication.
 *   <li>The skipped version ({@link #skipped}), which the leader chose not to replicate.
 * </ul>
 *
 * <p>The lock of {@link PoundSource} guards both fields, and their setters also update the {@link
 * Mirror}.
 *
 * <p>The binary encoding is:
 *
 * <ul>
 *   <li>The key: {@code listener u32 | service u32 | n u8, key[n]}.
 *   <li>The value: {@code backend u32 | n u8, address[n] | lastAccessMs i64}.
 *   <li>The submitted version, then the skipped version. Each is {@code 0 u8} if absent, {@code 1
 *       u8} if equal to the session, and otherwise {@code 2 u8 | value}.
 *   <li>The sequence number of the latest requested session dump, as {@code i64}.
 * </ul>
 */
public final class Mirrored {
  /**
   * The number of bytes at the start of an encoded session that hold its listener and service IDs.
   */
  static final int KEY_PREFIX_BYTES = 2 * Integer.BYTES;

  private static final int VALUE_BYTES =
      Integer.BYTES + 1 + HttpSession.MAX_ADDRESS_BYTES + Long.BYTES;

  /** The maximum size of an encoded session. */
  static final int MAX_BYTES =
      KEY_PREFIX_BYTES + 1 + HttpKey.MAX_KEY_BYTES + 3 * (1 + VALUE_BYTES) + Long.BYTES;

  private static final long U32 = 0xFFFF_FFFFL;

  private final Mirror mirror;
  private final HttpSession session;
  private final long generation;
  private final @Nullable HttpSession previous;
  private @Nullable HttpSession reported;
  private @Nullable HttpSession skipped;

  Mirrored(Mirror mirror, HttpSession session, long generation, @Nullable Mirrored before) {
    this.mirror = mirror;
    this.session = session;
    this.generation = generation;
    this.previous = before == null ? null : before.session;
    this.reported = before == null ? null : before.reported;
    this.skipped = before == null ? null : before.skipped;
  }

  /** Decodes a session that {@link #encodeTo} encoded. */
  Mirrored(Mirror mirror, String farm, ByteBuffer from) {
    this.mirror = mirror;
    long listener = from.getInt() & U32;
    long service = from.getInt() & U32;
    HttpKey key = new HttpKey(farm, listener, service, readBytes(from));
    this.session = readBackendAndLastAccess(key, from);
    this.reported = readNullableSession(from);
    this.skipped = readNullableSession(from);
    this.generation = from.getLong();
    this.previous = null;
  }

  /** Returns the session as Pound last reported it. */
  public HttpSession session() {
    return session;
  }

  /**
   * Returns the version of the session that Pound's latest event replaced, or null. The {@link
   * Mirror} does not store that version, so it is available only while a {@link PoundLinkListener}
   * handles the event.
   */
  @Nullable HttpSession previousSessionVersion() {
    return previous;
  }

  /**
   * Returns the sequence number of the last session dump that ssyncd requested before Pound
   * reported this session.
   */
  long dumpSequenceNumberWhenReported() {
    return generation;
  }

  /** Returns the version of the session that was last submitted to the cluster, or null. */
  @Nullable HttpSession lastSubmittedVersion() {
    return reported;
  }

  void setLastSubmittedVersion(@Nullable HttpSession submittedVersion) {
    reported = submittedVersion;
    mirror.updateStoredSessionIfPresent(this, now -> now.reported = submittedVersion);
  }

  /**
   * Returns the version of this session that this member, as leader, found in Pound but did not
   * replicate. Returns null if there is none. The leader skips a version if the cluster has already
   * deleted the session.
   */
  @Nullable HttpSession versionExcludedFromReplication() {
    return skipped;
  }

  void setVersionExcludedFromReplication(HttpSession skippedVersion) {
    skipped = skippedVersion;
    mirror.updateStoredSessionIfPresent(this, now -> now.skipped = skippedVersion);
  }

  void encodeTo(ByteBuffer to) {
    writeKey(session.key(), to);
    writeBackendAndLastAccess(session, to);
    writeOptionalSessionVersion(reported, to);
    writeOptionalSessionVersion(skipped, to);
    to.putLong(generation);
  }

  static void writeKey(HttpKey key, ByteBuffer to) {
    to.putInt((int) key.listener()).putInt((int) key.service());
    writeBytes(key.key(), to);
  }

  private static void writeBackendAndLastAccess(HttpSession session, ByteBuffer to) {
    to.putInt((int) session.backend());
    writeBytes(session.address(), to);
    to.putLong(session.lastAccessMs());
  }

  private void writeOptionalSessionVersion(@Nullable HttpSession version, ByteBuffer to) {
    if (version == null || version.equals(session)) {
      to.put((byte) (version == null ? 0 : 1));
    } else {
      to.put((byte) 2);
      writeBackendAndLastAccess(version, to);
    }
  }

  private static void writeBytes(Bytes bytes, ByteBuffer to) {
    to.put((byte) bytes.length());
    bytes.writeTo(to);
  }

  private static HttpSession readBackendAndLastAccess(HttpKey key, ByteBuffer from) {
    long backend = from.getInt() & U32;
    Bytes address = readBytes(from);
    return new HttpSession(key, backend, address, from.getLong());
  }

  private @Nullable HttpSession readNullableSession(ByteBuffer from) {
    return switch (from.get()) {
      case 0 -> null;
      case 1 -> session;
      default -> readBackendAndLastAccess(session.key(), from);
    };
  }

  private static Bytes readBytes(ByteBuffer from) {
    return Bytes.read(from, from.get() & 0xFF);
  }
}
