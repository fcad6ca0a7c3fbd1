package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotDescriptor;
import io.atomix.protocols.raft.storage.snapshot.SnapshotStore;
import io.atomix.utils.time.WallClockTimestamp;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Stores this member's snapshots, whether taken locally or received from the leader. A snapshot
 * becomes current only when it is complete and durable, and the previous one is deleted only then.
 *
 * <p>This class replaces the store of Atomix 3.1.12, which has two defects:
 *
 * <ul>
 *   <li>It writes directly to the final file name, so a local and a received snapshot with the same
 *       index share one file. They corrupt each other, and the file is then deleted as a duplicate.
 *   <li>It keeps a reference to every past snapshot.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class CrashSafeSnapshotStore extends SnapshotStore {
  private final RaftStorage storage;
  private final LogSyncer.FsyncTarget directorySync;
  private final FatalErrorHandler halt;
  private final AtomicLong tempFileCounter = new AtomicLong();

  /**
   * The newest complete snapshot, or null. This field must have no initialiser, because that would
   * overwrite the value set during Atomix's superclass constructor.
   */
  private volatile @Nullable Snapshot current;

  /**
   * Loads the existing snapshots.
   *
   * @param directorySync syncs the directory, so that renames survive a power failure
   */
  public CrashSafeSnapshotStore(
      RaftStorage storage, LogSyncer.FsyncTarget directorySync, FatalErrorHandler halt) {
    super(storage);
    this.storage = storage;
    this.directorySync = directorySync;
    this.halt = halt;
  }

  @Override
  public Snapshot newSnapshot(long index, WallClockTimestamp timestamp) {
    SnapshotDescriptor descriptor =
        SnapshotDescriptor.builder()
            .withIndex(index)
            .withTimestamp(timestamp.unixTimestamp())
            .build();
    return new CrashSafeSnapshot(
        descriptor,
        this,
        SnapshotFiles.snapshotPath(storage.directory().toPath(), index),
        tempFileCounter.incrementAndGet(),
        directorySync,
        halt);
  }

  @Override
  public @Nullable Snapshot getCurrentSnapshot() {
    return current;
  }

  @Override
  public @Nullable Snapshot getSnapshot(long index) {
    Snapshot now = current;
    return now != null && now.index() == index ? now : null;
  }

  /**
   * Makes the given snapshot the current one and deletes the previous one. If the current snapshot
   * is at least as new, deletes the given snapshot instead. The superclass constructor also calls
   * this for each snapshot on disk.
   */
  @Override
  protected synchronized void completeSnapshot(Snapshot snapshot) {
    Snapshot before = current;
    if (before != null && before.index() >= snapshot.index()) {
      snapshot.close();
      snapshot.delete();
      return;
    }
    if (snapshot instanceof CrashSafeSnapshot fresh) {
      fresh.renameToFinalName();
    }
    current = snapshot;
    if (before != null) {
      before.close();
      before.delete();
    }
  }

  /**
   * Makes a fully written snapshot the current one. This wrapper exists so that {@link
   * CrashSafeSnapshot#complete} can call the protected {@link #completeSnapshot}.
   */
  void markAsCurrentSnapshot(CrashSafeSnapshot snapshot) {
    completeSnapshot(snapshot);
  }
}
