package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.io.Checksums;
import io.ssyncd.log.space.DiskReserve;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Stores the commit index, so that a restarted member can apply its log without a leader. Not
 * thread-safe.
 *
 * <p>The file is never synced. It survives a killed process, but after a power failure it can be
 * damaged, or older or newer than the log. Its content must therefore be checked against the log,
 * see {@link Content#committedPrefixOf}.
 */
public final class CommitIndexFile implements Closeable {
  public static final String FILE = "committed";

  private static final int CONTENT_BYTES = 5 * Long.BYTES;

  private final RandomAccessFile file;
  private final DiskReserve reserve;

  /**
   * What a member knew when its commit index last advanced.
   *
   * @param index the commit index, which was within the member's log
   * @param term the member's current term
   * @param lastLogTerm the term of the last entry in the member's log
   * @param logEnd the index of the latest append, or 0 while the replica is incomplete. A longer
   *     log shows that the file is out of date.
   * @param boot identifies the boot of the host if the log is not synced, and is otherwise 0
   */
  public record Content(long index, long term, long lastLogTerm, long logEnd, long boot) {
    /** Proves nothing about any log. */
    public static final Content NONE = new Content(0, 0, 0, 0, 0);

    /**
     * Returns the index up to which a log with the given last entry is certainly committed, or 0.
     *
     * <p>A log is a prefix of the log of the leader that created its last entry (Raft paper,
     * section 5.3). The leader of {@code lastLogTerm} had the committed entries, and so has every
     * leader from {@code term} on (section 5.4). Any other log may hold entries that were replaced.
     */
    public long committedPrefixOf(long lastTerm, long lastIndex) {
      return lastTerm == lastLogTerm || lastTerm >= term ? Math.min(index, lastIndex) : 0;
    }

    public Content withLogEnd(long newLogEnd) {
      return new Content(index, term, lastLogTerm, newLogEnd, boot);
    }
  }

  /** Opens the file, and creates an empty one if it is missing. */
  public CommitIndexFile(Path directory) throws IOException {
    // Unlike a FileChannel, this file stays open when the writing thread is interrupted.
    file = new RandomAccessFile(directory.resolve(FILE).toFile(), "rw");
    reserve = new DiskReserve(directory);
  }

  /** Returns the content, unless the file is empty or damaged. */
  public Optional<Content> read() throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(CONTENT_BYTES + Integer.BYTES);
    if (file.length() < bytes.capacity()) {
      return Optional.empty();
    }
    file.seek(0);
    file.readFully(bytes.array());
    Content content =
        new Content(
            bytes.getLong(), bytes.getLong(), bytes.getLong(), bytes.getLong(), bytes.getLong());
    return bytes.getInt() == Checksums.crc32c(bytes.array(), CONTENT_BYTES)
        ? Optional.of(content)
        : Optional.empty();
  }

  /** Replaces the content with one system call, so that a killed process cannot tear it. */
  public void write(Content content) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(CONTENT_BYTES + Integer.BYTES);
    bytes.putLong(content.index).putLong(content.term).putLong(content.lastLogTerm);
    bytes
        .putLong(content.logEnd)
        .putLong(content.boot)
        .putInt(Checksums.crc32c(bytes.array(), CONTENT_BYTES));
    reserve.overwrite(
        () -> {
          file.seek(0);
          file.write(bytes.array());
        });
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
