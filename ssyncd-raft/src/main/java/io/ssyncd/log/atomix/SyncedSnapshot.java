package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotDescriptor;
import io.atomix.protocols.raft.storage.snapshot.SnapshotReader;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.storage.buffer.Buffer;
import io.atomix.storage.buffer.FileBuffer;
import io.ssyncd.log.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A snapshot in Atomix's file format (see {@link SnapshotCheck}) that is written and synced under a
 * temporary name, and then renamed. A file with the final name is therefore always complete, even
 * after a power failure.
 *
 * <p>One thread at a time may write the snapshot. Once it is complete, any thread may read it.
 */
final class SyncedSnapshot extends Snapshot {
  private static final Logger log = LoggerFactory.getLogger(SyncedSnapshot.class);

  private static final int INDEX_AT = 0;
  private static final int TIME_AT = Long.BYTES;
  private static final int VERSION_AT = 2 * Long.BYTES;
  private static final int COMPLETE_AT = VERSION_AT + Integer.BYTES;
  private static final int CONTENT_AT = SnapshotDescriptor.BYTES + Integer.BYTES;

  private final SyncedSnapshots all;
  private final Path file;
  private final Path growing;
  private final Syncer.Disk names;
  private final Halt halt;
  private volatile boolean settled;

  /**
   * @param file the final path of the snapshot
   * @param number distinguishes the temporary files of snapshots with the same index
   */
  SyncedSnapshot(
      SnapshotDescriptor descriptor,
      SyncedSnapshots all,
      Path file,
      long number,
      Syncer.Disk names,
      Halt halt) {
    super(descriptor, all);
    this.all = all;
    this.file = file;
    this.growing = SnapshotFiles.growing(file, number);
    this.names = names;
    this.halt = halt;
  }

  @Override
  public SnapshotWriter openWriter() {
    checkWriter();
    try {
      Buffer buffer = FileBuffer.allocate(growing.toFile(), SnapshotDescriptor.BYTES);
      OwnFiles.closeOne(growing);
      return openWriter(new Writer(buffer.position(CONTENT_AT).mark()), descriptor);
    } catch (RuntimeException e) {
      throw failed(e);
    }
  }

  /**
   * Halts the member if a snapshot write fails. Otherwise the leader would resend the last chunk,
   * and Atomix would append it a second time.
   */
  private final class Writer extends SnapshotWriter {
    Writer(Buffer to) {
      super(to, SyncedSnapshot.this);
    }

    /** Atomix calls this method to store a snapshot chunk received from the leader. */
    @Override
    public SnapshotWriter write(byte[] bytes, int offset, int length) {
      halt.check();
      try {
        return super.write(bytes, offset, length);
      } catch (RuntimeException e) {
        throw failed(e);
      }
    }

    @Override
    public void close() {
      try {
        super.close();
      } catch (RuntimeException e) {
        throw failed(e);
      }
    }
  }

  private Halt.HaltedError failed(Exception cause) {
    return halt.now("cannot save the snapshot at index " + index() + ": " + cause, cause);
  }

  /** Writes the header and syncs the file. Only the later rename marks the snapshot as complete. */
  @Override
  protected void closeWriter(SnapshotWriter writer) {
    Buffer buffer = writer.buffer();
    int length = buffer.position() - CONTENT_AT;
    buffer
        .writeLong(INDEX_AT, index())
        .writeLong(TIME_AT, timestamp().unixTimestamp())
        .writeInt(VERSION_AT, SnapshotDescriptor.VERSION)
        .writeBoolean(COMPLETE_AT, true)
        .writeInt(SnapshotDescriptor.BYTES, length)
        .flush();
    super.closeWriter(writer);
  }

  @Override
  public Snapshot complete() {
    all.count(this);
    return this;
  }

  /** Renames the temporary file to its final name, and syncs the directory. */
  void settle() {
    halt.check();
    try {
      Files.move(growing, file, StandardCopyOption.ATOMIC_MOVE);
      settled = true;
      names.sync();
    } catch (IOException e) {
      throw failed(e);
    }
  }

  @Override
  public SnapshotReader openReader() {
    Buffer buffer =
        FileBuffer.allocate(file.toFile(), "r", SnapshotDescriptor.BYTES, Integer.MAX_VALUE);
    SnapshotDescriptor found = new SnapshotDescriptor(buffer);
    int length = buffer.position(SnapshotDescriptor.BYTES).readInt();
    return openReader(new SnapshotReader(buffer.mark().limit(CONTENT_AT + length), this), found);
  }

  @Override
  public boolean isPersisted() {
    return true;
  }

  /** Deletes the file of a snapshot that was abandoned or superseded. */
  @Override
  public void delete() {
    try {
      Files.deleteIfExists(settled ? file : growing);
    } catch (IOException e) {
      log.warn(
          "Cannot delete the snapshot file {}. The next start deletes it.",
          settled ? file : growing,
          e);
    }
  }
}
