package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotStore;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.disk.SegmentFiles;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores this member's snapshot, whether taken locally or received from the leader. A snapshot is
 * written under a temporary name. It becomes current only when it is durable and verified, and the
 * previous one is deleted only then. Thread-safe.
 *
 * <p>{@link #getCurrentSnapshot} returns null, so that Atomix never sends or loads a snapshot.
 */
public final class CrashSafeSnapshotStore extends SnapshotStore {
  private static final Logger log = LoggerFactory.getLogger(CrashSafeSnapshotStore.class);

  /** One large fsync at the end would delay the Raft log's fsyncs on the same disk. */
  private static final int SYNC_BYTES = 1024 * 1024;

  /** Atomix extends a shorter file when it reads the header, and erases its content. */
  private static final int MIN_FILE_BYTES = 128;

  private final Path directory;
  private final LogSyncer.FsyncTarget directorySync;
  private final RaftLogEventCounters counters;
  private final AtomicLong tempFileCounter = new AtomicLong();

  /** Serialises the adoptions. The store's own lock is never held during a flush. */
  private final Object adoptionLock = new Object();

  // The following fields are written under the store's lock.
  private volatile long index;
  private volatile long bytes;
  private volatile boolean damaged;
  private volatile boolean closed;

  /**
   * Opens a directory that {@link SnapshotFileVerifier} has accepted.
   *
   * @param directorySync syncs the directory, so that renames survive a power failure
   */
  public CrashSafeSnapshotStore(
      RaftStorage storage, LogSyncer.FsyncTarget directorySync, RaftLogEventCounters counters) {
    super(storage);
    this.directory = storage.directory().toPath();
    this.directorySync = directorySync;
    this.counters = counters;
    Snapshot newest = super.getCurrentSnapshot();
    this.index = newest == null ? 0 : newest.index();
    this.bytes = pathOf(index).toFile().length();
  }

  public static CrashSafeSnapshotStore of(RaftContext context) {
    return (CrashSafeSnapshotStore) context.getSnapshotStore();
  }

  @Override
  public @Nullable Snapshot getCurrentSnapshot() {
    return null;
  }

  /** Returns the last log index that the snapshot covers, or 0 without a snapshot. */
  public long index() {
    return index;
  }

  public long bytes() {
    return bytes;
  }

  Path pathOf(long snapshotIndex) {
    return SnapshotFiles.snapshotPath(directory, snapshotIndex);
  }

  /** Opens the current snapshot, which must exist. */
  public synchronized SnapshotFile open() throws IOException {
    return new SnapshotFile(pathOf(index), index);
  }

  /** Like {@link #open}, but verifies the snapshot and reports any damage. */
  public SnapshotFile openVerified() throws IOException {
    long opened = index;
    SnapshotFile snapshot = null;
    try {
      snapshot = open();
      opened = snapshot.index();
      int unused = snapshot.verify();
      return snapshot;
    } catch (IOException e) {
      reportDamage(opened, e);
      if (snapshot != null) {
        snapshot.close();
      }
      throw new IOException("cannot read the snapshot " + pathOf(opened) + ": " + e, e);
    }
  }

  /** Returns whether the snapshot is damaged. {@link SnapshotTaker} then replaces it. */
  public boolean isDamaged() {
    return damaged;
  }

  /** Detects a deleted or truncated snapshot without reading it. */
  synchronized void checkFileSize() {
    if (bytes > 0 && pathOf(index).toFile().length() < bytes) {
      reportDamage(index, new IOException("the file was truncated or deleted"));
    }
  }

  /** Records that a snapshot could not be read, unless it has been replaced meanwhile. */
  public synchronized void reportDamage(long snapshotIndex, IOException cause) {
    if (!SegmentFiles.indicatesDamage(cause)) {
      log.debug("Cannot read the snapshot at index {} now.", snapshotIndex, cause);
    } else if (snapshotIndex == index && !damaged && !closed) {
      damaged = true;
      counters.damagedFiles.increment();
      log.error(
          "The snapshot {} is damaged: {}. This member is replacing it with a snapshot of its"
              + " state. Check the disk.",
          pathOf(index),
          cause instanceof FileSystemException ? cause.toString() : cause.getMessage());
    }
  }

  public Draft create(long snapshotIndex, long timestamp) throws IOException {
    return new Draft(snapshotIndex, timestamp);
  }

  /** Ensures that no snapshot is adopted later, when another member may use the directory. */
  @Override
  public void close() {
    synchronized (adoptionLock) {
      closed = true;
    }
  }

  /**
   * Takes the body of a new {@link SnapshotFile}. Closing it deletes the file, unless it was
   * adopted. One thread at a time may use it.
   */
  public final class Draft extends OutputStream {
    private final long draftIndex;
    private final long timestamp;
    private final Path tempFile;
    private final FileChannel channel;
    private final DiskReserve reserve = new DiskReserve(directory);
    private final CRC32C checksum = new CRC32C();
    private int bodyBytes;

    private Draft(long draftIndex, long timestamp) throws IOException {
      this.draftIndex = draftIndex;
      this.timestamp = timestamp;
      Path file = SnapshotFiles.tempPath(pathOf(draftIndex), tempFileCounter.incrementAndGet());
      this.tempFile = file;
      this.channel = reserve.write(() -> OwnFiles.create(file));
    }

    public int bodyBytes() {
      return bodyBytes;
    }

    public int checksum() {
      return (int) checksum.getValue();
    }

    @Override
    public void write(int value) throws IOException {
      write(new byte[] {(byte) value});
    }

    @Override
    public void write(byte[] data, int offset, int length) throws IOException {
      reserve.writeFully(
          channel,
          ByteBuffer.wrap(data, offset, length).slice(),
          SnapshotFile.BODY_OFFSET + bodyBytes);
      checksum.update(data, offset, length);
      bodyBytes = Math.addExact(bodyBytes, length);
      if (bodyBytes % SYNC_BYTES < length) {
        channel.force(false);
      }
    }

    /** Completes, syncs and verifies the file. */
    public void finish() throws IOException {
      int end = SnapshotFile.BODY_OFFSET + bodyBytes;
      reserve.writeFully(channel, ByteBuffer.allocate(Math.max(0, MIN_FILE_BYTES - end)), end);
      reserve.writeFully(
          channel, SnapshotFile.header(draftIndex, timestamp, bodyBytes, checksum()), 0);
      channel.force(true);
      try (SnapshotFile written = new SnapshotFile(tempFile, draftIndex)) {
        int unused = written.verify();
      } catch (IOException e) {
        throw new IOException(tempFile + " is damaged: " + e, e);
      }
    }

    /** Makes the finished file the current snapshot, unless a newer one exists. */
    public void adopt() throws IOException {
      synchronized (adoptionLock) {
        long previous = index;
        if (closed || draftIndex < previous) {
          return;
        }
        reserve.write(
            () -> Files.move(tempFile, pathOf(draftIndex), StandardCopyOption.ATOMIC_MOVE));
        directorySync.sync();
        synchronized (CrashSafeSnapshotStore.this) {
          index = draftIndex;
          bytes = SnapshotFile.BODY_OFFSET + (long) bodyBytes;
          damaged = false;
        }
        if (previous != draftIndex) {
          Files.deleteIfExists(pathOf(previous));
        }
      }
    }

    @Override
    public void close() {
      try (channel) {
        Files.deleteIfExists(tempFile);
      } catch (IOException e) {
        log.warn("Cannot delete the snapshot file {}. The next start deletes it.", tempFile, e);
      }
    }
  }
}
