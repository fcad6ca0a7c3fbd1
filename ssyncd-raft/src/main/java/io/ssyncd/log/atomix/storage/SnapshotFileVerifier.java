package io.ssyncd.log.atomix.storage;

import io.atomix.storage.buffer.Buffer;
import io.atomix.storage.buffer.FileBuffer;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.statemachine.SnapshotFrame;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.io.DiskErrors;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies all snapshot files at startup, before Atomix uses them. Atomix 3.1.12 reads a snapshot
 * only when it applies the next entry, and continues without the snapshot after an error. It also
 * deletes any snapshot that is not marked as complete.
 *
 * <p>Atomix's SnapshotDescriptor, FileSnapshot and RaftServiceManager define the file format. Sizes
 * are in bytes.
 *
 * <ul>
 *   <li>A header, padded to 64 bytes: index (8), time (8), version (4) and complete flag (1).
 *   <li>A length (4), then the Atomix services.
 * </ul>
 *
 * <p>Each service consists of:
 *
 * <ul>
 *   <li>its length (4), ID (8), type, name and configuration
 *   <li>its ID (8), type and name again
 *   <li>an index (8), a time (8) and the client sessions
 *   <li>ssyncd's state, as a {@link SnapshotFrame}
 * </ul>
 */
public final class SnapshotFileVerifier {
  private static final int HEADER_BYTES = 64;
  private static final int VERSION = 1;
  private static final int VERSION_OFFSET = 16;
  private static final int COMPLETE_FLAG_OFFSET = 20;
  private static final int MAX_CLIENT_SESSIONS = 1_000_000;
  private static final int LONGS_PER_CLIENT_SESSION = 7;
  private static final Logger log = LoggerFactory.getLogger(SnapshotFileVerifier.class);

  private final Path directory;
  private final Map<Path, String> damaged = new TreeMap<>();
  private long newest;
  private @Nullable LogRefusedException diskError;

  SnapshotFileVerifier(Path directory) {
    this.directory = directory;
  }

  /**
   * Verifies every snapshot, and deletes unfinished temporary files.
   *
   * @throws LogRefusedException if the directory cannot be read
   */
  void verifyAll() throws LogRefusedException {
    try (DirectoryStream<Path> files =
        Files.newDirectoryStream(directory, LogFiles.PREFIX + "-*" + SnapshotFiles.SUFFIX)) {
      SnapshotFiles.deleteTempFiles(directory);
      for (Path file : files) {
        try {
          newest = Math.max(newest, verifySnapshot(file));
        } catch (IOException | RuntimeException e) {
          // Atomix's buffers can throw any runtime exception for corrupt input.
          damaged.put(file, String.valueOf(e.getMessage()));
          if (DiskErrors.isCausedByDiskError(e)) {
            diskError =
                new LogRefusedException(
                    "Cannot read the snapshot " + file + ": " + e.getMessage(), e);
          }
        }
      }
    } catch (IOException e) {
      throw new LogRefusedException("Cannot read the snapshots in " + directory + ": " + e, e);
    }
  }

  /** Returns the index of the newest valid snapshot, or 0 if there is none. */
  long newestValidIndex() {
    return newest;
  }

  /** Returns a description of the corrupt snapshot files, or null if there are none. */
  @Nullable String describeDamagedSnapshots() {
    return damaged.isEmpty()
        ? null
        : damaged.entrySet().stream()
            .map(file -> "The snapshot " + file.getKey() + " is damaged: " + file.getValue())
            .collect(Collectors.joining("; "));
  }

  /**
   * Renames corrupt snapshots so that Atomix ignores them. The caller must have verified that the
   * same state can be rebuilt from the log and any older snapshot.
   */
  void quarantineDamagedSnapshots() throws LogRefusedException {
    for (Map.Entry<Path, String> file : damaged.entrySet()) {
      Path quarantinePath = SnapshotFiles.quarantinePath(file.getKey());
      try {
        Files.move(file.getKey(), quarantinePath, StandardCopyOption.REPLACE_EXISTING);
      } catch (IOException e) {
        throw new LogRefusedException(
            "The snapshot "
                + file.getKey()
                + " is damaged, and moving it out of the way failed: "
                + e,
            e);
      }
      log.warn(
          "The snapshot {} is damaged: {}. No data is lost, because the Raft log still holds the"
              + " entries that the snapshot covered. The file was renamed to {}.",
          file.getKey(),
          file.getValue(),
          quarantinePath);
    }
  }

  /**
   * Throws if a disk error prevented a snapshot from being read. Such a snapshot may be intact, so
   * it must not be reported as corrupt.
   *
   * @throws LogRefusedException with the disk error as its cause
   */
  void rethrowDiskErrorIfAny() throws LogRefusedException {
    if (diskError != null) {
      throw diskError;
    }
  }

  private static long verifySnapshot(Path file) throws IOException {
    long size = Files.size(file);
    if (size < HEADER_BYTES) {
      throw newTruncatedHeaderException(size);
    }
    try (Buffer in = FileBuffer.allocate(file.toFile(), HEADER_BYTES)) {
      long index = in.readLong(0);
      int version = in.readInt(VERSION_OFFSET);
      if (!file.getFileName()
              .toString()
              .equals(LogFiles.PREFIX + "-" + index + SnapshotFiles.SUFFIX)
          || version != VERSION) {
        throw new IOException(
            "the header has an unexpected index (" + index + ") or version (" + version + ")");
      }
      if (!in.readBoolean(COMPLETE_FLAG_OFFSET)) {
        return 0;
      }
      if (size < HEADER_BYTES + Integer.BYTES) {
        throw newTruncatedHeaderException(size);
      }
      int length = in.position(HEADER_BYTES).readInt();
      if (length < 0 || length > size - HEADER_BYTES - Integer.BYTES) {
        throw new IOException(
            "the file declares a length of " + length + " bytes, but its size is " + size);
      }
      in.limit(HEADER_BYTES + Integer.BYTES + length);
      while (in.hasRemaining()) {
        verifyStateChecksums(in, skipAtomixServiceHeader(in));
      }
      return index;
    }
  }

  private static IOException newTruncatedHeaderException(long size) {
    return new IOException("the header is truncated after " + size + " bytes");
  }

  /**
   * Validates and skips the part of a service that precedes ssyncd's state.
   *
   * @return the offset at which the service ends
   */
  public static int skipAtomixServiceHeader(Buffer in) throws IOException {
    int length = in.readInt();
    int end = in.position() + length;
    if (length < 0 || length > in.remaining()) {
      throw new IOException(
          "the section at byte "
              + in.position()
              + " has an invalid length of "
              + length
              + " bytes");
    }
    verifyAtomixServiceTypeAndName(in);
    int configuration = in.readInt();
    if (configuration < 0 || configuration > in.remaining()) {
      throw new IOException(
          "the snapshot's Atomix service configuration has an invalid length of "
              + configuration
              + " bytes");
    }
    in.skip(configuration);
    verifyAtomixServiceTypeAndName(in);
    in.skip(2 * Long.BYTES);
    int sessions = in.readInt();
    if (sessions < 0 || sessions > MAX_CLIENT_SESSIONS) {
      throw new IOException("the number of Raft client sessions (" + sessions + ") is invalid");
    }
    for (int i = 0; i < sessions; i++) {
      in.skip(Long.BYTES);
      String member = in.readString();
      String consistency = in.readString();
      if (member == null || consistency == null) {
        throw new IOException("a Raft client session has no member name");
      }
      in.skip(LONGS_PER_CLIENT_SESSION * Long.BYTES);
    }
    return end;
  }

  private static void verifyAtomixServiceTypeAndName(Buffer in) throws IOException {
    in.skip(Long.BYTES);
    String type = in.readString();
    String name = in.readString();
    if (!StateMachineServiceType.NAME.equals(type) || !StateMachineServiceType.NAME.equals(name)) {
      throw new IOException(
          "a section of the snapshot has the unknown type " + type + " or name " + name);
    }
  }

  private static void verifyStateChecksums(Buffer in, int expectedEndOffset) throws IOException {
    SnapshotFrame.Header unused = SnapshotFrame.readHeader(in);
    SnapshotFrame.ChunkReader reader = new SnapshotFrame.ChunkReader(in);
    reader.skipAndVerifyRemainingBytes();
    if (in.position() != expectedEndOffset) {
      throw new IOException(
          "a section of the snapshot ends at byte "
              + in.position()
              + " instead of byte "
              + expectedEndOffset);
    }
  }
}
