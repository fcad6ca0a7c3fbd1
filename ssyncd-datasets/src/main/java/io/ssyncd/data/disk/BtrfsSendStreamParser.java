package io.ssyncd.data.disk;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Parses version 1 of the output of {@code btrfs send --no-data}, as defined in the kernel's
 * send.h.
 */
final class BtrfsSendStreamParser {
  private static final int STREAM_HEADER_BYTES = 17;
  private static final int COMMAND_HEADER_BYTES = 10;
  private static final int SNAPSHOT = 2;
  private static final int END = 21;
  private static final int UPDATE_EXTENT = 22;
  private static final int SIZE_ATTRIBUTE = 4;

  private BtrfsSendStreamParser() {}

  /**
   * Reads a btrfs send stream that omits file data, and returns the number of changed bytes that it
   * describes, including the omitted data. Returns 0 if nothing changed.
   */
  static long countChangedBytes(InputStream from) throws IOException {
    long bytes = 0;
    read(from, STREAM_HEADER_BYTES);
    for (ByteBuffer head = read(from, COMMAND_HEADER_BYTES);
        head.remaining() == COMMAND_HEADER_BYTES;
        head = read(from, COMMAND_HEADER_BYTES)) {
      ByteBuffer attributes = read(from, head.getInt());
      int command = head.getShort();
      if (command != SNAPSHOT && command != END) {
        bytes += COMMAND_HEADER_BYTES + attributes.limit();
      }
      while (command == UPDATE_EXTENT && attributes.hasRemaining()) {
        int type = attributes.getShort();
        int length = attributes.getChar();
        bytes += type == SIZE_ATTRIBUTE ? attributes.getLong(attributes.position()) : 0;
        attributes.position(attributes.position() + length);
      }
    }
    return bytes;
  }

  private static ByteBuffer read(InputStream from, int count) throws IOException {
    return ByteBuffer.wrap(from.readNBytes(count)).order(ByteOrder.LITTLE_ENDIAN);
  }
}
