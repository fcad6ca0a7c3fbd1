package io.ssyncd.log.space;

import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Placeholder files that hold blocks and inodes for the Raft log while others fill its file system.
 * A write that finds the disk full deletes one placeholder and is retried. Releasing them all at
 * once would only give the space to the program that fills the disk.
 *
 * <p>Every write of the running log must go through this class, even one that overwrites existing
 * bytes, because that needs a new block on btrfs. btrfs reserves the block during write(2), so the
 * flush that follows needs no retry.
 *
 * <p>The files are numbered from 0. Without any, this class has no effect. Thread-safe.
 */
public record DiskReserve(Path logDirectory) {
  public static final int FILE_BYTES = 1 << 20;

  private static final Object LOCK = new Object();

  /** A write that can be repeated after a failure. */
  public interface Write<T> {
    T run() throws IOException;
  }

  /** A {@link Write} without a result. */
  public interface Overwrite {
    void run() throws IOException;
  }

  /** Creates a file with {@link #FILE_BYTES} of allocated space. */
  public interface Allocator {
    void create(Path file) throws IOException;
  }

  private Path directory() {
    return logDirectory.resolve("reserve");
  }

  private Path file(int number) {
    return directory().resolve(Integer.toString(number));
  }

  /** Bisects, because listing the directory at every check of the free space would cost more. */
  private int count() {
    int low = 0;
    for (int high = file(0).toFile().exists() ? 1 << 16 : 0; low < high; ) {
      int middle = (low + high) / 2;
      if (file(middle).toFile().exists()) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  public long bytes() {
    return (long) count() * FILE_BYTES;
  }

  /** Adds one placeholder. */
  public void grow(Allocator allocator) throws IOException {
    if (!Files.isDirectory(directory())) {
      Files.createDirectory(directory());
    }
    Path next = directory().resolve("next");
    try {
      allocator.create(next);
      synchronized (LOCK) {
        Files.move(next, file(count()));
      }
    } finally {
      Files.deleteIfExists(next);
    }
  }

  /** Deletes one placeholder, and returns false if none was left. */
  public boolean shrink() throws IOException {
    synchronized (LOCK) {
      int count = count();
      return count > 0 && Files.deleteIfExists(file(count - 1));
    }
  }

  /** Retries while the disk is full and a placeholder is left. */
  public <T> T write(Write<T> write) throws IOException {
    while (true) {
      try {
        return write.run();
      } catch (IOException e) {
        if (e instanceof ClosedChannelException || !isFull(e) || !shrink()) {
          throw e;
        }
      }
    }
  }

  /** Like {@link #write}. */
  public void overwrite(Overwrite overwrite) throws IOException {
    boolean unused =
        write(
            () -> {
              overwrite.run();
              return true;
            });
  }

  /** Writes the remaining bytes like {@link #write}. The buffer's index 0 goes to the offset. */
  public void writeFully(FileChannel channel, ByteBuffer bytes, long offset) throws IOException {
    while (bytes.hasRemaining()) {
      write(() -> channel.write(bytes, offset + bytes.position()));
    }
  }

  /**
   * Returns whether a write failed for lack of space. Java reports the cause only as text, which
   * may be translated, so this also tests for free blocks.
   */
  public boolean isOutOfSpace(IOException e) {
    File directory = logDirectory.toFile();
    // A directory that cannot be queried reports 0 for both sizes.
    return !(e instanceof ClosedChannelException)
        && (e.toString().matches("(?si).*(no space left|quota exceeded).*")
            || (directory.getUsableSpace() < FILE_BYTES && directory.getTotalSpace() > 0));
  }

  /** Also tests for free inodes. No test needs a file descriptor. */
  private boolean isFull(IOException e) throws IOException {
    if (isOutOfSpace(e)) {
      return true;
    }
    synchronized (LOCK) {
      Path trial = directory().resolve("inode");
      boolean unused = trial.toFile().mkdir();
      return !Files.deleteIfExists(trial);
    }
  }

  /**
   * Prepares for a write that cannot be retried. A trial write is used, because the reported free
   * space omits the blocks that only root may use.
   */
  public void makeRoom(int bytes) throws IOException {
    if (count() > 0) {
      writeTrialFile(bytes, /* sync= */ false);
    }
  }

  /** Proves that a new file of this size fits, by writing and deleting one. */
  public void writeTrialFile(int bytes, boolean sync) throws IOException {
    Path trial = logDirectory.resolve("trial");
    try {
      overwrite(
          () -> {
            try (FileOutputStream out = new FileOutputStream(trial.toFile())) {
              out.write(new byte[bytes]);
              if (sync) {
                out.getFD().sync();
              }
            }
          });
    } finally {
      Files.deleteIfExists(trial);
    }
  }
}
