package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.RaftLogWriter;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.StorageException;
import io.atomix.storage.journal.Indexed;
import io.ssyncd.log.atomix.disk.Runway;
import java.io.IOException;
import java.util.function.LongSupplier;

/**
 * Intercepts every append to and truncation of the Raft log. It marks the log as needing a sync,
 * and keeps space allocated through {@link Runway}. Before a truncation it lowers the stored
 * acknowledged index. Only an append from a leader of a newer term truncates the log (Raft paper,
 * section 5.3).
 *
 * <p>Runs on the Raft thread.
 */
final class GuardedLogWriter extends RaftLogWriter {
  private final RaftLogWriter to;
  private final RaftLogReader reader;
  private final LongSupplier committed;
  private final Runway runway;
  private final LogEnd end;
  private final LedgerDisk ledger;
  private final Syncer syncer;
  private final LogCounters counters;
  private final Halt halt;

  /**
   * The components that take part in each log write.
   *
   * @param end tracks the last entry of the log
   * @param ledger stores the acknowledged index, which is lowered before a truncation
   * @param syncer is notified of every write
   */
  record Guards(
      Runway runway,
      LogEnd end,
      LedgerDisk ledger,
      Syncer syncer,
      LogCounters counters,
      Halt halt) {}

  /**
   * @param reader the log reader that Atomix's Raft roles share
   * @param committed supplies the commit index, up to which the log is never truncated
   * @throws IOException if the end of the log cannot be determined
   */
  GuardedLogWriter(RaftLogWriter to, RaftLogReader reader, LongSupplier committed, Guards guards)
      throws IOException {
    super(null, null);
    this.to = to;
    this.reader = reader;
    this.committed = committed;
    this.runway = guards.runway;
    this.end = guards.end;
    this.ledger = guards.ledger;
    this.syncer = guards.syncer;
    this.counters = guards.counters;
    this.halt = guards.halt;
    restart();
  }

  private interface Step {
    void run() throws IOException;
  }

  private void guarded(Step step) {
    halt.check();
    try {
      step.run();
    } catch (IOException e) {
      throw halt.now("cannot write to the Raft log: " + e, e);
    }
  }

  @Override
  public <T extends RaftLogEntry> Indexed<T> append(T entry) {
    guarded(runway::clear);
    Indexed<T> appended;
    try {
      appended = to.append(entry);
    } catch (StorageException.TooLarge e) {
      counters.tooLarge.increment();
      throw e; // An oversized entry fails only its own proposal, so the member does not halt.
    } catch (StorageException | InternalError e) {
      // The disk is probably full; the JVM reports SIGBUS in a mapped file as an InternalError.
      // Halt, because Atomix would remain the leader without responding to any request.
      throw halt.now("cannot write to the Raft log, probably because the disk is full: " + e, e);
    }
    end.reached(entry.term(), appended.index());
    syncer.written();
    guarded(() -> runway.appended(appended.size()));
    return appended;
  }

  @Override
  public void append(Indexed<RaftLogEntry> entry) {
    throw new UnsupportedOperationException("appending at a given log index is not supported");
  }

  @Override
  public void truncate(long index) {
    if (index < to.getLastIndex()) {
      if (index < committed.getAsLong()) {
        // Atomix checks this too, but only after the stored acknowledged index would have been
        // lowered.
        throw new IndexOutOfBoundsException(
            "cannot truncate the Raft log at index "
                + index
                + " because committed entries would be lost");
      }
      cut(index);
      to.truncate(index);
      guarded(this::restart);
    }
  }

  /**
   * Discards the local log and restarts it at the given index, unless all entries before that index
   * are present and committed. Atomix calls this when the leader sends entries from the start of
   * its own log. The shared log reader is reset too, because its segment may have been closed, see
   * {@link OpenReaders}. Atomix itself moves the state machine's reader.
   */
  @Override
  public void reset(long index) {
    if (index - 1 <= committed.getAsLong() && index - 1 <= to.getLastIndex()) {
      return;
    }
    // Lower the acknowledged index to 0, because Atomix deletes the segments and the disk's content
    // is unknown until the next sync. Meanwhile, the snapshot's index guards votes and candidacy.
    cut(0);
    to.reset(index);
    reader.reset(index);
    end.reached(end.now().term(), to.getLastIndex());
    guarded(this::restart);
  }

  /**
   * Zeroes any stale bytes after the end of the log, and syncs before new entries overwrite them.
   * The disk may reorder writes, so a crash could otherwise leave a truncated entry that appears to
   * follow a new one.
   */
  private void restart() throws IOException {
    if (runway.restart()) {
      ledger.sync();
    }
  }

  private void cut(long index) {
    if (index < to.getLastIndex()) {
      counters.cuts.increment();
    }
    guarded(() -> ledger.cut(index));
    syncer.written();
  }

  @Override
  public long getLastIndex() {
    return to.getLastIndex();
  }

  @Override
  public Indexed<RaftLogEntry> getLastEntry() {
    return to.getLastEntry();
  }

  @Override
  public long getNextIndex() {
    return to.getNextIndex();
  }

  @Override
  public void commit(long index) {
    to.commit(index);
  }

  @Override
  public void flush() {
    to.flush();
  }

  @Override
  public void close() {
    to.close();
  }
}
