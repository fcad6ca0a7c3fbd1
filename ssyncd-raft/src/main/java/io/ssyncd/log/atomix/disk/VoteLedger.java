package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.LogRefusedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Stores this member's last vote and its term, so that the member votes only once per term, even
 * across restarts (Raft paper, section 5.2 and Figure 2). A candidate's vote for itself is stored
 * too. Atomix's own record is not enough, because Atomix forgets its vote as soon as it learns of a
 * leader.
 *
 * <p>Each vote is written to both slots of a {@link AtomicValueFile}, so that one corrupt slot
 * cannot lose it.
 *
 * <p>Thread-safe.
 */
public final class VoteLedger implements AutoCloseable {
  public static final String FILE = "votes";

  private final AtomicValueFile file;
  private long term;
  private String candidate;

  private VoteLedger(AtomicValueFile file) throws LogRefusedException {
    this.file = file;
    ByteBuffer record = ByteBuffer.wrap(file.currentValue());
    if (record.remaining() < Long.BYTES) {
      throw new LogRefusedException(file.file() + " has a format that this release cannot read.");
    }
    this.term = record.getLong();
    this.candidate = StandardCharsets.UTF_8.decode(record).toString();
  }

  /**
   * Opens the file with the last vote, and creates it if it is missing.
   *
   * @throws LogRefusedException if the file is corrupt
   */
  public static VoteLedger open(Path directory) throws LogRefusedException {
    return new VoteLedger(AtomicValueFile.open(directory.resolve(FILE), encode(0, "")));
  }

  /** Returns the term of the last vote, or 0 if this member has never voted. */
  public synchronized long term() {
    return term;
  }

  /**
   * Returns the candidate that this member voted for in the term, or null if the last stored vote
   * is not from that term.
   */
  public synchronized @Nullable String votedFor(long inTerm) {
    return inTerm == term && !candidate.isEmpty() ? candidate : null;
  }

  /**
   * Stores a vote before it is granted.
   *
   * @return true once the vote is on disk; false if it must be refused, because this member voted
   *     for another candidate in this term or voted in a later term
   * @throws IOException if the write fails, in which case the vote must also be refused
   */
  public synchronized boolean tryRecordVote(long inTerm, String forCandidate) throws IOException {
    if (inTerm == term && forCandidate.equals(candidate)) {
      return true;
    }
    if (inTerm <= term) {
      return false;
    }
    writeBothSlots(encode(inTerm, forCandidate));
    term = inTerm;
    candidate = forCandidate;
    return true;
  }

  /**
   * Writes the vote again. After a crash or a failed sync, the vote that {@link #open} has read may
   * be only in the page cache. Call this before the member grants that vote again.
   */
  public synchronized void rewrite() throws IOException {
    if (term > 0) {
      writeBothSlots(encode(term, candidate));
    }
  }

  private void writeBothSlots(byte[] record) throws IOException {
    file.write(record, /* sync= */ true);
    file.write(record, /* sync= */ true);
  }

  private static byte[] encode(long term, String candidate) {
    byte[] name = candidate.getBytes(StandardCharsets.UTF_8);
    return ByteBuffer.allocate(Long.BYTES + name.length).putLong(term).put(name).array();
  }

  @Override
  public synchronized void close() throws IOException {
    file.close();
  }
}
