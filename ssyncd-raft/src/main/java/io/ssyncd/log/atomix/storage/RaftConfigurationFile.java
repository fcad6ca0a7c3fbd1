package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import io.ssyncd.log.atomix.disk.CorruptLogRecoveryAdvice;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Validates and repairs the membership file before Atomix reads it. The membership file is where
 * Atomix 3.1.12's MetaStore keeps the Raft configuration.
 *
 * <p>Atomix overwrites the file in place and without a checksum, so {@link
 * ChecksummedRaftConfigurationStore} keeps a checksummed backup. If the two differ, the file is
 * restored from the backup. A data directory from an earlier release has no backup. The backup is
 * then created from the membership file, after a plausibility check.
 *
 * <p>The file contains the value 1 (1 byte), the length of the serialised configuration (4 bytes),
 * and that configuration.
 */
public final class RaftConfigurationFile {
  private static final Logger log = LoggerFactory.getLogger(RaftConfigurationFile.class);
  private static final int HEADER_BYTES = 1 + Integer.BYTES;
  private static final int MAX_BYTES = 1024 * 1024;
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,254}");

  private final Path directory;
  private final Path file;
  private final ChecksummedFile backupCopy;

  private RaftConfigurationFile(Path directory) {
    this.directory = directory;
    this.file = directory.resolve(LogFiles.PREFIX + ".conf");
    this.backupCopy = backupFile(directory);
  }

  /**
   * Returns the checksummed backup copy of the file in which Atomix stores the Raft configuration.
   */
  public static ChecksummedFile backupFile(Path directory) {
    return new ChecksummedFile(directory, "configuration", MAX_BYTES);
  }

  /** Returns whether a Raft configuration is stored. An unreadable file counts as one. */
  static boolean isStored(Path directory) {
    RaftConfigurationFile stored = new RaftConfigurationFile(directory);
    try (InputStream in = Files.newInputStream(stored.file)) {
      return in.read() == 1 || Files.exists(stored.backupCopy.path());
    } catch (NoSuchFileException e) {
      return Files.exists(stored.backupCopy.path());
    } catch (IOException e) {
      log.debug("Cannot read {}. Opening the log reports the cause.", stored.file, e);
      return true;
    }
  }

  /**
   * Compares the membership file with its backup, and restores the file if they differ. Creates the
   * backup if it is missing. Call this only for a member that has a Raft log.
   *
   * @throws LogRefusedException if neither the file nor its backup is valid, or the repair cannot
   *     be written
   */
  public static void verifyAndRepair(Path directory) throws LogRefusedException {
    new RaftConfigurationFile(directory).verifyAndRepair();
  }

  /**
   * Writes the given Raft configuration to the membership file and its backup.
   *
   * @param serializedConfiguration the Raft configuration in Atomix's serialised form
   * @throws LogRefusedException if the files cannot be written
   */
  public static void overwriteFileAndBackup(Path directory, byte[] serializedConfiguration)
      throws LogRefusedException {
    RaftConfigurationFile configurationFile = new RaftConfigurationFile(directory);
    configurationFile.backupCopy.write(serializedConfiguration);
    configurationFile.overwriteMembershipFile(serializedConfiguration);
  }

  private void verifyAndRepair() throws LogRefusedException {
    byte[] backupContent = readBackup();
    try {
      byte[] stored = Files.size(file) > MAX_BYTES ? new byte[0] : Files.readAllBytes(file);
      if (backupContent == null) {
        backupCopy.write(validateAndExtractConfiguration(stored));
      } else if (stored.length < paddedSize(backupContent)
          || !Arrays.equals(backupContent, extractPayloadIfHeaderIsValid(stored))) {
        log.warn(
            "The membership file {} differs from its backup copy. Restoring it from {}.",
            file,
            backupCopy.path());
        overwriteMembershipFile(backupContent);
      }
    } catch (NoSuchFileException e) {
      if (backupContent == null) {
        throw unreadableException("the file is missing although a Raft log exists");
      }
      log.warn("The membership file {} is missing. Restoring it from {}.", file, backupCopy.path());
      overwriteMembershipFile(backupContent);
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the membership file " + file + ": " + e, e);
    } catch (UncheckedIOException e) {
      throw new LogRefusedException(String.valueOf(e.getMessage()), e);
    }
  }

  /** Returns the content of the backup copy, or null if the copy is missing or unreadable. */
  private byte @Nullable [] readBackup() {
    try {
      return backupCopy.read();
    } catch (UncheckedIOException e) {
      log.warn(
          "The membership file {} cannot be checked against its backup copy, because the copy is"
              + " unreadable: {}",
          file,
          String.valueOf(e.getCause()));
      return null;
    }
  }

  private void overwriteMembershipFile(byte[] serializedConfiguration) throws LogRefusedException {
    ByteBuffer bytes = ByteBuffer.allocate(paddedSize(serializedConfiguration));
    bytes.put((byte) 1).putInt(serializedConfiguration.length).put(serializedConfiguration);
    try {
      // No fsync is needed. If a power failure loses this write, the next start restores the file
      // from the backup.
      Files.write(file, bytes.array());
    } catch (IOException e) {
      throw new LogRefusedException("Cannot write the membership file " + file + ": " + e, e);
    }
  }

  /** Atomix extends a shorter file to a power of two, and erases all but its first 32 bytes. */
  private static int paddedSize(byte[] serializedConfiguration) {
    return 2 * Integer.highestOneBit(HEADER_BYTES + serializedConfiguration.length - 1);
  }

  private LogRefusedException unreadableException(String problem) {
    return new LogRefusedException(
        "Cannot read the member list from "
            + file
            + ": "
            + problem
            + ". "
            + CorruptLogRecoveryAdvice.formatRecoverySteps(directory));
  }

  /**
   * Returns the serialised Raft configuration from the file's bytes, and throws if it is invalid.
   */
  private byte[] validateAndExtractConfiguration(byte[] fileBytes) throws LogRefusedException {
    byte[] content = extractPayloadIfHeaderIsValid(fileBytes);
    if (content == null) {
      throw unreadableException("the file is truncated or its header is damaged");
    }
    String problem;
    try {
      problem = findProblem(Serializer.using(RaftKryoRegistrations.STORAGE).decode(content));
    } catch (RuntimeException e) {
      // The serializer can throw any runtime exception for corrupt input.
      problem = "the file cannot be decoded (" + e + ")";
    }
    if (problem != null) {
      throw unreadableException(problem);
    }
    return content;
  }

  /** Returns the payload that follows the file's header, or null if the header is invalid. */
  private static byte @Nullable [] extractPayloadIfHeaderIsValid(byte[] bytes) {
    ByteBuffer in = ByteBuffer.wrap(bytes);
    if (in.remaining() < HEADER_BYTES || in.get() != 1) {
      return null;
    }
    int length = in.getInt();
    return length <= 0 || length > in.remaining()
        ? null
        : Arrays.copyOfRange(bytes, HEADER_BYTES, HEADER_BYTES + length);
  }

  private static @Nullable String findProblem(Configuration configuration) {
    if (configuration.index() < 0
        || configuration.term() < 0
        || configuration.members().isEmpty()) {
      return "the member list is empty, or its index ("
          + configuration.index()
          + ") or term ("
          + configuration.term()
          + ") is negative";
    }
    for (RaftMember member : configuration.members()) {
      if (!NAME.matcher(member.memberId().id()).matches() || member.getType() == null) {
        return "a member has an invalid name or no type";
      }
    }
    return null;
  }
}
