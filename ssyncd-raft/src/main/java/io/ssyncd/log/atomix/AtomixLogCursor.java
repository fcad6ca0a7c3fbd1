package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.Indexed;
import io.atomix.storage.journal.JournalReader;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.internal.LogCursor;
import io.ssyncd.log.internal.LogSlice;
import io.ssyncd.log.internal.LoggedEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** Reads entries from the log, a few at a time, on the Raft thread. */
final class AtomixLogCursor implements LogCursor {
  /**
   * The maximum number of bytes that the cursor reads at a time, so that a read occupies the Raft
   * thread for only one or two milliseconds.
   */
  static final int MAX_SLICE_BYTES = 256 * 1024;

  static final int MAX_SLICE_ENTRIES = 512;

  private final @Nullable EmbeddedRaftServer raftServer;
  private final Duration timeout;
  private final ToLongFunction<EmbeddedRaftServer> lastIndex;
  private @Nullable RaftLogReader reader;

  /**
   * Creates a cursor at the first log entry.
   *
   * @param raftServer the server whose log is read, or null if it is not running
   * @param timeout how long a read may wait for the Raft thread
   * @param lastIndex supplies the highest index that a read may return
   */
  AtomixLogCursor(
      @Nullable EmbeddedRaftServer raftServer,
      Duration timeout,
      ToLongFunction<EmbeddedRaftServer> lastIndex) {
    this.lastIndex = lastIndex;
    this.raftServer = raftServer;
    this.timeout = timeout;
  }

  @Override
  public CompletableFuture<LogSlice> next() {
    EmbeddedRaftServer open = raftServer;
    if (open == null) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException("the Raft log is not running"));
    }
    return open.readLogOnRaftThread(from -> readNextEntries(from, lastIndex.applyAsLong(open)))
        .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS);
  }

  private LogSlice readNextEntries(RaftLog raftLog, long maxIndex) {
    RaftLogReader currentReader = reader;
    if (currentReader == null) {
      currentReader = raftLog.openReader(1, JournalReader.Mode.ALL);
      reader = currentReader;
    }
    if (currentReader.getNextIndex() < currentReader.getFirstIndex()) {
      currentReader.reset();
    }
    List<LoggedEntry> entries = new ArrayList<>();
    long begin = currentReader.getNextIndex();
    int bytes = 0;
    int entriesRead = 0;
    while (bytes < MAX_SLICE_BYTES
        && entriesRead < MAX_SLICE_ENTRIES
        && currentReader.getNextIndex() <= maxIndex
        && currentReader.hasNext()) {
      Indexed<RaftLogEntry> next = currentReader.next();
      entriesRead++;
      bytes += next.size();
      if (next.entry() instanceof CommandEntry command
          && command.operation().id().id().equals(StateMachineAdapter.APPLY.id())) {
        entries.add(
            new LoggedEntry(next.index(), command.timestamp(), command.operation().value()));
      }
    }
    boolean more =
        currentReader.getNextIndex() <= Math.min(maxIndex, raftLog.writer().getLastIndex());
    return new LogSlice(begin, currentReader.getNextIndex(), !more, entries);
  }

  @Override
  public void close() {}
}
