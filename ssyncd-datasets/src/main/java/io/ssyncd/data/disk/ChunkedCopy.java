package io.ssyncd.data.disk;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.concurrent.TimeUnit;

/**
 * Copies a snapshot stream in large chunks. A pipe delivers many short reads, and each would
 * otherwise cost a TLS record, a packet and a wake-up of the receiver.
 */
final class ChunkedCopy {
  /** A chunk of this size and its header fit in four TLS records, whereas 64 KiB need five. */
  private static final int CHUNK_BYTES = 65_000;

  /** A slow stream is written in partial chunks, so that the receiver does not time out. */
  private static final long MAX_FILL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private ChunkedCopy() {}

  /** Returns the number of bytes copied. */
  static long copy(InputStream from, OutputStream to) throws IOException {
    byte[] chunk = new byte[CHUNK_BYTES];
    long total = 0;
    int count = 0;
    while (count >= 0) {
      long began = System.nanoTime();
      int filled = 0;
      do {
        count = from.read(chunk, filled, chunk.length - filled);
        filled += Math.max(0, count);
      } while (count >= 0 && filled < chunk.length && System.nanoTime() - began < MAX_FILL_NANOS);
      if (filled > 0) {
        to.write(chunk, 0, filled);
        total += filled;
      }
    }
    return total;
  }
}
