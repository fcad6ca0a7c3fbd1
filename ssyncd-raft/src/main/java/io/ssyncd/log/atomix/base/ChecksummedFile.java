package io.ssyncd.log.atomix.base;

import io.ssyncd.log.atomix.disk.CorruptLogRecoveryAdvice;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * A small checksummed file that is replaced atomically and synced to disk. After a power failure,
 * it has either the old or the new content, unless {@link #overwrite} was writing it.
 */
public final class ChecksummedFile {
  /** A write flushes the content and then the directory. */
  public static final int FLUSHES_PER_WRITE = 2;

  private static final int SECTOR_BYTES = 512;

  private final Path file;
  private final Path directory;
  private final int maxBytes;

  /** Refers to the named file in the log directory, without accessing the disk. */
  public ChecksummedFile(Path directory, String name, int maxBytes) {
    this.directory = directory;
    this.file = directory.resolve(name);
    this.maxBytes = maxBytes;
  }

  public Path path() {
    return file;
  }

  /**
   * Returns the content, or null if the file does not exist.
   *
   * @throws UncheckedIOException if the file is unreadable or corrupt; the message explains how to
   *     recover
   */
  public byte @Nullable [] read() {
    try {
      if (Files.size(file) > maxBytes + Integer.BYTES) {
        throw new IOException(file + " exceeds the size limit of " + maxBytes + " bytes");
      }
      ByteBuffer all = ByteBuffer.wrap(Files.readAllBytes(file));
      if (all.remaining() < Integer.BYTES) {
        throw new IOException(file + " is truncated after " + all.remaining() + " bytes");
      }
      int expected = all.getInt();
      byte[] content = new byte[all.remaining()];
      all.get(content);
      if (Checksums.crc32c(content) != expected) {
        throw new IOException(file + " is damaged: its checksum is wrong");
      }
      return content;
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      throw new UncheckedIOException(
          e.getMessage() + ". " + CorruptLogRecoveryAdvice.formatRecoverySteps(directory), e);
    }
  }

  /** Replaces the content atomically, and syncs it to disk. */
  public void write(byte[] content) {
    Path tempFile = file.resolveSibling(file.getFileName() + ".new");

    writeWithReserve(
        () ->
            AtomicFile.replace(
                file, tempFile, withChecksum(content), AtomicFile.FsyncMode.CONTENT));
    syncDirectory();
  }

  /**
   * Replaces the content in place if its size is unchanged and fits into one sector. That saves the
   * file system's two journal commits. A disk that tears a sector can damage the file, so the
   * caller must be able to do without it.
   */
  public void overwrite(byte[] content) {
    byte[] all = withChecksum(content);
    if (all.length > SECTOR_BYTES || file.toFile().length() != all.length) {
      write(content);
      return;
    }
    writeWithReserve(
        () -> Files.write(file, all, StandardOpenOption.WRITE, StandardOpenOption.DSYNC));
  }

  private void writeWithReserve(DiskReserve.Overwrite write) {
    try {
      new DiskReserve(directory).overwrite(write);
    } catch (IOException e) {
      throw new UncheckedIOException(file + " cannot be written: " + e.getMessage(), e);
    }
  }

  private static byte[] withChecksum(byte[] content) {
    return ByteBuffer.allocate(Integer.BYTES + content.length)
        .putInt(Checksums.crc32c(content))
        .put(content)
        .array();
  }

  /** Deletes the file if it exists, and syncs the directory. */
  public void delete() {
    try {
      if (Files.deleteIfExists(file)) {
        syncDirectory();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(file + " cannot be deleted: " + e.getMessage(), e);
    }
  }

  private void syncDirectory() {
    try {
      AtomicFile.syncDirectory(directory);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot sync the directory of " + file + " to disk", e);
    }
  }
}
