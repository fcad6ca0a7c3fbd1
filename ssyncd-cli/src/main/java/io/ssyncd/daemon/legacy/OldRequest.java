package io.ssyncd.daemon.legacy;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/**
 * A request of the old tool: {@code ef ab | 07 | len u16 | command u8}, and of some commands {@code
 * n u8, name[n]}. The length is true.
 *
 * @param command what is wanted
 * @param name of a farm or a table; empty where the command has none
 */
record OldRequest(Command command, String name) {
  /** The longest request that the original reads, in bytes. */
  static final int MAX_BYTES = 1024;

  private static final int HEAD_BYTES = 6;
  private static final int AT_LENGTH = 3;

  /** What follows the header of a request. */
  private enum Argument {
    NONE,

    /** The name of a farm or a table. */
    NAME
  }

  /** The commands, by their number on the wire. */
  enum Command {
    START_HTTP(2, Argument.NAME),
    STOP_HTTP(3, Argument.NAME),
    SHOW_HTTP(4, Argument.NONE),
    CLEAR_HTTP(5, Argument.NONE),
    WRITE_HTTP(6, Argument.NONE),
    STOP_RECENT(7, Argument.NONE),
    START_RECENT(8, Argument.NONE),
    SHOW_RECENT(9, Argument.NONE),
    CLEAR_RECENT(10, Argument.NONE),
    CLEAR_TABLE(11, Argument.NAME),
    WRITE_TABLE(12, Argument.NAME),
    WRITE_RECENT(13, Argument.NONE),
    SWITCH_MASTER(14, Argument.NONE),
    SWITCH_BACKUP(15, Argument.NONE),
    COUNT_RECENT(16, Argument.NONE),
    MODE(17, Argument.NONE),
    QUIT(18, Argument.NONE),
    COUNT_HTTP(19, Argument.NONE),
    /** A number that is none of these. */
    UNKNOWN(0, Argument.NONE);

    private final int number;
    private final Argument argument;

    Command(int number, Argument argument) {
      this.number = number;
      this.argument = argument;
    }

    static Command of(int number) {
      for (Command command : values()) {
        if (command.number == number) {
          return command;
        }
      }
      return UNKNOWN;
    }
  }

  /**
   * How long a request is that begins so; 0 while that is not known, -1 if it is none.
   *
   * @param bytes the first {@code count} of which are there
   */
  static int length(byte[] bytes, int count) {
    int[] head = {0xef, 0xab, 7};
    for (int i = 0; i < Math.min(count, head.length); i++) {
      if ((bytes[i] & 0xff) != head[i]) {
        return -1;
      }
    }
    if (count < AT_LENGTH + 2) {
      return 0;
    }
    int length = bytes[AT_LENGTH] & 0xff | (bytes[AT_LENGTH + 1] & 0xff) << 8;
    return length < HEAD_BYTES || length > MAX_BYTES ? -1 : length;
  }

  /** What a whole request says; empty if its fields do not fill it. */
  static Optional<OldRequest> read(byte[] bytes, int length) {
    ByteBuffer in = ByteBuffer.wrap(bytes, 0, length).order(ByteOrder.LITTLE_ENDIAN);
    Command command = Command.of(in.get(HEAD_BYTES - 1) & 0xff);
    in.position(HEAD_BYTES);
    if (command.argument == Argument.NONE) {
      return Optional.of(new OldRequest(command, ""));
    }
    if (!in.hasRemaining() || (in.get() & 0xff) != in.remaining() || !in.hasRemaining()) {
      return Optional.empty();
    }
    try {
      CharBuffer name = StandardCharsets.UTF_8.newDecoder().decode(in);
      return Optional.of(new OldRequest(command, name.toString()));
    } catch (CharacterCodingException e) {
      return Optional.empty();
    }
  }
}
