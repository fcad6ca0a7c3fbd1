package io.ssyncd.log.atomix.disk;

import io.ssyncd.log.LogRefusedException;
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
public final class LogCheck {
  private static final Logger log = LoggerFactory.getLogger(LogCheck.class);

  private final Path directory;
  private final String prefix;
  private final int maxEntryBytes;

  /**
   * @param prefix the prefix of the segment file names, which have the form {@code
   *     prefix-NUMBER.log}
   * @param maxEntryBytes the maximum entry size, including Atomix's overhead
   */
  public LogCheck(Path directory, String prefix, int maxEntryBytes) {
    this.directory = directory;
    this.prefix = prefix;
    this.maxEntryBytes = maxEntryBytes;
  }

  /**
   * Verifies the log, and deletes unusable segments that hold no acknowledged entry.
   *
   * @param snapshot the latest snapshot's index, or 0 without a snapshot
   * @return the last index of the log
   * @throws LogRefusedException if a durably acknowledged entry or a required snapshot is missing
   */
  public long check(Ledgers ledgers, long snapshot) throws LogRefusedException {
    AckLedger acks = ledgers.acks();
    try {
      FoundLog found = FoundLog.read(directory, prefix, maxEntryBytes, snapshot);
      if (found.lastIndex() < acks.index()) {
        missing(found, acks);
      }
      if (found.firstIndex() > snapshot + 1) {
        throw new LogRefusedException(
            String.format(
                "The Raft log in %s begins at index %d, but %s. A snapshot is missing or was not"
                    + " marked as complete. %s",
                directory,
                found.firstIndex(),
                snapshot == 0
                    ? "no snapshot covers the earlier entries"
                    : "the newest snapshot ends at index " + snapshot,
                Rejoin.text(directory)));
      }
      if (found.lastIndex() > 0 || ledgers.term() > 0) {
        MetaFile.check(directory.resolve(prefix + ".meta"), ledgers.term());
      }
      if (found.damage() != null) {
        log.warn(
            "The Raft log in {} has an incomplete write after index {}. Truncating the log there,"
                + " which loses no acknowledged entry. Details: {}.",
            directory,
            found.lastIndex(),
            found.damage());
        delete(found.beyond());
      }
      // Delete the segments left by an interrupted compaction. Atomix would otherwise treat the
      // valid segments after the gap as corrupt.
      delete(found.replaced());
      return found.lastIndex();
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the Raft log in " + directory + ": " + e, e);
    }
  }

  private void missing(FoundLog found, AckLedger acks) throws LogRefusedException, IOException {
    String what =
        String.format(
            "The Raft log in %s is readable only up to index %d, but this member has acknowledged"
                + " index %d of term %d%s",
            directory,
            found.lastIndex(),
            acks.index(),
            acks.term(),
            found.damage() == null ? "" : " (" + found.damage() + ")");
    if (acks.durable()) {
      throw new LogRefusedException(
          what
              + ". The disk has lost data that other members rely on, so check the disk first. "
              + Rejoin.text(directory));
    }
    log.warn(
        "{}. This member starts anyway, because with cluster.durability = os a power failure can"
            + " lose the latest log entries.",
        what);
    acks.lower(found.lastIndex());
  }

  private void delete(List<Path> files) throws IOException {
    for (Path file : files) {
      Files.delete(file);
    }
    if (!files.isEmpty()) {
      SegmentFiles.syncDirectory(directory);
    }
  }
}
