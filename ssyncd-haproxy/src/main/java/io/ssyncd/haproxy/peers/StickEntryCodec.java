package io.ssyncd.haproxy.peers;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.SessionRecord;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Converts stick-table entries to and from replicated records. A value has this stored format:
 *
 * <pre>
 * n u16 | header[n] | numbers | (index | version)...
 * header: version u8 = 1 | {@link TableLayout#encoded} | length | server
 * </pre>
 *
 * <p>Lengths and numbers are {@link Varint}s. The start of a rate's period is stored as its signed
 * (zigzag) distance from the last use. The cluster counts and expires records by their header. Only
 * the numbers with a {@linkplain StickEntry#versionAt version} list it. Release 1.3.0 ignores and
 * drops the versions.
 */
public final class StickEntryCodec {
  static final int MAX_SERVER_BYTES = 1024;
  private static final int VERSION = 1;

  private StickEntryCodec() {}

  /** The part of a value that many records share. */
  public record Header(TableLayout layout, Bytes server) {}

  public static OpaqueRecord encode(StickEntry entry) {
    ByteBuffer to = ByteBuffer.allocate(maxBytes(entry));
    writeHeaderAndValues(entry, to);
    writeVersions(entry, to);
    return new OpaqueRecord(entry.key(), entry.usedMs(), Bytes.of(to.array(), 0, to.position()));
  }

  /** Returns an upper bound of the size of an entry's value. */
  public static int maxBytes(StickEntry entry) {
    return Short.BYTES
        + 1
        + entry.layout().encoded.length()
        + maxDataBytes(entry)
        + entry.values.length * (Short.BYTES + Varint.MAX_BYTES);
  }

  /** Writes a value without its versions to an empty buffer. */
  public static void writeHeaderAndValues(StickEntry entry, ByteBuffer to) {
    entry.layout().encoded.writeTo(to.position(Short.BYTES).put((byte) VERSION));
    Varint.writeBytes(entry.server(), to);
    to.putShort(0, (short) (to.position() - Short.BYTES));
    writeValues(entry, to);
  }

  public static void writeVersions(StickEntry entry, ByteBuffer to) {
    for (int i = 0; i < entry.values.length; i++) {
      if (entry.versionAt(i) != 0) {
        Varint.write(i, to);
        Varint.write(entry.versionAt(i), to);
      }
    }
  }

  /** Gives an entry the versions that fill the rest of the buffer. */
  public static StickEntry readVersions(StickEntry entry, ByteBuffer from) {
    if (!from.hasRemaining()) {
      return entry;
    }
    long[] versions = new long[entry.values.length];
    while (from.hasRemaining()) {
      versions[Varint.read(from, 0, versions.length - 1, "the index of a version")] =
          Varint.read(from);
    }
    return entry.withValues(entry.values, versions);
  }

  public static int maxDataBytes(StickEntry entry) {
    return entry.server().length() + (1 + entry.values.length) * Varint.MAX_BYTES;
  }

  /**
   * Decodes a record, or returns null if it is null or this release cannot read it.
   *
   * @param likelyLayout is reused if the record has this layout, which saves parsing it
   */
  public static @Nullable StickEntry decode(
      @Nullable SessionRecord record, @Nullable TableLayout likelyLayout) {
    if (!(record instanceof OpaqueRecord opaque)) {
      return null;
    }
    ByteBuffer from = ByteBuffer.wrap(opaque.value().toArray());
    try {
      return readVersions(
          readData(opaque.key(), readLayout(from, likelyLayout), opaque.usedMs(), from), from);
    } catch (BufferUnderflowException | IllegalArgumentException unreadable) {
      return null;
    }
  }

  /** Returns the header of a record or of a template, or empty if this release cannot read it. */
  public static Optional<Header> decodeHeader(SessionRecord record) {
    ByteBuffer from = ByteBuffer.wrap(((OpaqueRecord) record).value().toArray());
    try {
      return Optional.of(new Header(readLayout(from, null), readServer(from)));
    } catch (BufferUnderflowException | IllegalArgumentException unreadable) {
      return Optional.empty();
    }
  }

  public static TableLayout readLayout(ByteBuffer from, @Nullable TableLayout likely) {
    Varint.read(from.position(Short.BYTES), VERSION, VERSION, "the format version");
    return likely != null && likely.skipIfNext(from) ? likely : new TableLayout(from);
  }

  /** Writes a server and the entry's numbers. */
  public static void writeData(Bytes server, StickEntry entry, ByteBuffer to) {
    Varint.writeBytes(server, to);
    writeValues(entry, to);
  }

  static Bytes readServer(ByteBuffer from) {
    return Bytes.read(from, Varint.read(from, 0, MAX_SERVER_BYTES, "a server name's length"));
  }

  private static void writeValues(StickEntry entry, ByteBuffer to) {
    long[] values = entry.values;
    for (TableLayout.Field field : entry.layout().fieldArray) {
      for (int i = field.offset(); i < field.end(); i += field.type().width()) {
        if (field.type().isRate()) {
          long ageMs = values[i] == 0 ? 0 : entry.usedMs() - values[i];
          Varint.write((ageMs << 1) ^ (ageMs >> 63), to);
          Varint.write(values[i + 1], to);
          Varint.write(values[i + 2], to);
        } else {
          Varint.write(values[i], to);
        }
      }
    }
  }

  /** Reads the output of {@link #writeData}. */
  public static StickEntry readData(
      OpaqueKey key, TableLayout layout, long usedMs, ByteBuffer from) {
    Bytes server = readServer(from);
    long[] values = new long[layout.valueCount];
    for (TableLayout.Field field : layout.fieldArray) {
      for (int i = field.offset(); i < field.end(); i += field.type().width()) {
        long number = Varint.read(from);
        if (field.type().isRate()) {
          readRateCounts(usedMs - ((number >>> 1) ^ -(number & 1)), from, values, i);
        } else {
          values[i] = number;
        }
      }
    }
    return new StickEntry(key, layout, usedMs, server, values);
  }

  /** Reads a rate's two counts. An unused rate has an arbitrary start, which is replaced by 0. */
  static void readRateCounts(long periodStartMs, ByteBuffer from, long[] values, int index) {
    values[index + 1] = Varint.read(from);
    values[index + 2] = Varint.read(from);
    values[index] = values[index + 1] == 0 && values[index + 2] == 0 ? 0 : periodStartMs;
  }
}
