package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.LogRefusedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/**
 * Stores the highest log index that this member has acknowledged. If the log ends before that index
 * at startup, the disk has lost acknowledged entries. Atomix does not detect such a loss. If two of
 * three members lost the same committed entry, they could elect a leader that lacks it.
 *
 * <p>The index is raised after each log sync and before the response is sent. It is lowered before
 * the log is truncated. With {@link io.ssyncd.log.Durability#OS}, it is written periodically
 * without a sync, and is only advisory.
 *
 * <p>Thread-safe.
 */
public final class AcknowledgedIndexFile implements AutoCloseable {
  public static final String FILE = "acknowledged";

  private static final int BYTES = 2 * Long.BYTES + 1;

  private final AtomicValueFile file;
  private long term;
  private long index;
  private boolean durable;

  private AcknowledgedIndexFile(AtomicValueFile file) throws LogRefusedException {
    this.file = file;
    ByteBuffer record = ByteBuffer.wrap(file.currentValue());
    if (record.remaining() != BYTES) {
      throw new LogRefusedException(file.file() + " has a format that this release cannot read.");
    }
    this.term = record.getLong();
    this.index = record.getLong();
    this.durable = record.get() != 0;
  }

  /**
   * Opens the file with the acknowledged index, and creates it if it is missing.
   *
   * @throws LogRefusedException if the file is corrupt
   */
  public static AcknowledgedIndexFile open(Path directory) throws LogRefusedException {
    return new AcknowledgedIndexFile(
        AtomicValueFile.open(directory.resolve(FILE), encode(0, 0, /* durable= */ false)));
  }

  /**
   * Returns the term of the last acknowledged log entry, or 0 if no entry was acknowledged. A log
   * truncation lowers {@link #acknowledgedIndex} but leaves the term unchanged. The term may
   * therefore be that of an entry that is no longer in the log.
   */
  public synchronized long acknowledgedTerm() {
    return term;
  }

  /** Returns the last acknowledged log index, or 0 if no entry was acknowledged. */
  public synchronized long acknowledgedIndex() {
    return index;
  }

  /** Returns whether the log was synced to disk up to the acknowledged index. */
  public synchronized boolean isLogSyncedToAcknowledgedIndex() {
    return durable;
  }

  /**
   * Raises the acknowledged index to {@code toIndex}. Never lowers it.
   *
   * @param toTerm the term to store with the index
   * @param isLogSynced whether the log is synced to disk up to {@code toIndex}; if so, this file is
   *     synced too
   */
  public synchronized void raiseAcknowledgedIndex(long toTerm, long toIndex, boolean isLogSynced)
      throws IOException {
    if (toIndex > index || (isLogSynced && !durable && toIndex == index)) {
      write(toTerm, toIndex, isLogSynced, /* sync= */ isLogSynced);
    }
  }

  /**
   * Lowers the acknowledged index and syncs it to disk. Must be called before the log is truncated.
   */
  public synchronized void lowerAcknowledgedIndex(long toIndex) throws IOException {
    if (toIndex < index) {
      write(term, toIndex, durable, /* sync= */ true);
    }
  }

  /** Writes the index again, for the reason given in {@link VoteLedger#rewrite}. */
  public synchronized void rewrite() throws IOException {
    if (term > 0 || index > 0) {
      write(term, index, durable, /* sync= */ true);
    }
  }

  private void write(long newTerm, long newIndex, boolean isLogSynced, boolean sync)
      throws IOException {
    file.write(encode(newTerm, newIndex, isLogSynced), sync);
    term = newTerm;
    index = newIndex;
    durable = isLogSynced;
  }

  private static byte[] encode(long term, long index, boolean durable) {
    return ByteBuffer.allocate(BYTES)
        .putLong(term)
        .putLong(index)
        .put((byte) (durable ? 1 : 0))
        .array();
  }

  @Override
  public synchronized void close() throws IOException {
    file.close();
  }
}
