package io.ssyncd.table.state;

import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;

/** Reads the length-prefixed chunks that {@link ChunkedOutput} wrote, as one stream. */
final class ChunkedInput extends InputStream {
  private final SnapshotInput from;
  private final String description;
  private byte[] chunk = new byte[0];
  private int position;
  private boolean ended;

  /**
   * @param description describes the data in the error message if the stream is truncated
   */
  ChunkedInput(SnapshotInput from, String description) {
    this.from = from;
    this.description = description;
  }

  @Override
  public int read() throws IOException {
    return isAtEndOfStream() ? -1 : chunk[position++] & 0xFF;
  }

  @Override
  public int read(byte[] to, int offset, int maxLength) throws IOException {
    if (maxLength == 0 || isAtEndOfStream()) {
      return maxLength == 0 ? 0 : -1;
    }
    int length = Math.min(maxLength, chunk.length - position);
    System.arraycopy(chunk, position, to, offset, length);
    position += length;
    return length;
  }

  /**
   * Reads the next chunk if the current chunk is exhausted, and returns whether the stream has
   * ended. An empty chunk marks the end.
   */
  private boolean isAtEndOfStream() throws IOException {
    if (position == chunk.length && !ended) {
      int length = from.readU16("length of " + description);
      chunk = Arrays.copyOf(from.readBytes(length, description), length);
      position = 0;
      ended = length == 0;
    }
    return ended;
  }
}
