package io.ssyncd.files.tree;

import io.ssyncd.files.Hash;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.security.MessageDigest;

/** Static methods for buffering, writing and hashing file contents. */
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

  /** Returns the hash of the digested bytes, and resets the digest. */
  static Hash finishHash(MessageDigest digest) {
    return new Hash(Bytes.of(digest.digest()));
  }

  static boolean matchesHash(MessageDigest digest, Hash expected) {
    return finishHash(digest).equals(expected);
  }
}
