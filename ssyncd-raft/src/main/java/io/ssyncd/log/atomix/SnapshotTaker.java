package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.service.RaftServiceContext;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.utils.time.WallClockTimestamp;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes snapshots and compacts the Raft log (Raft paper, section 7). A snapshot is due when the log
 * exceeds both a threshold and the size of the last snapshot. This limits total writes to twice the
 * log's volume.
 *
 * <p>The state machine's thread only captures the state, and a writer thread saves it while entries
 * continue to be applied. A snapshot takes effect when it is finalised by a rename, see {@link
 * SyncedSnapshots}. Finalising waits until the next entry is applied, because Atomix would
 * otherwise reload the snapshot. It also waits until reachable followers have passed the snapshot's
 * index, because Atomix would otherwise send them the snapshot instead of a few entries.
 *
 * <p>Runs on the Raft thread, except that {@link #note} runs on the state machine's thread and file
 * I/O on the writer thread. Any thread may call {@link #now} and {@link #end}.
 */
final class SnapshotTaker {
  private static final Logger log = LoggerFactory.getLogger(SnapshotTaker.class);

  /**
   * The maximum time for which finalising a snapshot waits for the next entry and for followers to
   * catch up.
   */
  private static final long RIPE_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** The maximum time for which shutdown waits for a snapshot that is being written. */
  private static final long END_SECONDS = 10;

  private final RaftContext context;
  private final Replica replica;
  private final LogFiles files;
  private final long boundBytes;
  private final Halt halt;
  private final ThreadPoolExecutor writer;
  private final List<CompletableFuture<Void>> waiting = new ArrayList<>();
  private final List<CompletableFuture<Void>> waitingForNext = new ArrayList<>();
  private final Set<CompletableFuture<Void>> open = ConcurrentHashMap.newKeySet();
  private volatile boolean ended;
  private Runnable onTaken = () -> {};
  private boolean writing;
  private @Nullable Taken taken;
  private long lastBytes;
  private volatile long ownIndex;

  private record Taken(Snapshot snapshot, long bytes, long at) {}

  /**
   * @param files the directory with the log segments and snapshots
   * @param boundBytes the log size above which a snapshot is taken
   */
  SnapshotTaker(RaftContext context, Replica replica, LogFiles files, long boundBytes, Halt halt) {
    this.context = context;
    this.replica = replica;
    this.files = files;
    this.boundBytes = boundBytes;
    this.halt = halt;
    this.writer =
        new ThreadPoolExecutor(
            1,
            1,
            1,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Threads.daemonFactory("ssyncd-snapshot-" + context.getName()));
    writer.allowCoreThreadTimeOut(true);
  }

  /**
   * Finalises a written snapshot if it is ready, or starts a new snapshot if one is due or
   * requested.
   */
  void tick() {
    Taken ripening = taken;
    if (ripening != null) {
      if (ripe(ripening)) {
        taken = null;
        complete(ripening);
      }
    } else if (!writing && (!waiting.isEmpty() || due())) {
      begin();
    }
  }

  /**
   * Requests a snapshot regardless of the log's size.
   *
   * @param nudge appends an entry, which an idle log needs before the snapshot can be finalised
   * @return completes when a snapshot started after this call is finalised and the log is
   *     compacted; fails with {@link LogUnavailableException} if the log closes first
   */
  CompletableFuture<Void> now(Runnable nudge) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    open.add(done);
    var unused = done.whenComplete((ok, error) -> open.remove(done));
    hand(() -> wanted(done, nudge), context.getThreadContext());
    if (ended) {
      end();
    }
    return done;
  }

  private void wanted(CompletableFuture<Void> done, Runnable nudge) {
    onTaken = nudge;
    // A snapshot in progress predates this request, so the caller must wait for the next one.
    (writing || taken != null ? waitingForNext : waiting).add(done);
  }

  /** Fails all pending snapshot requests, and waits for the writer thread to stop. */
  void end() {
    ended = true;
    LogUnavailableException why = new LogUnavailableException("the Raft log is closed");
    open.forEach(done -> done.completeExceptionally(why));
    writer.shutdown();
    try {
      if (!writer.awaitTermination(END_SECONDS, TimeUnit.SECONDS)) {
        log.warn(
            "Stopping while a snapshot is still being written. The next start deletes the"
                + " incomplete file.");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Returns the index of the latest snapshot that this process took itself, or 0 if it took none.
   */
  long ownIndex() {
    return ownIndex;
  }

  private boolean due() {
    long applied = context.getLastApplied();
    return context.getLog().isCompactable(applied)
        && files.logBytes() > Math.max(boundBytes, lastBytes);
  }

  private void begin() {
    writing = true;
    context.getServiceManager().executor().execute(this::note);
  }

  /**
   * Captures the state for a snapshot. Runs on the state machine's thread, so no entry is applied
   * meanwhile.
   */
  private void note() {
    halt.check();
    long index = context.getLastApplied();
    Snapshot current = context.getSnapshotStore().getCurrentSnapshot();
    if (current != null && index <= current.index()) {
      // The current snapshot already covers this index. The in-memory state may even be older,
      // because Atomix loads a received snapshot only when it applies the next entry.
      hand(this::nothingNew, context.getThreadContext());
      return;
    }
    String failure = "cannot write the snapshot at index " + index;
    try {
      Snapshot snapshot = context.getSnapshotStore().newSnapshot(index, new WallClockTimestamp());
      List<SnapshotPart> parts = new ArrayList<>();
      for (RaftServiceContext service : context.getServices()) {
        parts.add(new SnapshotPart(service, replica, snapshot));
      }
      aside(() -> write(snapshot, parts), failure);
    } catch (RuntimeException e) {
      throw halt.now(failure + ": " + e, e);
    }
  }

  /** Runs a slow task on the snapshot writer thread, and halts the member if the task fails. */
  private void aside(Runnable task, String failure) {
    hand(
        () -> {
          try {
            task.run();
          } catch (Halt.HaltedError e) {
            log.debug("Abandoning the snapshot because the Raft log has halted.", e);
          } catch (RuntimeException | Error e) {
            Halt.HaltedError unused = halt.now(failure + ": " + e, e);
          }
        },
        writer);
  }

  /** Submits a task to an executor, and drops the task if the executor has been shut down. */
  private static void hand(Runnable task, Executor to) {
    try {
      to.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("Abandoning the snapshot because the Raft log is closed.", e);
    }
  }

  private void write(Snapshot snapshot, List<SnapshotPart> parts) {
    long bytes;
    try (SnapshotWriter to = snapshot.openWriter()) {
      parts.forEach(part -> part.writeTo(to.buffer()));
      bytes = to.buffer().position();
    }
    if (ended) {
      snapshot.delete();
    } else {
      hand(() -> written(snapshot, bytes), context.getThreadContext());
    }
  }

  /**
   * Completes the pending requests without a new snapshot, because the current one already covers
   * the last applied index.
   */
  private void nothingNew() {
    writing = false;
    release();
  }

  private void written(Snapshot snapshot, long bytes) {
    writing = false;
    taken = new Taken(snapshot, bytes, System.nanoTime());
    if (!waiting.isEmpty()) {
      onTaken.run();
    }
  }

  private boolean ripe(Taken one) {
    if (System.nanoTime() - one.at > RIPE_NANOS) {
      return true;
    }
    if (context.getLastApplied() <= one.snapshot.index()) {
      return false;
    }
    if (context.getRole() != RaftServer.Role.LEADER) {
      return true;
    }
    for (RaftMemberContext member : context.getCluster().getActiveMemberStates()) {
      if (member.getFailureCount() == 0 && member.getMatchIndex() <= one.snapshot.index()) {
        return false;
      }
    }
    return true;
  }

  private void complete(Taken one) {
    writing = true;
    aside(
        () -> {
          // This call returns only when the snapshot is durable, so the log can safely be compacted
          // afterwards.
          one.snapshot.complete();
          ownIndex = one.snapshot.index();
          hand(() -> compact(one), context.getThreadContext());
        },
        "cannot save the snapshot at index " + one.snapshot.index());
  }

  private void compact(Taken one) {
    try {
      OpenReaders.compact(context, files.replaced(), one.snapshot.index());
    } catch (IOException e) {
      throw halt.now(
          "cannot compact the Raft log before index " + one.snapshot.index() + ": " + e, e);
    }
    aside(
        () -> {
          try {
            files.deleteReplaced();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
          hand(() -> compacted(one), context.getThreadContext());
        },
        "cannot delete the log segments before index " + one.snapshot.index());
  }

  private void compacted(Taken one) {
    writing = false;
    lastBytes = one.bytes;
    log.info(
        "Saved a snapshot of {} bytes at index {}. The Raft log now uses {} bytes.",
        one.bytes,
        one.snapshot.index(),
        files.logBytes());
    release();
  }

  private void release() {
    List<CompletableFuture<Void>> done = new ArrayList<>(waiting);
    waiting.clear();
    waiting.addAll(waitingForNext);
    waitingForNext.clear();
    done.forEach(future -> future.complete(null));
  }
}
