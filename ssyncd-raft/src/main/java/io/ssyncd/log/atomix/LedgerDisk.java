package io.ssyncd.log.atomix;

import io.ssyncd.log.atomix.disk.AckLedger;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Syncs the log and then records the synced index in the {@link AckLedger}, before any entry is
 * acknowledged. A truncation waits for a running sync, so that the recorded index never exceeds the
 * end of the log.
 */
final class LedgerDisk implements Syncer.Disk {
  private final Syncer.@Nullable Disk disk;
  private final LogEnd end;
  private final AckLedger acks;

  /**
   * @param disk syncs the log segments, or null if fsync is disabled
   */
  LedgerDisk(Syncer.@Nullable Disk disk, LogEnd end, AckLedger acks) {
    this.disk = disk;
    this.end = end;
    this.acks = acks;
  }

  @Override
  public synchronized void sync() throws IOException {
    LogEnd.Position reached = end.now();
    if (disk != null) {
      disk.sync();
    }
    acks.raise(reached.term(), reached.index(), disk != null);
  }

  /** Records the end of the log if fsync is disabled. The recorded index is then only advisory. */
  void note() throws IOException {
    if (disk == null) {
      sync();
    }
  }

  /**
   * Lowers the recorded acknowledged index. Must be called before the log is truncated or reset
   * after that index.
   */
  synchronized void cut(long index) throws IOException {
    end.cut(index);
    acks.lower(index);
    if (disk != null) {
      disk.cut();
    }
  }
}
