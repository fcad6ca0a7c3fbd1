package io.ssyncd.log.atomix;

import io.ssyncd.log.LogWarning;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.PeriodicRaftTasks;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.storage.AcknowledgedIndexRecorder;
import io.ssyncd.log.atomix.storage.DiskSpaceMonitor;
import io.ssyncd.log.atomix.storage.DurabilityGate;
import io.ssyncd.log.atomix.storage.DurabilityTrackingLogWriter;
import io.ssyncd.log.atomix.storage.LogEndTracker;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.atomix.storage.SlowDiskWarning;
import java.util.List;
import java.util.concurrent.ScheduledExecutorService;
import org.jspecify.annotations.Nullable;

/** Wires the components that make the log durable, and that watch its disk. Thread-safe. */
final class LogDisk {
  final DurabilityTrackingLogWriter.LogWriteComponents writes;
  final DiskSpaceMonitor space;
  private final SlowDiskWarning speed;
  private final LogSyncer.@Nullable FsyncTarget disk;
  private final ScheduledExecutorService syncThread;

  /**
   * @param disk null if fsync is disabled
   */
  LogDisk(
      LocalRaftMember member,
      FreeSpace freeSpace,
      LogSyncer.@Nullable FsyncTarget disk,
      VoteAndAckFiles ledgers,
      LogEndTracker logEnd,
      ScheduledExecutorService syncThread,
      FatalErrorHandler halt) {
    this.disk = disk;
    this.syncThread = syncThread;
    space = new DiskSpaceMonitor(freeSpace, member::transferLeadership);
    speed = new SlowDiskWarning(freeSpace.directory(), member.flushes);
    AcknowledgedIndexRecorder ledger =
        new AcknowledgedIndexRecorder(disk, logEnd, ledgers.acks(), member.flushes);
    LogSyncer syncer =
        new LogSyncer(disk == null ? null : ledger, syncThread, halt, member.counters);
    DurabilityGate gate = new DurabilityGate(syncer, ledger);
    writes =
        new DurabilityTrackingLogWriter.LogWriteComponents(
            logEnd, ledger, syncer, gate, member.flushes, member.counters, space, halt);
  }

  /** Lets the pending syncs finish without waiting for them, because the disk may hang. */
  void stopSyncing() {
    if (disk != null) {
      syncThread.execute(disk::closeFiles);
    }
    syncThread.shutdown();
  }

  void addChecks(PeriodicRaftTasks checks) {
    checks.add("check the disk's speed", speed::logChange).add("check the free disk space", space);
  }

  void addWarnings(List<LogWarning> all) {
    space.warning().ifPresent(all::add);
    speed.current().ifPresent(all::add);
  }
}
