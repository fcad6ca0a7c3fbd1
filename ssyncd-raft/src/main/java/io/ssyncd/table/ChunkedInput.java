package io.ssyncd.table;

import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;

/** Reads the length-prefixed chunks that {@link ChunkedOutput} wrote, as one stream. */
final class ChunkedInput extends InputStream {
  private final SnapshotInput from;
  private final String what;
  private byte[] chunk = new byte[0];
  private int at;
  private boolean ended;

  /**
   * @param what describes the data in the error message if the stream is truncated
   */
  ChunkedInput(SnapshotInput from, String what) {
    this.from = from;
    this.what = what;
  }

  @Override
  public int read() throws IOException {
    return isOver() ? -1 : chunk[at++] & 0xFF;
  }

  @Override
  public int read(byte[] to, int offset, int most) throws IOException {
    if (most == 0 || isOver()) {
      return most == 0 ? 0 : -1;
    }
    int length = Math.min(most, chunk.length - at);
    System.arraycopy(chunk, at, to, offset, length);
    at += length;
    return length;
  }

  /**
   * Reads the next chunk if the current chunk is exhausted, and returns whether the stream has
   * ended. An empty chunk marks the end.
   */
  private boolean isOver() throws IOException {
    if (at == chunk.length && !ended) {
      int length = from.u16("length of " + what);
      chunk = Arrays.copyOf(from.bytes(length, what), length);
      at = 0;
      ended = length == 0;
    }
    return ended;
  }
}
