package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;

/** Static methods for buffering and writing file contents. */
final class FileContentIo {
  /**
   * One reusable buffer for each thread. Allocating a buffer for each file would load the garbage
   * collector.
   */
  private static final ThreadLocal<ByteBuffer> BUFFER =
      ThreadLocal.withInitial(() -> ByteBuffer.allocate(64 * 1024));

  private FileContentIo() {}

  /** Returns the calling thread's array-backed buffer. Use it for only one file at a time. */
  static ByteBuffer threadLocalBuffer() {
    return BUFFER.get();
  }

  static void writeFully(WritableByteChannel to, ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      int unused = to.write(bytes);
    }
  }
}
