package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.RaftException;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.impl.RaftServiceManager;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.Indexed;
import io.atomix.utils.concurrent.ThreadContext;
import io.atomix.utils.concurrent.ThreadContextFactory;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.disk.SegmentStore;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Decides what the state machine receives next: the snapshot if it is ahead of the state, and
 * otherwise the next committed entry. Atomix only executes the entries. Confined to the Raft
 * thread, apart from the tasks that it queues for the state machine's thread.
 */
public final class EntryApplier extends RaftServiceManager {
  /** Limits the entries in the state machine's queue, and the time spent on the Raft thread. */
  private static final int MAX_QUEUED_BYTES = 1024 * 1024;

  private static final int ENTRY_OVERHEAD_BYTES = 512;

  private final RaftContext context;
  private final SegmentedRaftLog log;
  private final CrashSafeSnapshotStore snapshots;
  private final StateMachineAdapter replica;
  private final FatalErrorHandler halt;
  private final SegmentStore.Cursor cursor = new SegmentStore.Cursor();
  private final NavigableMap<Long, Waiter> waiters = new TreeMap<>();
  private int queuedBytes;
  private long queuedIndex;
  private long requestedIndex;
  private boolean paused;

  /** A caller that waits for the result of the entry that was appended in the given term. */
  private record Waiter(long term, CompletableFuture<Object> result) {}

  public EntryApplier(
      RaftContext context,
      ThreadContext stateThread,
      ThreadContextFactory threads,
      StateMachineAdapter replica,
      FatalErrorHandler halt) {
    super(context, stateThread, threads);
    this.context = context;
    this.log = SegmentedRaftLog.of(context);
    this.snapshots = CrashSafeSnapshotStore.of(context);
    this.replica = replica;
    this.halt = halt;
  }

  public static EntryApplier of(RaftContext context) {
    return (EntryApplier) context.getServiceManager();
  }

  @Override
  public void applyAll(long index) {
    requestedIndex = Math.max(requestedIndex, index);
    advance();
  }

  /**
   * Returns the result of an entry of the current term. A leader may call this before the entry is
   * committed, so the result is a failure if another leader's entry takes its place.
   */
  @Override
  @SuppressWarnings("unchecked") // The caller knows the type of its entry's result.
  public <T> CompletableFuture<T> apply(long index) {
    Waiter waiter = new Waiter(context.getTerm(), new CompletableFuture<>());
    fail(index > queuedIndex ? waiters.put(index, waiter) : waiter);
    applyAll(index);
    return (CompletableFuture<T>) waiter.result;
  }

  /**
   * Queues what has become applicable. Call it after a commit, and after a snapshot is received.
   */
  public void advance() {
    while (!paused && log.isOpen()) {
      if (snapshots.index() > queuedIndex) {
        queueSnapshot();
      } else if (queuedIndex >= Math.min(requestedIndex, context.getCommitIndex())) {
        return;
      } else if (queuedBytes >= MAX_QUEUED_BYTES) {
        pauseUntilQueueIsEmpty();
      } else {
        Indexed<RaftLogEntry> entry = log.read(queuedIndex + 1, cursor);
        if (entry == null) {
          throw log.haltForDamage(
              log.segments().pathOf(queuedIndex + 1),
              "it lacks the committed entry " + (queuedIndex + 1));
        }
        queueEntry(entry);
      }
      log.onDelivered(queuedIndex);
    }
  }

  private void pauseUntilQueueIsEmpty() {
    paused = true;
    executor()
        .execute(
            () ->
                context
                    .getThreadContext()
                    .execute(
                        () -> {
                          paused = false;
                          queuedBytes = 0;
                          advance();
                        }));
  }

  private void queueEntry(Indexed<RaftLogEntry> entry) {
    queuedIndex = entry.index();
    queuedBytes += entry.size() + ENTRY_OVERHEAD_BYTES;
    Waiter waiter = waiters.remove(entry.index());
    var unused =
        apply(entry)
            .whenComplete(
                (result, error) -> {
                  context.setLastApplied(entry.index());
                  if (waiter == null || waiter.term != entry.entry().term()) {
                    fail(waiter);
                  } else if (error == null) {
                    waiter.result.complete(result);
                  } else {
                    waiter.result.completeExceptionally(error);
                  }
                });
  }

  private static void fail(@Nullable Waiter waiter) {
    if (waiter != null) {
      waiter.result.completeExceptionally(
          new RaftException.CommandFailure("the leader has changed"));
    }
  }

  private void queueSnapshot() {
    SnapshotFile snapshot;
    try {
      snapshot = snapshots.open();
    } catch (IOException e) {
      throw haltForSnapshot(snapshots.pathOf(snapshots.index()), e);
    }
    queuedIndex = snapshot.index();
    Map<Long, Waiter> replaced = waiters.headMap(queuedIndex, true);
    executor().execute(() -> load(snapshot));
    pauseUntilQueueIsEmpty();
    replaced.values().forEach(EntryApplier::fail);
    replaced.clear();
  }

  private void load(SnapshotFile snapshot) {
    try (snapshot) {
      halt.throwIfHalted();
      int unused = snapshot.verify();
      snapshot.read(
          (sessions, state) -> {
            AtomixServiceSnapshot.restore(context, snapshot.index(), sessions);
            replica.restoreSnapshot(state);
          });
    } catch (IOException | RuntimeException | Error e) {
      if (!log.isOpen()) {
        // Closing the member interrupts the read, which says nothing about the file.
        return;
      }
      throw haltForSnapshot(snapshots.pathOf(snapshot.index()), e);
    }
    context.setLastApplied(snapshot.index());
  }

  private FatalErrorHandler.HaltedError haltForSnapshot(Path file, Throwable cause) {
    return halt.halt(
        "cannot read the snapshot "
            + file
            + " ("
            + cause
            + "), so this member stops; if the other members are in sync, move its log directory"
            + " aside and start it again, so that it copies the leader's log",
        cause);
  }
}
