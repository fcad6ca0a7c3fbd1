package io.ssyncd.embed.internal;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * One operation on one key.
 *
 * @param expected the value that {@link Type#REPLACE} and {@link Type#REMOVE_IF_EQUAL} require
 * @param ttlMs the lifetime of the new value, or 0 if it never expires
 */
public record MapCommand(Type type, Bytes map, Bytes key, Bytes expected, Bytes value, long ttlMs)
    implements Command {
  /** Changes nothing. Once it is applied, this member has applied all earlier commits. */
  public static final MapCommand BARRIER =
      new MapCommand(Type.READ, Bytes.EMPTY, Bytes.EMPTY, Bytes.EMPTY, Bytes.EMPTY, 0);

  /** The operation. The order is part of the stored format. */
  public enum Type {
    /** Only removes the entry if it has expired. The requester then reads its own replica. */
    READ,
    PUT,
    PUT_IF_ABSENT,
    REPLACE,
    REMOVE,
    REMOVE_IF_EQUAL;

    static final List<Type> BY_CODE = List.of(values());

    boolean storesValue() {
      return this == PUT || this == PUT_IF_ABSENT || this == REPLACE;
    }
  }

  /** The result of a command. The order is part of the stored format. */
  public enum Result {
    DONE,
    CONDITION_FAILED,
    TOO_MANY_ENTRIES,
    TOO_MANY_BYTES,
    TOO_MANY_LEASES;

    static final List<Result> BY_CODE = List.of(values());
  }

  @Override
  public int encodedSize() {
    return 1
        + 4 * Short.BYTES
        + Long.BYTES
        + map.length()
        + key.length()
        + expected.length()
        + value.length();
  }

  @Override
  public void writeTo(ByteBuffer to) {
    to.put((byte) Type.BY_CODE.indexOf(type));
    MapBatch.writeBytes(map, to);
    MapBatch.writeBytes(key, to);
    MapBatch.writeBytes(expected, to);
    MapBatch.writeBytes(value, to);
    to.putLong(ttlMs);
  }

  static MapCommand read(int code, ByteBuffer from) {
    return new MapCommand(
        Type.BY_CODE.get(code),
        MapBatch.readBytes(from),
        MapBatch.readBytes(from),
        MapBatch.readBytes(from),
        MapBatch.readBytes(from),
        from.getLong());
  }
}
