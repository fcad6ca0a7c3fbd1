package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.disk.AcknowledgedIndexFile;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Syncs the Raft log to disk, and then stores the last synced index in the {@link
 * AcknowledgedIndexFile}. Both steps finish before this member acknowledges the entries, so that a
 * check at startup can detect the loss of acknowledged entries.
 *
 * <p>A log truncation waits for a running sync, so that the stored index never exceeds the end of
 * the log.
 */
public final class AcknowledgedIndexRecorder implements LogSyncer.FsyncTarget {
  private final LogSyncer.@Nullable FsyncTarget disk;
  private final LogEndTracker logEnd;
  private final AcknowledgedIndexFile acks;
  private final FlushMonitor flushes;
  private volatile long syncedIndex;

  /**
   * @param disk syncs the log segments, or null if fsync is disabled
   */
  public AcknowledgedIndexRecorder(
      LogSyncer.@Nullable FsyncTarget disk,
      LogEndTracker logEnd,
      AcknowledgedIndexFile acks,
      FlushMonitor flushes) {
    this.disk = disk;
    this.logEnd = logEnd;
    this.acks = acks;
    this.flushes = flushes;
  }

  @Override
  public synchronized void sync() throws IOException {
    LogEndTracker.Position position = logEnd.endPosition();
    if (disk != null) {
      disk.sync(flushes);
    }
    if (disk != null && position.index() > acks.acknowledgedIndex()) {
      flushes.measure(
          1, () -> acks.raiseAcknowledgedIndex(position.term(), position.index(), true));
    } else {
      acks.raiseAcknowledgedIndex(position.term(), position.index(), disk != null);
    }
    syncedIndex = position.index();
  }

  /**
   * Stores the log's last index as this member's acknowledged index if fsync is disabled, and does
   * nothing otherwise. A startup check uses the stored index to detect lost entries. Without fsync,
   * a power failure can still lose acknowledged entries.
   */
  public void storeAcknowledgedIndexIfFsyncIsDisabled() throws IOException {
    if (disk == null) {
      sync();
    }
  }

  /** Returns the last index that is as durable as the configuration requires. Never blocks. */
  public long durableIndex() {
    return disk == null ? Long.MAX_VALUE : syncedIndex;
  }

  void rewriteStoredIndex() throws IOException {
    acks.rewrite();
  }

  /** Like {@link #durableIndex}, but as stored on disk, so it is known before the first sync. */
  long storedDurableIndex() {
    return disk == null ? Long.MAX_VALUE : acks.acknowledgedIndex();
  }

  /**
   * Removes the entries after {@code index}. The acknowledged index is lowered first, or the
   * startup check could report them as lost. The removal is synced, because the disk may reorder
   * writes, and a removed entry could otherwise reappear directly after a new one.
   */
  synchronized void truncate(long index, DurabilityTrackingLogWriter.LogWriteOperation removal)
      throws IOException {
    syncedIndex = Math.min(syncedIndex, index);
    logEnd.truncateTo(index);
    acks.lowerAcknowledgedIndex(index);
    if (disk != null) {
      disk.beforeTruncation();
    }
    removal.run();
    sync();
  }
}
