package io.ssyncd.data.disk;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Parses version 1 of the output of {@code btrfs send --no-data}, as defined in the kernel's
 * send.h.
 */
final class BtrfsStream {
  private static final int HEADER = 17;
  private static final int COMMAND_HEADER = 10;
  private static final int SNAPSHOT = 2;
  private static final int END = 21;
  private static final int UPDATE_EXTENT = 22;
  private static final int SIZE = 4;

  private BtrfsStream() {}

  /**
   * Returns the size that the stream's changes would have with their file data, or 0 if there are
   * no changes.
   */
  static long changedBytes(InputStream from) throws IOException {
    long bytes = 0;
    read(from, HEADER);
    for (ByteBuffer head = read(from, COMMAND_HEADER);
        head.remaining() == COMMAND_HEADER;
        head = read(from, COMMAND_HEADER)) {
      ByteBuffer attributes = read(from, head.getInt());
      int command = head.getShort();
      if (command != SNAPSHOT && command != END) {
        bytes += COMMAND_HEADER + attributes.limit();
      }
      while (command == UPDATE_EXTENT && attributes.hasRemaining()) {
        int type = attributes.getShort();
        int length = attributes.getChar();
        bytes += type == SIZE ? attributes.getLong(attributes.position()) : 0;
        attributes.position(attributes.position() + length);
      }
    }
    return bytes;
  }

  private static ByteBuffer read(InputStream from, int count) throws IOException {
    return ByteBuffer.wrap(from.readNBytes(count)).order(ByteOrder.LITTLE_ENDIAN);
  }
}
