package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.storage.StorageLevel;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import io.ssyncd.log.atomix.disk.CorruptLogRecoveryAdvice;
import io.ssyncd.log.atomix.disk.RaftLogVerifier;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.internal.LogFigures;
import io.ssyncd.log.io.DiskErrors;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Manages the Raft log directory: validates it at startup, configures Atomix's storage, and reports
 * disk usage.
 */
public final class LogFiles {
  /** The largest log entry that every release accepts. */
  public static final int MAX_ENTRY_BYTES = 160 * 1024;

  /** An upper bound on the overhead that Atomix adds to each entry's payload. */
  public static final int ENVELOPE_BYTES = 1024;

  /**
   * The prefix of Atomix's file names. It must never change, because existing data directories
   * depend on it.
   */
  public static final String PREFIX = "ssyncd";

  private final Path directory;
  private final String member;

  public LogFiles(LogConfig config) {
    this.directory = config.directory();
    this.member = config.member();
  }

  /** Creates the log directory if it is missing, and checks that it is writable. */
  public void ensureWritableDirectory() throws LogRefusedException {
    try {
      createDirectoryDurably(directory.toAbsolutePath());
      if (!DiskErrors.isAccessible(directory, AccessMode.WRITE)) {
        throw new LogRefusedException(
            "The Raft log directory " + directory + " is not writable. Check its owner and mode.");
      }
    } catch (IOException e) {
      throw new LogRefusedException(
          "Cannot use " + directory + " as the Raft log directory: " + e, e);
    }
  }

  /**
   * Checks that Atomix's lock file names this member. Atomix checks that too, but reports neither
   * the file nor the cause.
   */
  private void requireOwnLockFile() throws LogRefusedException {
    Path lock = directory.resolve("." + PREFIX + ".lock");
    try (InputStream in = Files.newInputStream(lock)) {
      byte[] name = member.getBytes(StandardCharsets.UTF_8);
      byte[] expected =
          ByteBuffer.allocate(3 + name.length)
              .put((byte) 1)
              .putShort((short) name.length)
              .put(name)
              .array();
      byte[] found = in.readNBytes(expected.length);
      if (Arrays.equals(found, new byte[found.length])) {
        // A crash during the first start leaves the file blank.
        Files.delete(lock);
      } else if (!Arrays.equals(found, expected)) {
        throw new LogRefusedException(
            "The lock file "
                + lock
                + " does not name "
                + member
                + ". Either the directory belongs to another member, or the file is damaged. Check"
                + " this member's name and directory first. "
                + CorruptLogRecoveryAdvice.formatRecoverySteps(directory));
      }
    } catch (NoSuchFileException firstStart) {
      // The lock file does not exist before the first start, and Atomix will create it.
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the lock file " + lock + ": " + e, e);
    }
  }

  /**
   * Creates a private directory like {@link OwnFiles#makeDirectory}, and syncs its parent so that
   * it survives a power failure.
   */
  private static void createDirectoryDurably(Path path) throws IOException {
    Path parent = path.getParent();
    if (parent == null || Files.isDirectory(path)) {
      return;
    }
    createDirectoryDurably(parent);
    OwnFiles.makeDirectory(path);
    AtomicFile.syncDirectory(parent);
  }

  /**
   * Verifies all snapshots and log segments against the recorded votes and acknowledgements, and
   * discards an incomplete write at the end of the log.
   *
   * @return the last index of the log
   * @throws LogRefusedException if a required file is corrupt, or an acknowledged entry is missing
   */
  public long verifyAndRecoverLog(VoteAndAckFiles voteAndAckFiles) throws LogRefusedException {

    requireOwnLockFile();
    SnapshotFileVerifier snapshots = new SnapshotFileVerifier(directory);
    snapshots.verifyAll();
    RaftLogVerifier log = new RaftLogVerifier(directory, PREFIX, MAX_ENTRY_BYTES);
    long last;
    try {
      last = log.verifyAndRecover(voteAndAckFiles, snapshots.newestValidIndex());
    } catch (LogRefusedException e) {
      snapshots.rethrowDiskErrorIfAny();
      throw snapshots.describeDamagedSnapshots() == null
          ? e
          : new LogRefusedException(
              snapshots.describeDamagedSnapshots()
                  + ". This member cannot start without that snapshot. "
                  + e.getMessage(),
              e);
    }
    snapshots.quarantineDamagedSnapshots();
    if (last > 0 || Files.exists(RaftConfigurationFile.backupFile(directory).path())) {
      RaftConfigurationFile.verifyAndRepair(directory);
    }
    return last;
  }

  public RaftStorage buildStorage(int segmentBytes) {
    return RaftStorage.builder()
        .withPrefix(PREFIX)
        .withDirectory(directory.toFile())
        .withStorageLevel(StorageLevel.DISK)
        .withMaxSegmentSize(segmentBytes)
        .withMaxEntrySize(MAX_ENTRY_BYTES)
        .withFlushOnCommit(false)
        .withNamespace(RaftKryoRegistrations.STORAGE)
        .build();
  }

  /**
   * Returns the current disk usage of the log. A snapshot that is still being written is not
   * counted.
   */
  public LogFigures diskUsage() {
    int segments = 0;
    long bytes = 0;
    long index = 0;
    long snapshotBytes = 0;
    long atMs = 0;
    File[] files = directory.toFile().listFiles((in, name) -> name.startsWith(PREFIX + "-"));
    for (File file : files == null ? new File[0] : files) {
      String name = file.getName();
      if (name.endsWith(".log")) {
        segments++;
        bytes += file.length();
      } else if (name.matches(PREFIX + "-\\d{1,18}\\.snapshot")) {
        long fileIndex = Long.parseLong(name.replaceAll("\\D", ""));
        if (fileIndex > index) {
          index = fileIndex;
          snapshotBytes = file.length();
          atMs = file.lastModified();
        }
      }
    }
    return new LogFigures(segments, bytes, index, snapshotBytes, atMs);
  }
}
