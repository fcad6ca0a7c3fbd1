package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotDescriptor;
import io.atomix.protocols.raft.storage.snapshot.SnapshotReader;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.storage.buffer.Buffer;
import io.atomix.storage.buffer.FileBuffer;
import io.ssyncd.log.OwnFiles;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A snapshot in Atomix's file format (see {@link SnapshotFileVerifier}) that is written and synced
 * under a temporary name, and then renamed. A file with the final name is therefore always
 * complete, even after a power failure.
 *
 * <p>One thread at a time may write the snapshot. Once it is complete, any thread may read it.
 */
final class CrashSafeSnapshot extends Snapshot {
  private static final Logger log = LoggerFactory.getLogger(CrashSafeSnapshot.class);

  private static final int INDEX_OFFSET = 0;
  private static final int TIME_OFFSET = Long.BYTES;
  private static final int VERSION_OFFSET = 2 * Long.BYTES;
  private static final int COMPLETE_FLAG_OFFSET = VERSION_OFFSET + Integer.BYTES;
  private static final int CONTENT_OFFSET = SnapshotDescriptor.BYTES + Integer.BYTES;

  private final CrashSafeSnapshotStore snapshotStore;
  private final Path file;
  private final Path tempFile;
  private final LogSyncer.FsyncTarget directorySync;
  private final FatalErrorHandler halt;
  private volatile boolean renamed;

  /**
   * @param file the final path of the snapshot
   * @param number distinguishes the temporary files of snapshots with the same index
   */
  CrashSafeSnapshot(
      SnapshotDescriptor descriptor,
      CrashSafeSnapshotStore snapshotStore,
      Path file,
      long number,
      LogSyncer.FsyncTarget directorySync,
      FatalErrorHandler halt) {
    super(descriptor, snapshotStore);
    this.snapshotStore = snapshotStore;
    this.file = file;
    this.tempFile = SnapshotFiles.tempPath(file, number);
    this.directorySync = directorySync;
    this.halt = halt;
  }

  @Override
  public SnapshotWriter openWriter() {
    checkWriter();
    try {
      Buffer buffer = ReserveBackedFiles.createSnapshotFile(tempFile, SnapshotDescriptor.BYTES);
      OwnFiles.closeOne(tempFile);
      return openWriter(
          new HaltOnFailureWriter(buffer.position(CONTENT_OFFSET).mark()), descriptor);
    } catch (RuntimeException e) {
      throw haltBecauseSnapshotSaveFailed(e);
    }
  }

  /**
   * A snapshot writer that permanently stops this member if a write fails. A retry would corrupt
   * the snapshot, because the leader would resend the last chunk and Atomix would append that chunk
   * a second time.
   */
  private final class HaltOnFailureWriter extends SnapshotWriter {
    HaltOnFailureWriter(Buffer to) {
      super(to, CrashSafeSnapshot.this);
    }

    /** Atomix calls this method to store a snapshot chunk received from the leader. */
    @Override
    public SnapshotWriter write(byte[] bytes, int offset, int length) {
      halt.throwIfHalted();
      try {
        return super.write(bytes, offset, length);
      } catch (RuntimeException e) {
        throw haltBecauseSnapshotSaveFailed(e);
      }
    }

    @Override
    public void close() {
      try {
        super.close();
      } catch (RuntimeException e) {
        throw haltBecauseSnapshotSaveFailed(e);
      }
    }
  }

  private FatalErrorHandler.HaltedError haltBecauseSnapshotSaveFailed(Exception cause) {
    return halt.halt("cannot save the snapshot at index " + index() + ": " + cause, cause);
  }

  /**
   * Writes the snapshot's header and syncs the file. The snapshot does not count as complete until
   * the file is renamed to its final name.
   */
  @Override
  protected void closeWriter(SnapshotWriter writer) {
    Buffer buffer = writer.buffer();
    int length = buffer.position() - CONTENT_OFFSET;
    buffer
        .writeLong(INDEX_OFFSET, index())
        .writeLong(TIME_OFFSET, timestamp().unixTimestamp())
        .writeInt(VERSION_OFFSET, SnapshotDescriptor.VERSION)
        .writeBoolean(COMPLETE_FLAG_OFFSET, true)
        .writeInt(SnapshotDescriptor.BYTES, length)
        .flush();
    super.closeWriter(writer);
  }

  @Override
  public Snapshot complete() {
    snapshotStore.markAsCurrentSnapshot(this);
    return this;
  }

  /** Renames the temporary file to its final name, and syncs the directory. */
  void renameToFinalName() {
    halt.throwIfHalted();
    try {
      Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE);
      renamed = true;
      directorySync.sync();
    } catch (IOException e) {
      throw haltBecauseSnapshotSaveFailed(e);
    }
  }

  @Override
  public SnapshotReader openReader() {
    Buffer buffer =
        FileBuffer.allocate(file.toFile(), "r", SnapshotDescriptor.BYTES, Integer.MAX_VALUE);
    SnapshotDescriptor found = new SnapshotDescriptor(buffer);
    int length = buffer.position(SnapshotDescriptor.BYTES).readInt();
    return openReader(
        new SnapshotReader(buffer.mark().limit(CONTENT_OFFSET + length), this), found);
  }

  @Override
  public boolean isPersisted() {
    return true;
  }

  /** Deletes the file of a snapshot that was abandoned or superseded. */
  @Override
  public void delete() {
    try {
      Files.deleteIfExists(renamed ? file : tempFile);
    } catch (IOException e) {
      log.warn(
          "Cannot delete the snapshot file {}. The next start deletes it.",
          renamed ? file : tempFile,
          e);
    }
  }
}
