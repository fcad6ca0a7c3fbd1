package io.ssyncd.log.entry;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.session.internal.Interner;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes a single record. The farm, table or map name is omitted, because the caller
 * writes it once for many records. Log entries, snapshots and the digest all use this canonical
 * big-endian encoding:
 *
 * <ul>
 *   <li>Pound key: {@code listener u32 | service u32 | n u8, key[n]}, with n from 1 to 255
 *   <li>Pound record: {@code key | backend u32 | n u8, address[n] | lastAccessMs i64}
 *   <li>xt_recent key: {@code n u8, address[n]}, with n 4 or 16
 *   <li>xt_recent record: {@code key | ttl u8 | n u16, stampsMs i64[n]}, with n from 1 to 4096
 *   <li>other key: {@code n u8, key[n]}, with n from 1 to 255
 *   <li>other record: {@code key | usedMs i64 | n u16, value[n]}, with n from 0 to 16384
 * </ul>
 */
public final class RecordCodec {
  /**
   * The size of the largest record, which is an IPv6 xt_recent entry with the maximum number of
   * timestamps.
   */
  public static final int MAX_RECORD_BYTES = 1 + 16 + 1 + 2 + Long.BYTES * RecentEntry.MAX_STAMPS;

  /**
   * The key of an nftables element starts with its type, which is needed to interpret the record.
   */
  private static final int NFT_KEY_TYPE_BYTES = Integer.BYTES;

  private static final Bytes BLANK_KEY = Bytes.of(new byte[Integer.BYTES]);

  private RecordCodec() {}

  /** Returns the number of bytes that {@link #write} appends for the record. */
  public static int size(SessionRecord record) {
    if (record instanceof HttpSession session) {
      return keySize(session.key()) + 4 + 1 + session.address().length() + 8;
    }
    if (record instanceof OpaqueRecord opaque) {
      return keySize(opaque.key()) + 8 + 2 + opaque.value().length();
    }
    RecentEntry entry = (RecentEntry) record;
    return keySize(entry.key()) + 1 + 2 + Long.BYTES * entry.stamps();
  }

  /** Returns the number of bytes that {@link #writeKey} appends for the key. */
  public static int keySize(SessionKey key) {
    return key instanceof HttpKey http
        ? 4 + 4 + 1 + http.key().length()
        : 1 + keyBytes(key).length();
  }

  /** Returns the encoded key, which is also the prefix of the encoded record. */
  public static byte[] key(SessionKey key) {
    if (key instanceof OpaqueKey opaque) {
      // Every lookup comes here, and a ByteBuffer costs more than the copy.
      byte[] raw = opaque.key().toArray();
      byte[] encoded = new byte[1 + raw.length];
      encoded[0] = (byte) raw.length;
      System.arraycopy(raw, 0, encoded, 1, raw.length);
      return encoded;
    }
    ByteBuffer bytes = ByteBuffer.allocate(keySize(key));
    writeKey(key, bytes);
    return bytes.array();
  }

  /**
   * Returns the offset at which the counted (length-prefixed) part of an encoded key starts. The
   * offset is 8 for a Pound key, which begins with the listener and service numbers, and 0 for all
   * other keys.
   */
  public static int countedAt(Kind kind) {
    return kind == Kind.HTTP ? 4 + 4 : 0;
  }

  /**
   * Appends an encoded record.
   *
   * @param to a big-endian buffer with at least {@link #size} bytes remaining
   */
  public static void write(SessionRecord record, ByteBuffer to) {
    writeKey(record.key(), to);
    if (record instanceof HttpSession session) {
      to.putInt((int) session.backend());
      writeLengthPrefixed(session.address(), to);
      to.putLong(session.lastAccessMs());
    } else if (record instanceof OpaqueRecord opaque) {
      to.putLong(opaque.usedMs());
      to.putShort((short) opaque.value().length());
      opaque.value().writeTo(to);
    } else {
      RecentEntry entry = (RecentEntry) record;
      to.put((byte) entry.ttl());
      to.putShort((short) entry.stamps());
      for (int i = 0; i < entry.stamps(); i++) {
        to.putLong(entry.stampMs(i));
      }
    }
  }

  /**
   * Appends an encoded key.
   *
   * @param to a big-endian buffer with at least {@link #keySize} bytes remaining
   */
  public static void writeKey(SessionKey key, ByteBuffer to) {
    if (key instanceof HttpKey http) {
      to.putInt((int) http.listener());
      to.putInt((int) http.service());
      writeLengthPrefixed(http.key(), to);
    } else {
      writeLengthPrefixed(keyBytes(key), to);
    }
  }

  /** Returns whether records of this kind can be grouped by {@link #templateOf}. */
  public static boolean hasKnownTarget(Kind kind) {
    return kind == Kind.HTTP || kind == Kind.RECENT || kind == Kind.NFT || kind.hasTargetHeader();
  }

  /**
   * Returns the record without the client's identity and without timestamps. A custom record is
   * returned unchanged, because only its plug-in knows which parts name the target.
   */
  public static SessionRecord templateOf(SessionRecord record) {
    if (record instanceof HttpSession session) {
      HttpKey key = session.key();
      return new HttpSession(
          new HttpKey(key.farm(), key.listener(), key.service(), BLANK_KEY),
          session.backend(),
          session.address(),
          0);
    }
    if (record instanceof OpaqueRecord element && element.key().kind() == Kind.NFT) {
      byte[] key = element.key().key().toArray();
      Arrays.fill(key, Math.min(key.length, NFT_KEY_TYPE_BYTES), key.length, (byte) 0);
      return new OpaqueRecord(
          new OpaqueKey(element.key().scope(), Bytes.of(key)), 0, element.value());
    }
    if (record instanceof OpaqueRecord opaque && opaque.key().kind().hasTargetHeader()) {
      return new OpaqueRecord(new OpaqueKey(opaque.key().scope(), BLANK_KEY), 0, opaque.target());
    }
    return record instanceof RecentEntry
        ? new RecentEntry(new RecentKey(record.key().scopeName(), BLANK_KEY), 0, 0L)
        : record;
  }

  /**
   * Copies the bytes of an encoded record that {@link #templateOf} keeps, and returns their number.
   * Copies nothing unless the kind {@link #hasKnownTarget}.
   */
  public static int copyTarget(Kind kind, byte[] from, int offset, int length, byte[] to) {
    if (kind.hasTargetHeader()) {
      int beforeValue = encodedKeySize(kind, from, offset) + Long.BYTES + Short.BYTES;
      int size = targetHeaderSize(from, offset + beforeValue, length - beforeValue);
      System.arraycopy(from, offset + beforeValue, to, 0, size);
      return size;
    }
    if (kind != Kind.HTTP && kind != Kind.NFT) {
      return 0;
    }
    int keySize = encodedKeySize(kind, from, offset);
    int keyPart = kind == Kind.HTTP ? countedAt(kind) : Math.min(keySize, 1 + NFT_KEY_TYPE_BYTES);
    int valueAt = offset + keySize + (kind == Kind.HTTP ? 0 : Long.BYTES);
    int valuePart = length - keySize - Long.BYTES;
    System.arraycopy(from, offset, to, 0, keyPart);
    System.arraycopy(from, valueAt, to, keyPart, valuePart);
    return keyPart + valuePart;
  }

  /**
   * Returns whether {@link #readTimestampMs} always reads the time of last use. The latest of an
   * xt_recent entry's timestamps can be at any position.
   */
  public static boolean hasSingleTimestamp(Kind kind) {
    return kind != Kind.RECENT;
  }

  /** Reads an encoded record's time of last use; for an xt_recent entry, its last timestamp. */
  public static long readTimestampMs(Kind kind, byte[] from, int offset, int length) {
    boolean endsWithTimestamp = kind == Kind.HTTP || kind == Kind.RECENT;
    int start =
        offset + (endsWithTimestamp ? length - Long.BYTES : encodedKeySize(kind, from, offset));
    long timestampMs = 0;
    for (int at = start; at < start + Long.BYTES; at++) {
      timestampMs = (timestampMs << 8) | (from[at] & 0xFF);
    }
    return timestampMs;
  }

  /** Returns the size of a value's header with its length prefix, but at most the value's size. */
  private static int targetHeaderSize(byte[] from, int valueAt, int valueSize) {
    return valueSize < Short.BYTES
        ? valueSize
        : Math.min(
            valueSize, Short.BYTES + (((from[valueAt] & 0xFF) << 8) | (from[valueAt + 1] & 0xFF)));
  }

  private static int encodedKeySize(Kind kind, byte[] from, int offset) {
    return countedAt(kind) + 1 + (from[offset + countedAt(kind)] & 0xFF);
  }

  /**
   * Returns the raw bytes of a key that is not a Pound key, such as the IP address of an xt_recent
   * entry.
   */
  private static Bytes keyBytes(SessionKey key) {
    return key instanceof OpaqueKey opaque ? opaque.key() : ((RecentKey) key).address();
  }

  /**
   * Decodes a record that must fill the given array slice exactly.
   *
   * @param scope the farm, table or map to which the record belongs
   * @param interner deduplicates addresses across records, or null to skip deduplication
   */
  public static SessionRecord read(
      Scope scope, byte[] from, int offset, int length, @Nullable Interner interner)
      throws MalformedEntryException {
    FieldReader reader = new FieldReader("the record", from, offset, length);
    try {
      SessionRecord record = read(scope, reader, interner);
      reader.requireNoTrailingBytes();
      return record;
    } catch (IllegalArgumentException cause) {
      throw new MalformedEntryException(reader.offset(), cause);
    }
  }

  static SessionRecord read(Scope scope, FieldReader from, @Nullable Interner interner) {
    if (scope.kind() == Kind.HTTP) {
      HttpKey key = readHttpKey(scope, from);
      long backend = from.readU32();
      Bytes address = from.read(from.readU8(), Bytes::of);
      Bytes shared = interner == null ? address : interner.address(address);
      return new HttpSession(key, backend, shared, from.readI64());
    }
    if (scope.kind() != Kind.RECENT) {
      OpaqueKey key = readOpaqueKey(scope, from);
      long usedMs = from.readI64();
      int length = from.readU16();
      if (length > OpaqueRecord.MAX_VALUE_BYTES) {
        throw new IllegalArgumentException(
            "the record's value has an invalid length of " + length + " bytes");
      }
      return new OpaqueRecord(key, usedMs, from.read(length, Bytes::of));
    }
    RecentKey key = readRecentKey(scope, from);
    int ttl = from.readU8();
    int stamps = from.readU16();
    if (stamps == 0 || stamps > RecentEntry.MAX_STAMPS) {
      throw new IllegalArgumentException(
          "the xt_recent entry has an invalid number of timestamps: " + stamps);
    }
    long[] times = new long[stamps];
    for (int i = 0; i < stamps; i++) {
      times[i] = from.readI64();
    }
    return new RecentEntry(key, ttl, times);
  }

  /**
   * Decodes the output of {@link #writeKey}.
   *
   * @throws IllegalArgumentException if the bytes are no key
   */
  public static SessionKey readKey(Scope scope, byte[] key) {
    return readKey(scope, new FieldReader("the key", key));
  }

  static SessionKey readKey(Scope scope, FieldReader from) {
    return switch (scope.kind()) {
      case HTTP -> readHttpKey(scope, from);
      case RECENT -> readRecentKey(scope, from);
      default -> readOpaqueKey(scope, from);
    };
  }

  private static OpaqueKey readOpaqueKey(Scope scope, FieldReader from) {
    return new OpaqueKey(scope, readKeyBytes(from));
  }

  private static HttpKey readHttpKey(Scope scope, FieldReader from) {
    long listener = from.readU32();
    long service = from.readU32();
    return new HttpKey(scope.name(), listener, service, readKeyBytes(from));
  }

  private static Bytes readKeyBytes(FieldReader from) {
    int length = from.readU8();
    if (length == 0) {
      throw new IllegalArgumentException("the record's key is empty");
    }
    return from.read(length, Bytes::of);
  }

  private static RecentKey readRecentKey(Scope scope, FieldReader from) {
    int length = from.readU8();
    if (length != 4 && length != 16) {
      throw new IllegalArgumentException(
          "the IP address has " + length + " bytes instead of 4 or 16");
    }
    return new RecentKey(scope.name(), from.read(length, Bytes::of));
  }

  private static void writeLengthPrefixed(Bytes bytes, ByteBuffer to) {
    to.put((byte) bytes.length());
    bytes.writeTo(to);
  }
}
