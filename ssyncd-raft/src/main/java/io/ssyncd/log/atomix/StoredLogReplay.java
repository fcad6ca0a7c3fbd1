package io.ssyncd.log.atomix;

import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.statemachine.SnapshotFrame;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.atomix.storage.SnapshotFile;
import io.ssyncd.log.internal.LogCursor;
import io.ssyncd.log.internal.LogSlice;
import io.ssyncd.log.internal.LoggedEntry;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Implements {@link AtomixLog#replayStoredEntries}. It changes no Raft state. */
final class StoredLogReplay {
  private final EmbeddedRaftServer server;
  private final Duration timeout;

  /**
   * @param timeout how long each read may wait for the Raft thread
   */
  StoredLogReplay(EmbeddedRaftServer server, Duration timeout) {
    this.server = server;
    this.timeout = timeout;
  }

  void applyTo(StateMachine target) throws IOException, InterruptedException {
    long nextIndex = loadSnapshot(target) + 1;
    try (LogCursor cursor = new AtomixLogCursor(server, timeout, unused -> Long.MAX_VALUE)) {
      LogSlice slice;
      do {
        slice = await(cursor.next());
        if (slice.begin() > nextIndex) {
          throw new IOException("log entry " + nextIndex + " was compacted during the read");
        }
        for (LoggedEntry entry : slice.entries()) {
          if (entry.index() >= nextIndex) {
            target.apply(entry.index(), entry.atMs(), entry.entry());
          }
        }
        nextIndex = Math.max(nextIndex, slice.next());
      } while (!slice.end());
    }
  }

  /** Returns the last log index that the snapshot covers, or 0 without a snapshot. */
  private long loadSnapshot(StateMachine target) throws IOException {
    if (server.snapshotStore().index() == 0) {
      return 0;
    }
    try (SnapshotFile snapshot = server.snapshotStore().openVerified()) {
      snapshot.read(
          (atomixPart, state) -> {
            long unused = SnapshotFrame.readHeader(state);
            StateMachineAdapter.readSnapshotBody(state, target);
          });
      return snapshot.index();
    }
  }

  private <T> T await(CompletableFuture<T> read) throws IOException, InterruptedException {
    try {
      return read.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw new IOException(String.valueOf(e.getCause()), e);
    } catch (TimeoutException e) {
      throw new IOException("the read timed out after " + timeout.toMillis() + " ms", e);
    }
  }
}
