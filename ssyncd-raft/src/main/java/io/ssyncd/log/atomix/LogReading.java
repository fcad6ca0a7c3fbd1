package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.Indexed;
import io.atomix.storage.journal.JournalReader;
import io.ssyncd.log.LogCursor;
import io.ssyncd.log.LogSlice;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LoggedEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Reads Atomix's log in slices on the Raft thread, because reading a memory-mapped segment while it
 * is unmapped crashes the process. After each slice the reader peeks at the next entry, which moves
 * it into that entry's segment. Compaction can then relocate the reader safely, see {@link
 * OpenReaders}.
 */
final class LogReading implements LogCursor {
  /** Limits a slice to what the Raft thread can read in one or two milliseconds. */
  static final int PART_BYTES = 256 * 1024;

  static final int PART_ENTRIES = 512;

  private final @Nullable Embedding log;
  private final Duration patience;
  private @Nullable RaftLogReader reader;

  /**
   * @param log the server whose log is read, or null if it is not running
   * @param patience how long a read may wait for the Raft thread
   */
  LogReading(@Nullable Embedding log, Duration patience) {
    this.log = log;
    this.patience = patience;
  }

  @Override
  public CompletableFuture<LogSlice> next() {
    Embedding open = log;
    if (open == null) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException("the Raft log is not running"));
    }
    return open.onLog(from -> part(from, open.commitIndex()))
        .orTimeout(patience.toMillis(), TimeUnit.MILLISECONDS);
  }

  private LogSlice part(RaftLog from, long committed) {
    RaftLogReader at = reader;
    if (at == null) {
      at = from.openReader(1, JournalReader.Mode.ALL);
      reader = at;
    }
    List<LoggedEntry> entries = new ArrayList<>();
    long begin = at.getNextIndex();
    int bytes = 0;
    int looked = 0;
    while (bytes < PART_BYTES
        && looked < PART_ENTRIES
        && at.getNextIndex() <= committed
        && at.hasNext()) {
      Indexed<RaftLogEntry> next = at.next();
      looked++;
      bytes += next.size();
      if (next.entry() instanceof CommandEntry command
          && command.operation().id().id().equals(TableService.APPLY.id())) {
        entries.add(
            new LoggedEntry(next.index(), command.timestamp(), command.operation().value()));
      }
    }
    boolean more = at.hasNext() && at.getNextIndex() <= committed;
    return new LogSlice(begin, at.getNextIndex(), !more, entries);
  }

  @Override
  public void close() {
    if (log == null) {
      return;
    }
    var unused =
        log.onLog(
            from -> {
              RaftLogReader at = reader;
              reader = null;
              if (at != null) {
                at.close();
              }
              return true;
            });
  }
}
