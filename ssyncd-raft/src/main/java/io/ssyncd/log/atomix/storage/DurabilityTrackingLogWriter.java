package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.RaftLogWriter;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.StorageException;
import io.atomix.storage.journal.Indexed;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.disk.SegmentPreallocator;
import java.io.IOException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Wraps Atomix's log writer to keep the Raft log durable. Runs on the Raft thread.
 *
 * <p>On each append, this class marks the log as needing an fsync, and reserves disk space through
 * {@link SegmentPreallocator}.
 *
 * <p>Before each truncation, it lowers the on-disk record of the highest index that this member has
 * acknowledged. A truncation happens only when a leader overwrites entries from earlier terms (Raft
 * paper, section 5.3).
 */
public final class DurabilityTrackingLogWriter extends RaftLogWriter {
  private final RaftLogWriter delegate;
  private final RaftLogReader reader;
  private final LongSupplier commitIndex;
  private final SegmentPreallocator preallocator;
  private final LogEndTracker logEnd;
  private final AcknowledgedIndexRecorder ledger;
  private final LogSyncer syncer;
  private final RaftLogEventCounters counters;
  private final FatalErrorHandler halt;
  private @Nullable Observer observer;

  /** Observes appends and conflicts in the log. Called on the Raft thread. */
  public interface Observer {
    void beforeAppend(long index);

    /** Called when a leader tries to replace the committed entry at {@code index}. */
    void onCommittedEntryConflict(long index);
  }

  /**
   * The components that take part in each log write.
   *
   * @param preallocator reserves disk space for appended entries
   * @param logEnd tracks the last entry of the log
   * @param ackRecorder stores the highest index that this member has acknowledged, and lowers it
   *     before a truncation
   * @param syncer syncs the log to disk, and is notified of every write
   */
  public record LogWriteComponents(
      SegmentPreallocator preallocator,
      LogEndTracker logEnd,
      AcknowledgedIndexRecorder ackRecorder,
      LogSyncer syncer,
      FlushMonitor flushes,
      RaftLogEventCounters counters,
      FatalErrorHandler fatalErrorHandler) {}

  /**
   * @param reader the log reader that Atomix's Raft roles share
   * @param commitIndex supplies the commit index, up to which the log is never truncated
   * @throws IOException if the end of the log cannot be determined
   */
  public DurabilityTrackingLogWriter(
      RaftLogWriter delegate,
      RaftLogReader reader,
      LongSupplier commitIndex,
      LogWriteComponents guards)
      throws IOException {
    super(null, null);
    this.delegate = delegate;
    this.reader = reader;
    this.commitIndex = commitIndex;
    this.preallocator = guards.preallocator;
    this.logEnd = guards.logEnd;
    this.ledger = guards.ackRecorder;
    this.syncer = guards.syncer;
    this.counters = guards.counters;
    this.halt = guards.fatalErrorHandler;
    eraseStaleBytesAndSync();
  }

  public void setObserver(Observer newObserver) {
    observer = newObserver;
  }

  private interface LogWriteOperation {
    void run() throws IOException;
  }

  private void runAndHaltOnIoError(LogWriteOperation step) {
    halt.throwIfHalted();
    try {
      step.run();
    } catch (IOException e) {
      throw halt.halt("cannot write to the Raft log: " + e, e);
    }
  }

  @Override
  public <T extends RaftLogEntry> Indexed<T> append(T entry) {
    runAndHaltOnIoError(preallocator::preallocateSpaceForNextEntry);
    if (observer != null) {
      observer.beforeAppend(delegate.getNextIndex());
    }
    Indexed<T> appended;
    try {
      appended = delegate.append(entry);
    } catch (StorageException.TooLarge e) {
      // Rethrow without halting, because an oversized entry fails only its own proposal.
      counters.tooLarge.increment();
      throw e;
    } catch (StorageException | InternalError e) {
      // The disk is probably full; the JVM reports SIGBUS in a mapped file as an InternalError.
      // Halt, because Atomix would remain the leader without responding to any request.
      throw halt.halt("cannot write to the Raft log, probably because the disk is full: " + e, e);
    }
    logEnd.advanceTo(entry.term(), appended.index());
    syncer.markLogUnsynced();
    runAndHaltOnIoError(() -> preallocator.onAppended(appended.size()));
    return appended;
  }

  @Override
  public void append(Indexed<RaftLogEntry> entry) {
    throw new UnsupportedOperationException("appending at a given log index is not supported");
  }

  @Override
  public void truncate(long index) {
    if (index < delegate.getLastIndex()) {
      if (index < commitIndex.getAsLong()) {
        if (observer != null) {
          observer.onCommittedEntryConflict(index + 1);
        }
        // Reject the truncation of committed entries. Atomix would reject it too, but by then
        // the call below would already have lowered the acknowledged index on disk.
        throw new IndexOutOfBoundsException(
            "cannot truncate the Raft log at index "
                + index
                + " because committed entries would be lost");
      }
      prepareForTruncation(index);
      delegate.truncate(index);
      runAndHaltOnIoError(this::eraseStaleBytesAndSync);
    }
  }

  /**
   * Discards the local log, so that the next entry gets the given index. Atomix calls this on a
   * follower when the leader sends entries from the start of the leader's log.
   *
   * <p>This method does nothing if the follower has already stored and committed all entries before
   * that index. Keeping the log is then safe, because committed entries are identical on the leader
   * and the follower.
   *
   * <p>When the log is discarded, the Raft server's main log reader is reset too, because the
   * reader's segment may have been closed (see {@link RaftLogCompactor}). Atomix itself resets the
   * state machine's reader.
   */
  @Override
  public void reset(long index) {
    if (index - 1 <= commitIndex.getAsLong() && index - 1 <= delegate.getLastIndex()) {
      return;
    }
    // Atomix is about to delete all log segments. First reset the stored acknowledged index, or the
    // startup check would report the deleted entries as lost after a crash. This is safe, because
    // the snapshot now covers the acknowledged entries, and this member votes only for candidates
    // whose logs reach the snapshot's index (Raft paper, section 5.4.1).
    prepareForTruncation(0);
    delegate.reset(index);
    reader.reset(index);
    logEnd.advanceTo(logEnd.endPosition().term(), delegate.getLastIndex());
    runAndHaltOnIoError(this::eraseStaleBytesAndSync);
  }

  /**
   * Overwrites the bytes of removed entries after the end of the log with zeros, and syncs the
   * zeros before any new entry is appended. The disk may reorder writes, so after a crash a removed
   * entry could otherwise reappear directly after a new one.
   */
  private void eraseStaleBytesAndSync() throws IOException {
    if (preallocator.eraseStaleBytesAfterLogEnd()) {
      ledger.sync();
    }
  }

  private void prepareForTruncation(long index) {
    if (index < delegate.getLastIndex()) {
      counters.truncations.increment();
    }
    runAndHaltOnIoError(() -> ledger.lowerAcknowledgedIndexBeforeTruncation(index));
    syncer.markLogUnsynced();
  }

  @Override
  public long getLastIndex() {
    return delegate.getLastIndex();
  }

  @Override
  public Indexed<RaftLogEntry> getLastEntry() {
    return delegate.getLastEntry();
  }

  @Override
  public long getNextIndex() {
    return delegate.getNextIndex();
  }

  @Override
  public void commit(long index) {
    delegate.commit(index);
  }

  @Override
  public void flush() {
    delegate.flush();
  }

  @Override
  public void close() {
    delegate.close();
  }
}
