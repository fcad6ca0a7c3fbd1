package io.ssyncd.daemon.legacy;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * A request from the legacy C++ ssyncdctl. On the wire, a request consists of:
 *
 * <ul>
 *   <li>the three fixed bytes {@code ef ab 07};
 *   <li>the size of the entire request (2 bytes, little-endian);
 *   <li>the command number (1 byte);
 *   <li>for some commands, the length of a name (1 byte) followed by that name.
 * </ul>
 *
 * @param farmOrTableName the farm or table name; empty if the command takes no name
 */
record LegacyControlRequest(LegacyCommand command, String farmOrTableName) {
  /** The size of the longest request that the C++ ssyncd accepts. */
  static final int MAX_BYTES = 1024;

  private static final int HEADER_BYTES = 6;
  private static final int LENGTH_OFFSET = 3;

  /** The commands of the legacy C++ ssyncdctl, with their numbers in the wire protocol. */
  enum LegacyCommand {
    START_HTTP(2),
    STOP_HTTP(3),
    SHOW_HTTP(4),
    CLEAR_HTTP(5),
    WRITE_HTTP(6),
    STOP_RECENT(7),
    START_RECENT(8),
    SHOW_RECENT(9),
    CLEAR_RECENT(10),
    CLEAR_TABLE(11),
    WRITE_TABLE(12),
    WRITE_RECENT(13),
    SWITCH_MASTER(14),
    SWITCH_BACKUP(15),
    COUNT_RECENT(16),
    MODE(17),
    QUIT(18),
    COUNT_HTTP(19),
    /** Stands for any unrecognised command number. */
    UNKNOWN(0);

    private final int number;

    LegacyCommand(int number) {
      this.number = number;
    }

    /** Returns whether the name of a Pound farm or an xt_recent table follows the header. */
    boolean takesName() {
      return this == START_HTTP || this == STOP_HTTP || this == CLEAR_TABLE || this == WRITE_TABLE;
    }

    static LegacyCommand fromNumber(int number) {
      for (LegacyCommand command : values()) {
        if (command.number == number) {
          return command;
        }
      }
      return UNKNOWN;
    }
  }

  /**
   * Returns the total request length from the header, 0 if more bytes are needed, or -1 if the
   * header is invalid.
   *
   * @param bytes a buffer whose first {@code receivedByteCount} bytes have been received
   */
  static int parseRequestLength(byte[] bytes, int receivedByteCount) {
    int[] head = {0xef, 0xab, 7};
    for (int i = 0; i < Math.min(receivedByteCount, head.length); i++) {
      if ((bytes[i] & 0xff) != head[i]) {
        return -1;
      }
    }
    if (receivedByteCount < LENGTH_OFFSET + 2) {
      return 0;
    }
    int length = bytes[LENGTH_OFFSET] & 0xff | (bytes[LENGTH_OFFSET + 1] & 0xff) << 8;
    return length < HEADER_BYTES || length > MAX_BYTES ? -1 : length;
  }

  /**
   * Parses a complete request. Returns empty if the name is missing, is not UTF-8 or does not match
   * the request length.
   */
  static Optional<LegacyControlRequest> parse(byte[] bytes, int length) {
    ByteBuffer in = ByteBuffer.wrap(bytes, 0, length).order(ByteOrder.LITTLE_ENDIAN);
    LegacyCommand command = LegacyCommand.fromNumber(in.get(HEADER_BYTES - 1) & 0xff);
    in.position(HEADER_BYTES);
    if (!command.takesName()) {
      return Optional.of(new LegacyControlRequest(command, ""));
    }
    if (!in.hasRemaining() || (in.get() & 0xff) != in.remaining() || !in.hasRemaining()) {
      return Optional.empty();
    }
    try {
      CharBuffer name = StandardCharsets.UTF_8.newDecoder().decode(in);
      return Optional.of(new LegacyControlRequest(command, name.toString()));
    } catch (CharacterCodingException e) {
      return Optional.empty();
    }
  }
}
