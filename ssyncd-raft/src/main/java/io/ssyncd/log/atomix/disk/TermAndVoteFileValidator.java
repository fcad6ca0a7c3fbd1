package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.LogRefusedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Validates the file in which Atomix 3.1.12 stores the term and vote (MetaStore), before Atomix
 * reads it. The file has no checksum, so its term is checked against ssyncd's own copy in {@link
 * VoteAndAckFiles}. If the file is missing, the term and vote are recovered from that copy.
 *
 * <p>The file contains:
 *
 * <ul>
 *   <li>the term (8 bytes)
 *   <li>whether this member has voted (1 byte)
 *   <li>the length of the candidate's name (2 bytes), then the name
 * </ul>
 */
final class TermAndVoteFileValidator {
  /** Elections cannot realistically reach a higher term, so a higher value indicates corruption. */
  private static final long MAX_PLAUSIBLE_TERM = 1L << 48;

  private static final int NAME_OFFSET = Long.BYTES + 1 + Short.BYTES;
  private static final int MAX_BYTES = 64 * 1024;
  private static final Logger log = LoggerFactory.getLogger(TermAndVoteFileValidator.class);

  private TermAndVoteFileValidator() {}

  /**
   * Validates the metadata file of a member that has a Raft log.
   *
   * @param minTerm the highest term in which this member voted or acknowledged an entry
   * @throws LogRefusedException if the file is corrupt
   */
  static void validate(Path file, long minTerm) throws LogRefusedException {
    try {
      if (Files.notExists(file)) {
        log.warn(
            "{} is missing. Recovering the Raft term and vote from the copy that this member keeps"
                + " in a separate file.",
            file);
        return;
      }
      String problem =
          Files.size(file) > MAX_BYTES
              ? "the file is too large (" + Files.size(file) + " bytes)"
              : findProblem(ByteBuffer.wrap(Files.readAllBytes(file)), minTerm);
      if (problem != null) {
        throw new LogRefusedException(
            String.format(
                "%s is damaged: %s. This member can recover the Raft term and vote from a separate"
                    + " file. Run `mv %s %s.damaged`, then start this member again.",
                file, problem, file, file));
      }
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the Raft metadata file " + file + ": " + e, e);
    }
  }

  private static @Nullable String findProblem(ByteBuffer bytes, long minTerm) {
    if (bytes.remaining() <= Long.BYTES) {
      return "the file is truncated after " + bytes.remaining() + " bytes";
    }
    long term = bytes.getLong(0);
    if (term < minTerm || term > MAX_PLAUSIBLE_TERM) {
      return "the stored term is " + term + ", but must be at least " + minTerm;
    }
    int voted = bytes.get(Long.BYTES);
    if (voted == 0) {
      return null;
    }
    if (voted != 1 || bytes.limit() < NAME_OFFSET) {
      return "the stored vote is unreadable";
    }
    int length = Short.toUnsignedInt(bytes.getShort(Long.BYTES + 1));
    if (length == 0 || length > bytes.limit() - NAME_OFFSET) {
      return "the member name in the stored vote has an invalid length of " + length + " bytes";
    }
    for (int i = 0; i < length; i++) {
      if (bytes.get(NAME_OFFSET + i) < ' ') {
        return "the stored vote has an invalid member name";
      }
    }
    return null;
  }
}
