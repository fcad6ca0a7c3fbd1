package io.ssyncd.files.tree;

import io.ssyncd.files.Hash;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.MessageDigest;

/**
 * The location of a stored file content (blob) on disk. It is either a byte range in a {@link
 * BlobPack} file, or a complete file.
 */
record BlobLocation(Path file, long offset, long length) {
  /**
   * Opens the blob at a byte offset. The stream throws {@link EOFException} if the file is
   * truncated.
   */
  InputStream open(long startOffset) throws IOException {
    FileChannel channel = FileChannel.open(file);
    return new InputStream() {
      private long at = startOffset;

      @Override
      public int read(byte[] to, int start, int maxBytes) throws IOException {
        if (at >= length) {
          return -1;
        }
        int wanted = (int) Math.min(maxBytes, length - at);
        int read = channel.read(ByteBuffer.wrap(to, start, wanted), offset + at);
        if (read < 0) {
          throw new EOFException(file + " is truncated");
        }
        at += read;
        return read;
      }

      @Override
      public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
      }

      @Override
      public void close() throws IOException {
        channel.close();
      }
    };
  }

  /**
   * Reads the blob and returns whether it has the given hash. Returns false if the file is missing
   * or truncated.
   */
  boolean storedContentMatchesHash(Hash hash) throws IOException {
    MessageDigest digest = Hash.newDigest();
    byte[] buffer = FileContentIo.threadLocalBuffer().array();
    try (InputStream from = open(0)) {
      for (int read = from.read(buffer); read >= 0; read = from.read(buffer)) {
        digest.update(buffer, 0, read);
      }
    } catch (NoSuchFileException | EOFException e) {
      return false;
    }
    return Hash.finish(digest).equals(hash);
  }
}
