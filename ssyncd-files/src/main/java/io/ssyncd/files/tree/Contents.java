package io.ssyncd.files.tree;

import io.ssyncd.files.Hash;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.security.MessageDigest;

/** Bytes on their way, and what they turn out to be. */
final class Contents {
  /** One for each of ten thousand files would keep the garbage collector busy. */
  private static final ThreadLocal<ByteBuffer> PIECE =
      ThreadLocal.withInitial(() -> ByteBuffer.allocate(64 * 1024));

  private Contents() {}

  /** This thread's buffer, with an array; for one file at a time. */
  static ByteBuffer piece() {
    return PIECE.get();
  }

  static void write(WritableByteChannel to, ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      int unused = to.write(bytes);
    }
  }

  /** The hash of what was digested; begins the digest anew. */
  static Hash hash(MessageDigest digest) {
    return new Hash(Bytes.of(digest.digest()));
  }

  static boolean is(MessageDigest digest, Hash promised) {
    return hash(digest).equals(promised);
  }
}
