package io.ssyncd.log.atomix.storage;

import com.esotericsoftware.kryo.KryoException;
import io.atomix.protocols.raft.storage.log.RaftLogWriter;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.StorageException;
import io.atomix.storage.journal.Indexed;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.codec.CommitCodec;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import io.ssyncd.log.atomix.disk.DiskFullException;
import io.ssyncd.log.atomix.disk.SegmentStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes the Raft log in place of Atomix's writer. Runs on the Raft thread.
 *
 * <p>On each append, this class marks the log as needing an fsync.
 *
 * <p>Before each truncation, it lowers the on-disk record of the highest index that this member has
 * acknowledged. A truncation happens only when a leader overwrites entries from earlier terms (Raft
 * paper, section 5.3).
 */
public final class DurabilityTrackingLogWriter extends RaftLogWriter {
  private final SegmentedRaftLog log;
  private final SegmentStore segments;
  private final ByteBuffer encoded = ByteBuffer.allocateDirect(LogFiles.MAX_ENTRY_BYTES);
  private final LongSupplier commitIndex;

  private final LogEndTracker logEnd;
  private final AcknowledgedIndexRecorder ledger;
  private final LogSyncer syncer;
  private final RaftLogEventCounters counters;
  private final DiskSpaceMonitor space;
  private final FatalErrorHandler halt;
  private @Nullable Observer observer;
  private @Nullable Indexed<RaftLogEntry> lastEntry;

  /** Observes appends and conflicts in the log. Called on the Raft thread. */
  public interface Observer {
    void beforeAppend(long index);

    /** Called when a leader tries to replace the committed entry at {@code index}. */
    void onCommittedEntryConflict(long index);
  }

  /**
   * The components that take part in each log write.
   *
   * @param logEnd tracks the last entry of the log
   * @param ackRecorder stores the highest index that this member has acknowledged, and lowers it
   *     before a truncation
   * @param syncer syncs the log to disk, and is notified of every write
   */
  public record LogWriteComponents(
      LogEndTracker logEnd,
      AcknowledgedIndexRecorder ackRecorder,
      LogSyncer syncer,
      DurabilityGate durability,
      FlushMonitor flushes,
      RaftLogEventCounters counters,
      DiskSpaceMonitor space,
      FatalErrorHandler fatalErrorHandler) {}

  /**
   * @param commitIndex supplies the commit index, up to which the log is never truncated
   */
  public DurabilityTrackingLogWriter(
      SegmentedRaftLog log, LongSupplier commitIndex, LogWriteComponents guards)
      throws IOException {
    super(null, null);
    this.log = log;
    this.segments = log.segments();
    this.commitIndex = commitIndex;
    this.logEnd = guards.logEnd;
    this.ledger = guards.ackRecorder;
    this.syncer = guards.syncer;
    this.counters = guards.counters;
    this.space = guards.space;
    this.halt = guards.fatalErrorHandler;
    readLastEntry();
  }

  /**
   * Repairs the effects of a crash or a failed sync. Call once, before the member takes up a role.
   * If the log is paused, or the repair fails and so pauses it, the repair runs when it resumes. A
   * paused member neither votes, appends nor syncs.
   *
   * @param rewriteTermAndVote writes and syncs the stored term and vote again
   */
  public void repairFiles(LogWriteOperation rewriteTermAndVote) {
    LogWriteOperation repair =
        () -> {
          rewriteTermAndVote.run();
          ledger.rewriteStoredIndex();
          repairEndOfLog();
        };
    if (!space.isPaused()) {
      try {
        repair.run();
        return;
      } catch (IOException e) {
        space.onWriteRefused(e);
      }
    }
    space.beforeFirstResume(
        () -> {
          if (log.isOpen()) {
            runAndHaltOnIoError(repair);
          }
        });
  }

  private void repairEndOfLog() throws IOException {
    segments.rewriteAfter(ledger.storedDurableIndex());
    if (segments.eraseStaleBytes()) {
      ledger.sync();
    }
    segments.evictUnusedPages();
  }

  public void setObserver(Observer newObserver) {
    observer = newObserver;
  }

  /** A write to the files of the log. */
  public interface LogWriteOperation {
    void run() throws IOException;
  }

  private void runAndHaltOnIoError(LogWriteOperation step) {
    halt.throwIfHalted();
    try {
      step.run();
    } catch (DiskFullException e) {
      space.onWriteRefused(e);
      throw refusal();
    } catch (IOException e) {
      throw halt.haltForFailedWrite("cannot write to the Raft log: " + e, e);
    }
  }

  /** Atomix then rejects the append request, or fails the command. */
  private StorageException refusal() {
    return new StorageException.OutOfDiskSpace(String.valueOf(space.pauseReason()));
  }

  @Override
  public <T extends RaftLogEntry> Indexed<T> append(T entry) {
    if (space.isPaused()) {
      throw refusal();
    }
    byte[] ordinary = CommitCodec.encodeForLog(entry);
    try {
      if (ordinary != null && ordinary.length <= encoded.capacity()) {
        encoded.clear().put(ordinary);
      } else {
        RaftKryoRegistrations.STORAGE.serialize(entry, encoded.clear());
      }
    } catch (KryoException e) {
      // An oversized entry fails only its own proposal.
      counters.tooLarge.increment();
      throw new StorageException.TooLarge("cannot encode a log entry: " + e.getMessage());
    }
    long index = getNextIndex();
    int size = encoded.position();
    if (observer != null) {
      observer.beforeAppend(index);
    }
    runAndHaltOnIoError(() -> segments.append(encoded.flip()));
    lastEntry = new Indexed<>(index, entry, size);
    log.onAppended(lastEntry);
    logEnd.advanceTo(entry.term(), index);
    syncer.markLogUnsynced();
    return new Indexed<>(index, entry, size);
  }

  @Override
  public void append(Indexed<RaftLogEntry> entry) {
    throw new UnsupportedOperationException("appending at a given log index is not supported");
  }

  @Override
  public void truncate(long index) {
    if (index < getLastIndex()) {
      if (index < commitIndex.getAsLong()) {
        if (observer != null) {
          observer.onCommittedEntryConflict(index + 1);
        }
        throw new IndexOutOfBoundsException(
            "cannot truncate the Raft log at index "
                + index
                + " because committed entries would be lost");
      }
      removeEntriesAfter(index, () -> segments.truncate(index));
    }
  }

  /**
   * Discards the local log, so that the next entry gets the given index. Atomix calls this on a
   * follower when the leader sends entries from the start of the leader's log.
   *
   * <p>The log is kept if all its entries before that index are committed and lead up to it,
   * because committed entries are identical on the leader and the follower.
   */
  @Override
  public void reset(long index) {
    if (index <= segments.firstIndex()
        || index - 1 <= Math.min(commitIndex.getAsLong(), getLastIndex())) {
      return;
    }
    // Forgetting the acknowledged entries is safe, because the snapshot now covers them, and this
    // member votes only for candidates whose logs reach its index (Raft paper, section 5.4.1).
    removeEntriesAfter(0, () -> segments.reset(index));
    logEnd.advanceTo(logEnd.endPosition().term(), index - 1);
  }

  private void removeEntriesAfter(long index, LogWriteOperation removal) {
    if (index < getLastIndex()) {
      counters.truncations.increment();
    }
    runAndHaltOnIoError(() -> ledger.truncate(index, removal));
    syncer.markLogUnsynced();
    readLastEntry();
  }

  /** Without the last entry, this member would vote like one with an empty log. */
  private void readLastEntry() {
    lastEntry = log.read(getLastIndex(), new SegmentStore.Cursor());
    if (lastEntry == null && segments.damagedIndex() != 0) {
      throw log.haltForDamage(segments.pathOf(getLastIndex()), "the last log entry is unreadable");
    }
  }

  @Override
  public void commit(long index) {}

  @Override
  public void flush() {}

  @Override
  public void close() {}

  @Override
  public long getLastIndex() {
    return segments.lastIndex();
  }

  @Override
  public @Nullable Indexed<RaftLogEntry> getLastEntry() {
    return lastEntry;
  }

  @Override
  public long getNextIndex() {
    return getLastIndex() + 1;
  }
}
