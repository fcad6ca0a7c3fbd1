package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies at startup that the Raft log contains every entry that this member acknowledged.
 * Corruption after those entries is an incomplete write from a power failure, and is discarded. If
 * a durably acknowledged entry is missing, the member refuses to start.
 */
public final class RaftLogVerifier {
  private static final Logger log = LoggerFactory.getLogger(RaftLogVerifier.class);

  private final Path directory;
  private final String prefix;
  private final int maxEntryBytes;

  /**
   * @param prefix the prefix of the segment file names, which have the form {@code
   *     prefix-NUMBER.log}
   * @param maxEntryBytes the maximum entry size, including Atomix's overhead
   */
  public RaftLogVerifier(Path directory, String prefix, int maxEntryBytes) {
    this.directory = directory;
    this.prefix = prefix;
    this.maxEntryBytes = maxEntryBytes;
  }

  /**
   * Verifies the log, and deletes unusable segments that hold no acknowledged entry.
   *
   * @param snapshotIndex the latest snapshot's index, or 0 without a snapshot
   * @return the last index of the log
   * @throws LogRefusedException if a durably acknowledged entry or a required snapshot is missing
   */
  public long verifyAndRecover(VoteAndAckFiles voteAndAckFiles, long snapshotIndex)
      throws LogRefusedException {
    AcknowledgedIndexFile acks = voteAndAckFiles.acks();
    try {
      LogScanResult scan = LogScanResult.scan(directory, prefix, maxEntryBytes, snapshotIndex);
      if (scan.lastIndex() < acks.acknowledgedIndex()) {
        handleLossOfAcknowledgedEntries(scan, acks);
      }
      if (scan.firstIndex() > snapshotIndex + 1) {
        throw new LogRefusedException(
            String.format(
                "The Raft log in %s begins at index %d, but %s. A snapshot is missing or was not"
                    + " marked as complete. %s",
                directory,
                scan.firstIndex(),
                snapshotIndex == 0
                    ? "no snapshot covers the earlier entries"
                    : "the newest snapshot ends at index " + snapshotIndex,
                CorruptLogRecoveryAdvice.formatRecoverySteps(directory)));
      }
      TermFile.verifyAndRepair(directory.resolve(prefix + ".meta"), voteAndAckFiles.highestTerm());
      if (scan.damage() != null) {
        log.warn(
            "The Raft log in {} has an incomplete write after index {}. Truncating the log there,"
                + " which loses no acknowledged entry. Details: {}.",
            directory,
            scan.lastIndex(),
            scan.damage());
        deleteFilesThenSyncDirectory(scan.segmentsAfterDamage());
      }
      if (!scan.obsoleteSegments().isEmpty()) {
        log.warn(
            "Deleting the log segments {}, because they are damaged or precede a gap. No data is"
                + " lost, because the snapshot covers their entries.",
            scan.obsoleteSegments());
      }
      deleteFilesThenSyncDirectory(scan.obsoleteSegments());
      return scan.lastIndex();
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the Raft log in " + directory + ": " + e, e);
    }
  }

  private void handleLossOfAcknowledgedEntries(LogScanResult scan, AcknowledgedIndexFile acks)
      throws LogRefusedException, IOException {
    String problem =
        String.format(
            "The Raft log in %s is readable only up to index %d, but this member has acknowledged"
                + " index %d of term %d%s",
            directory,
            scan.lastIndex(),
            acks.acknowledgedIndex(),
            acks.acknowledgedTerm(),
            scan.damage() != null
                ? " (" + scan.damage() + ")"
                : scan.lastSegment() != null
                    ? " (the log ends in " + scan.lastSegment() + ")"
                    : "");
    if (acks.isLogSyncedToAcknowledgedIndex()) {
      throw new LogRefusedException(
          problem
              + ". The disk has lost data that other members rely on, so check the disk first. "
              + CorruptLogRecoveryAdvice.formatRecoverySteps(directory));
    }
    log.warn(
        "{}. This member starts anyway, because it does not sync its log, and a power failure can"
            + " lose the latest log entries.",
        problem);
    acks.lowerAcknowledgedIndex(scan.lastIndex());
  }

  private void deleteFilesThenSyncDirectory(List<Path> files) throws IOException {
    for (Path file : files) {
      Files.delete(file);
    }
    if (!files.isEmpty()) {
      AtomicFile.syncDirectory(directory);
    }
  }
}
