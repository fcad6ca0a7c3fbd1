package io.ssyncd.source.recent;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/** Access to the kernel's xt_recent directory, which has one file per table. Thread-safe. */
public interface TableFiles {
  /** The maximum number of tables that are listed. */
  int MAX_TABLES = 4096;

  /**
   * Returns the sorted names of at most {@value #MAX_TABLES} tables.
   *
   * @throws IOException if the directory does not exist, which means that xt_recent is not loaded
   */
  List<String> names() throws IOException;

  /**
   * Reads an entire table. The kernel returns 4 KB chunks and releases its lock between them, so
   * concurrent changes to a larger table can cause a row to be skipped or repeated.
   *
   * @throws java.nio.file.NoSuchFileException if no iptables rule uses the table
   */
  void read(String table, Piece to) throws IOException;

  /**
   * Returns whether a table is empty, reading at most one row.
   *
   * @throws java.nio.file.NoSuchFileException if no iptables rule uses the table
   */
  boolean isEmpty(String table) throws IOException;

  /**
   * Opens a table's file for writing xt_recent commands.
   *
   * @throws java.nio.file.NoSuchFileException if no iptables rule uses the table
   */
  Commands open(String table) throws IOException;

  /**
   * Keeps a table in sight by opening a handle that detects the table's destruction, even if
   * another table of the same name replaces it. The default implementation returns a handle that
   * always reports that the table exists.
   *
   * @throws java.nio.file.NoSuchFileException if no iptables rule uses the table
   */
  default Sight sight(String table) throws IOException {
    return () -> true;
  }

  /**
   * An open handle that keeps one xt_recent table in sight, to detect when the kernel destroys that
   * table. Not thread-safe.
   */
  @FunctionalInterface
  interface Sight extends Closeable {
    /**
     * Returns whether the original table still exists. A re-created table of the same name does not
     * count. Never blocks.
     */
    boolean isThere();

    @Override
    default void close() throws IOException {}
  }

  /** A callback that receives the text of an xt_recent table one piece (chunk) at a time. */
  @FunctionalInterface
  interface Piece {
    /** Processes one chunk. The array is reused after the call returns. */
    void take(byte[] bytes, int from, int count);
  }

  /** A table file that is open for writing xt_recent commands. Not thread-safe. */
  interface Commands extends Closeable {
    /**
     * Performs one write at file position 0, because the kernel rejects any other position.
     *
     * @return the number of bytes accepted; the buffer's position advances by that number
     * @throws IOException if the kernel rejected the first command in the buffer
     */
    int write(ByteBuffer commands) throws IOException;
  }
}
