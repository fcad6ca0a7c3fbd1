package io.ssyncd.source.recent;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accesses the xt_recent tables of a network namespace through {@code /proc/net/xt_recent}, or
 * through {@code /proc/PID/net/xt_recent} for another namespace.
 */
public final class ProcTables implements TableFiles {
  /**
   * The read buffer size. The kernel returns 4 KB per read of an xt_recent table, and more only if
   * a single row is longer.
   */
  private static final int READ_BYTES = 8 * 1024;

  private static final Logger log = LoggerFactory.getLogger(ProcTables.class);

  private final Path directory;
  private final AtomicBoolean truncated = new AtomicBoolean();

  /**
   * The buffer from the previous read, kept for reuse. Tables are read many times per second,
   * mostly by one thread.
   */
  private final AtomicReference<byte @Nullable []> reusableBuffer = new AtomicReference<>();

  public ProcTables(Path directory) {
    this.directory = directory;
  }

  @Override
  public List<String> names() throws IOException {
    List<String> names = new ArrayList<>();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(directory)) {
      for (Path file : files) {
        if (names.size() == MAX_TABLES) {
          if (!truncated.getAndSet(true)) {
            log.warn(
                "{} contains more than {} xt_recent tables. The tables beyond that limit are not"
                    + " replicated.",
                directory,
                MAX_TABLES);
          }
          break;
        }
        names.add(file.getFileName().toString());
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    Collections.sort(names);
    return names;
  }

  @Override
  public void read(String table, Piece to) throws IOException {
    try (FileChannel file = FileChannel.open(directory.resolve(table), StandardOpenOption.READ)) {
      byte[] last = reusableBuffer.getAndSet(null);
      byte[] bytes = last == null ? new byte[READ_BYTES] : last;
      ByteBuffer buffer = ByteBuffer.wrap(bytes);
      int count;
      while ((count = file.read(buffer.clear())) > 0) {
        to.take(bytes, 0, count);
      }
      reusableBuffer.set(bytes);
    }
  }

  @Override
  public boolean isEmpty(String table) throws IOException {
    try (FileChannel file = FileChannel.open(directory.resolve(table), StandardOpenOption.READ)) {
      // Read only one byte to test whether the table is empty, so that the kernel formats at most
      // one row.
      return file.read(ByteBuffer.allocate(1)) <= 0;
    }
  }

  /**
   * Opens the table's /proc file and keeps it open, to detect when the kernel destroys the table.
   * The kernel does so when the last rule that uses the table is removed. Every call on the open
   * file then fails, even if a table of the same name is created (proc_reg_llseek in
   * fs/proc/inode.c).
   *
   * <p>File attributes cannot reveal a re-created table, because /proc reuses inode numbers and
   * sets file times at lookup. The open file does not prevent removing the table or unloading
   * xt_recent.
   */
  @Override
  public Sight sight(String table) throws IOException {
    RandomAccessFile file;
    try {
      // Avoid FileChannel, because an interrupt would close it.
      file = new RandomAccessFile(directory.resolve(table).toFile(), "r");
    } catch (FileNotFoundException e) {
      Path path = directory.resolve(table);
      throw Files.exists(path) ? e : new NoSuchFileException(path.toString());
    }
    return new Sight() {
      @Override
      public boolean isThere() {
        try {
          file.seek(0);
          return true;
        } catch (IOException e) {
          return false;
        }
      }

      @Override
      public void close() throws IOException {
        file.close();
      }
    };
  }

  @Override
  public Commands open(String table) throws IOException {
    FileChannel file = FileChannel.open(directory.resolve(table), StandardOpenOption.WRITE);
    return new Commands() {
      @Override
      public int write(ByteBuffer commands) throws IOException {
        file.position(0);
        return file.write(commands);
      }

      @Override
      public void close() throws IOException {
        file.close();
      }
    };
  }

  @Override
  public String toString() {
    return directory.toString();
  }
}
