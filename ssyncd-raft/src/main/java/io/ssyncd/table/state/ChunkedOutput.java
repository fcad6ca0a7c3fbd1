package io.ssyncd.table.state;

import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;

/**
 * Embeds a stream of unknown length in another stream. Each chunk has a 16-bit length prefix, and a
 * zero length marks the end.
 */
final class ChunkedOutput extends OutputStream {
  private final DataOutputStream to;
  private final byte[] chunk = new byte[32 * 1024];
  private int length;
  private boolean closed;

  ChunkedOutput(DataOutputStream to) {
    this.to = to;
  }

  @Override
  public void write(int octet) throws IOException {
    if (length == chunk.length) {
      flushChunk();
    }
    chunk[length++] = (byte) octet;
  }

  /**
   * Writes the end marker, but does not close the underlying stream. Idempotent, because a wrapping
   * stream may also call this method.
   */
  @Override
  public void close() throws IOException {
    if (closed) {
      return;
    }
    closed = true;
    if (length > 0) {
      flushChunk();
    }
    to.writeShort(0);
  }

  private void flushChunk() throws IOException {
    to.writeShort(length);
    to.write(chunk, 0, length);
    length = 0;
  }
}
