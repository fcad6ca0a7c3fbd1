package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The replicated difference between one server setting, map key or certificate and the
 * configuration files.
 *
 * <p>The record's value is {@code version u8 = 1 | key | member | occurrences | configured |
 * alsoReplaces | supersededOn | sent}; see {@link FieldWriter}. Its key is {@link #recordKey}.
 *
 * @param key a map's key, or a server and its setting, such as {@code web1 state}
 * @param member the member on which the change was made
 * @param changedMs when the command was sent
 * @param occurrences the values that apply; empty if the key was deleted
 * @param configured the values that the files of that member had
 * @param alsoReplaces the hashes of other values that balancers had configured at that time
 * @param supersededOn the balancers that do not need it, because they have loaded other values
 *     since, have these values in their files, lack the key, or have another server under it
 * @param sent null if release 1.2.0 or 1.3.0 has found the change in HAProxy
 */
record OverrideRecord(
    Scope scope,
    String key,
    String member,
    long changedMs,
    List<Occurrence> occurrences,
    List<String> configured,
    List<Long> alsoReplaces,
    List<String> supersededOn,
    @Nullable Sent sent) {
  private static final int VERSION = 1;

  /**
   * The command that has made the change.
   *
   * @param user the Unix user that has sent it
   * @param parent the {@link OverrideRecord#changeId} of the server's definition or the map's
   *     version at that time, or 0
   */
  record Sent(long id, String user, long parent) {}

  private record Hashed(List<String> values, long hash) {}

  /** One verdict hashes the same values several times, while a new process holds its clients. */
  private static volatile @Nullable Hashed lastHashed;

  /** The length of a SHA-256 hash in hexadecimal. */
  private static final int HASH_DIGITS = 64;

  /** Returns null for a record that a newer release has written. */
  static @Nullable OverrideRecord of(@Nullable SessionRecord record) {
    if (!(record instanceof OpaqueRecord opaque)
        || opaque.value().length() == 0
        || opaque.value().at(0) != VERSION) {
      return null;
    }
    FieldReader from = new FieldReader("the data", opaque.value().toArray());
    return decode(opaque.key().scope(), opaque.usedMs(), from).withTrailer(from);
  }

  /** Reads the field {@code sent}, if the input has it. */
  OverrideRecord withTrailer(FieldReader from) {
    return from.hasRemaining()
        ? copy(
            alsoReplaces, supersededOn, new Sent(from.readI64(), from.readUtf8(), from.readI64()))
        : this;
  }

  /** Reads all fields but {@code sent}. */
  static OverrideRecord decode(Scope scope, long changedMs, FieldReader from) {
    if (from.readU8() != VERSION) {
      throw new IllegalArgumentException("an override has an unknown version");
    }
    return new OverrideRecord(
        scope,
        from.readLatin1(),
        from.readUtf8(),
        changedMs,
        Occurrence.decode(from),
        from.readAll(from::readLatin1),
        from.readAll(from::readI64),
        from.readAll(from::readUtf8),
        null);
  }

  void encode(FieldWriter to) {
    to.writeU8(VERSION).writeLatin1(key).writeUtf8(member);
    Occurrence.encode(occurrences, to);
    to.writeAll(configured, to::writeLatin1)
        .writeAll(alsoReplaces, to::writeI64)
        .writeAll(supersededOn, to::writeUtf8);
    if (sent != null) {
      to.writeI64(sent.id()).writeUtf8(sent.user()).writeI64(sent.parent());
    }
  }

  OpaqueRecord toRecord() {
    FieldWriter value = new FieldWriter();
    encode(value);
    return new OpaqueRecord(recordKey(), changedMs, Bytes.of(value.toByteArray()));
  }

  OpaqueKey recordKey() {
    return recordKey(scope, key);
  }

  /**
   * Returns the key itself, unless it is too long or empty. It is then cut or padded, and ends in
   * its hash.
   */
  static OpaqueKey recordKey(Scope scope, String key) {
    byte[] bytes = key.getBytes(StandardCharsets.ISO_8859_1);
    if (bytes.length == 0 || bytes.length >= OpaqueKey.MAX_KEY_BYTES) {
      int kept = OpaqueKey.MAX_KEY_BYTES - HASH_DIGITS;
      String start = (key + " ".repeat(kept)).substring(0, kept);
      bytes =
          (start + HexFormat.of().formatHex(Checksums.sha256().digest(bytes)))
              .getBytes(StandardCharsets.ISO_8859_1);
    }
    return new OpaqueKey(scope, Bytes.of(bytes));
  }

  static boolean isHashed(OpaqueKey key) {
    return key.key().length() == OpaqueKey.MAX_KEY_BYTES;
  }

  List<String> values() {
    return Occurrence.valuesOf(occurrences);
  }

  /** Returns what identifies the server at the origin, or an empty text if the key does. */
  String target() {
    return scope.kind() == Kind.HAPROXY_SERVER && !occurrences.isEmpty()
        ? occurrences.get(0).previous().key()
        : "";
  }

  /**
   * Returns whether the operator has restored the configured values. Such a record lasts until all
   * balancers have applied it.
   */
  boolean isReversion() {
    return Occurrence.areAsConfigured(occurrences, configured);
  }

  boolean isRedundantWith(Loaded loaded) {
    return Occurrence.areAsConfigured(occurrences, loaded.configured());
  }

  /** Returns whether a later definition of the server, or version of the map, has replaced this. */
  boolean isVoidedBy(@Nullable OverrideRecord parent) {
    return parent != null && (sent == null || sent.parent() != parent.changeId());
  }

  /**
   * Identifies the change without its time, which depends on the estimated offsets of the clocks.
   */
  long changeId() {
    if (sent != null) {
      return sent.id();
    }
    FieldWriter bytes = new FieldWriter().writeUtf8(member);
    Occurrence.encode(occurrences, bytes);
    return hash(bytes) | 1;
  }

  /** Returns whether the change was made to, or applied to, the values with this {@link #hash}. */
  boolean replaces(long configuredHash) {
    return hash(configured) == configuredHash || alsoReplaces.contains(configuredHash);
  }

  OverrideRecord alsoReplacing(long configuredHash) {
    return replaces(configuredHash)
        ? this
        : withBalancers(union(alsoReplaces, List.of(configuredHash)), supersededOn);
  }

  OverrideRecord withBalancers(List<Long> newAlsoReplaces, List<String> newSupersededOn) {
    return copy(newAlsoReplaces, newSupersededOn, sent);
  }

  private OverrideRecord copy(
      List<Long> replaced, List<String> superseded, @Nullable Sent command) {
    return new OverrideRecord(
        scope, key, member, changedMs, occurrences, configured, replaced, superseded, command);
  }

  static <T extends Comparable<T>> List<T> union(List<T> some, List<T> others) {
    return Stream.concat(some.stream(), others.stream()).distinct().sorted().toList();
  }

  static long hash(List<String> values) {
    Hashed known = lastHashed;
    if (known == null || !known.values().equals(values)) {
      FieldWriter bytes = new FieldWriter();
      known = new Hashed(List.copyOf(values), hash(bytes.writeAll(values, bytes::writeLatin1)));
      lastHashed = known;
    }
    return known.hash();
  }

  private static long hash(FieldWriter bytes) {
    return ByteBuffer.wrap(Checksums.sha256().digest(bytes.toByteArray())).getLong();
  }

  /** Omits the key and the values, because they may be secrets. */
  @Override
  public String toString() {
    return "an override in " + scope;
  }
}
