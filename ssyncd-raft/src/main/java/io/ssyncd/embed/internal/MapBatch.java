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
 * format u8 | writer i64 | sequence i64 | nowMs i64 | sweep u8 | maxEntries i32 | maxBytes i64
 * only in format 2: history
 * then for each map command: type u8 | map | key | expected | value | ttlMs i64
 * </pre>
 *
 * <p>Format 2 can also contain a {@link TransactionCommand} or a {@link LeaseCommand}. Batches
 * without them use the shorter format 1.
 *
 * @param writer a random number that identifies one run of one member
 * @param sequence increases with each batch of the writer
 * @param nowMs the cluster time when the batch was proposed
 * @param sweep whether the batch also removes the expired entries of all maps
 * @param history {@link History#NONE} in format 1
 */
record MapBatch(
    long writer,
    long sequence,
    long nowMs,
    boolean sweep,
    MapLimits limits,
    History history,
    List<? extends Command> commands) {
  static final int FORMAT_1 = 1;
  static final int FORMAT_2 = 2;
  private static final int FORMAT_1_HEADER_BYTES = 2 + 4 * Long.BYTES + Integer.BYTES;

  static int headerBytes(History history) {
    return FORMAT_1_HEADER_BYTES
        + (history.isKnown() ? Short.BYTES + history.identity().length() + Long.BYTES : 0);
  }

  Bytes encode() {
    boolean isFormat2 = history.isKnown();
    ByteBuffer to =
        ByteBuffer.allocate(
            headerBytes(history) + commands.stream().mapToInt(Command::encodedSize).sum());
    to.put((byte) (isFormat2 ? FORMAT_2 : FORMAT_1))
        .putLong(writer)
        .putLong(sequence)
        .putLong(nowMs)
        .put((byte) (sweep ? 1 : 0));
    to.putInt(limits.maxEntries()).putLong(limits.maxBytes());
    if (isFormat2) {
      writeBytes(history.identity(), to);
      to.putLong(history.restoredIndex());
    }
    commands.forEach(command -> command.writeTo(to));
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
      if (version != FORMAT_1 && version != FORMAT_2) {
        throw new UnsupportedEntryException("a map's log entry has format " + version);
      }
      List<Command> commands = new ArrayList<>();
      MapBatch batch =
          new MapBatch(
              from.getLong(),
              from.getLong(),
              from.getLong(),
              from.get() != 0,
              new MapLimits(from.getInt(), from.getLong()),
              version == FORMAT_2 ? new History(readBytes(from), from.getLong()) : History.NONE,
              commands);
      while (from.hasRemaining()) {
        commands.add(readCommand(version, from));
      }
      return Optional.of(batch);
    } catch (BufferUnderflowException | IndexOutOfBoundsException malformed) {
      return Optional.empty();
    }
  }

  private static Command readCommand(int version, ByteBuffer from) {
    int code = from.get();
    if (version == FORMAT_1) {
      return MapCommand.read(code, from);
    }
    return switch (code) {
      case TransactionCommand.CODE -> TransactionCommand.read(from);
      case LeaseCommand.Acquire.CODE -> LeaseCommand.Acquire.read(from);
      case LeaseCommand.Release.CODE -> LeaseCommand.Release.read(from);
      case LeaseCommand.Expire.CODE -> LeaseCommand.Expire.read(from);
      default -> MapCommand.read(code, from);
    };
  }

  static void writeBytes(Bytes bytes, ByteBuffer to) {
    bytes.writeTo(to.putChar((char) bytes.length()));
  }

  static Bytes readBytes(ByteBuffer from) {
    return Bytes.read(from, from.getChar());
  }
}
