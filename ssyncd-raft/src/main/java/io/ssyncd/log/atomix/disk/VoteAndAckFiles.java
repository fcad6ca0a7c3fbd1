package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.io.DiskErrors;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The files that store this member's votes and acknowledgements across restarts.
 *
 * @param votes the last vote
 * @param acks the last acknowledged log index
 */
public record VoteAndAckFiles(VoteLedger votes, AcknowledgedIndexFile acks)
    implements AutoCloseable {

  /**
   * Opens both files, and creates them if the directory has no Raft log yet.
   *
   * @throws LogRefusedException if a file is corrupt, or is missing although a log exists
   */
  public static VoteAndAckFiles open(Path directory) throws LogRefusedException {
    requireFileIfLogExists(directory, VoteLedger.FILE);
    requireFileIfLogExists(directory, AcknowledgedIndexFile.FILE);
    VoteLedger votes = VoteLedger.open(directory);
    try {
      return new VoteAndAckFiles(votes, AcknowledgedIndexFile.open(directory));
    } catch (LogRefusedException e) {
      OwnFiles.closeQuietly(votes);
      throw e;
    }
  }

  /**
   * Throws if the named file is missing although log segments exist. The vote file and the
   * acknowledgement file are both created before the first segment, so a missing file means that
   * data was lost.
   *
   * @param name the name of the vote file or the acknowledgement file
   */
  private static void requireFileIfLogExists(Path directory, String name)
      throws LogRefusedException {
    try (DirectoryStream<Path> logs = Files.newDirectoryStream(directory, "*.log")) {
      if (!DiskErrors.isAccessible(directory.resolve(name)) && logs.iterator().hasNext()) {
        throw new LogRefusedException(
            directory.resolve(name)
                + " is missing although a Raft log exists. This member cannot start without the"
                + " record of its votes and acknowledgements. "
                + CorruptLogRecoveryAdvice.formatRecoverySteps(directory));
      }
    } catch (IOException e) {
      throw new LogRefusedException(
          "Cannot read the Raft log directory " + directory + ": " + e, e);
    }
  }

  /** Returns the highest term in which this member voted or acknowledged an entry. */
  public long highestTerm() {
    return Math.max(votes.term(), acks.acknowledgedTerm());
  }

  @Override
  public void close() {
    OwnFiles.closeQuietly(votes);
    OwnFiles.closeQuietly(acks);
  }
}
