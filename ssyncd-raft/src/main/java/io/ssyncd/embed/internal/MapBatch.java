package io.ssyncd.embed.internal;

import io.ssyncd.log.UnsupportedEntryException;
import io.ssyncd.session.Bytes;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * One log entry. Its stored format is big-endian, and each byte string has a u16 length:
 *
 * <pre>
 * version u8 = 1 | writer i64 | sequence i64 | nowMs i64 | sweep u8 | maxEntries i32 | maxBytes i64
 * then for each command: type u8 | map | key | expected | value | ttlMs i64
 * </pre>
 *
 * @param writer a random number that identifies one run of one member
 * @param sequence increases with each batch of the writer
 * @param nowMs the cluster time when the batch was proposed
 * @param sweep whether the batch also removes the expired entries of all maps
 */
record MapBatch(
    long writer,
    long sequence,
    long nowMs,
    boolean sweep,
    MapLimits limits,
    List<MapCommand> commands) {
  static final int VERSION = 1;
  static final int HEADER_BYTES = 2 + 4 * Long.BYTES + Integer.BYTES;

  Bytes encode() {
    ByteBuffer to =
        ByteBuffer.allocate(
            HEADER_BYTES + commands.stream().mapToInt(MapCommand::encodedSize).sum());
    to.put((byte) VERSION)
        .putLong(writer)
        .putLong(sequence)
        .putLong(nowMs)
        .put((byte) (sweep ? 1 : 0));
    to.putInt(limits.maxEntries()).putLong(limits.maxBytes());
    for (MapCommand command : commands) {
      to.put((byte) MapCommand.Type.BY_CODE.indexOf(command.type()));
      writeBytes(command.map(), to);
      writeBytes(command.key(), to);
      writeBytes(command.expected(), to);
      writeBytes(command.value(), to);
      to.putLong(command.ttlMs());
    }
    return Bytes.of(to.array());
  }

  /**
   * Decodes a batch, or returns empty if it is malformed.
   *
   * @throws UnsupportedEntryException if a newer release wrote it
   */
  static Optional<MapBatch> decode(byte[] entry) {
    ByteBuffer from = ByteBuffer.wrap(entry);
    try {
      int version = from.get() & 0xFF;
      if (version != VERSION) {
        throw new UnsupportedEntryException("a map's log entry has format " + version);
      }
      List<MapCommand> commands = new ArrayList<>();
      MapBatch batch =
          new MapBatch(
              from.getLong(),
              from.getLong(),
              from.getLong(),
              from.get() != 0,
              new MapLimits(from.getInt(), from.getLong()),
              commands);
      while (from.hasRemaining()) {
        MapCommand.Type type = MapCommand.Type.BY_CODE.get(from.get());
        commands.add(
            new MapCommand(
                type,
                readBytes(from),
                readBytes(from),
                readBytes(from),
                readBytes(from),
                from.getLong()));
      }
      return Optional.of(batch);
    } catch (BufferUnderflowException | IndexOutOfBoundsException malformed) {
      return Optional.empty();
    }
  }

  static void writeBytes(Bytes bytes, ByteBuffer to) {
    bytes.writeTo(to.putChar((char) bytes.length()));
  }

  private static Bytes readBytes(ByteBuffer from) {
    return Bytes.read(from, from.getChar());
  }
}
