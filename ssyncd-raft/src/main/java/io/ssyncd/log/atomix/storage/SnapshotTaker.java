package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.service.RaftServiceContext;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.utils.time.WallClockTimestamp;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.statemachine.SnapshotTooLargeException;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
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
 * Takes snapshots and compacts the Raft log (Raft paper, section 7). The log is compacted on
 * request, and when it is larger than both a threshold and the last snapshot.
 *
 * <p>A restarted member must replay all entries after its snapshot. To keep that replay short, a
 * snapshot is also taken after every 64 MiB of log (a quarter of the threshold), unless the last
 * snapshot was larger than that. Such a snapshot does not compact the log, because the history of a
 * session is read from the log. Automatic snapshots at most double the bytes written to disk.
 *
 * <p>A snapshot has three steps:
 *
 * <ul>
 *   <li>The state machine's thread captures the state in {@link #captureStateForSnapshot}.
 *   <li>A writer thread saves the state to a file, while entries continue to be applied.
 *   <li>A rename finalises the snapshot, see {@link CrashSafeSnapshotStore}.
 * </ul>
 *
 * <p>The rename waits until the next entry is applied, because Atomix would otherwise reload the
 * snapshot. It also waits until the reachable followers have passed the snapshot's index, because
 * Atomix would otherwise send them the snapshot instead of a few entries.
 *
 * <p>All other work runs on the Raft thread. Any thread may call {@link #requestSnapshot} and
 * {@link #stop}.
 */
public final class SnapshotTaker {
  private static final Logger log = LoggerFactory.getLogger(SnapshotTaker.class);

  /**
   * The longest delay before a fully written snapshot becomes the current snapshot. The delay has
   * two purposes:
   *
   * <ul>
   *   <li>One more log entry should be applied first, or Atomix would reload the state from the
   *       snapshot.
   *   <li>Followers should catch up first, or Atomix would send them the whole snapshot.
   * </ul>
   */
  private static final long MAX_FINALIZE_DELAY_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** The maximum time for which shutdown waits for a snapshot that is being written. */
  private static final long STOP_TIMEOUT_SECONDS = 10;

  private static final int SNAPSHOTS_PER_COMPACTION = 4;

  private final RaftContext context;
  private final StateMachineAdapter replica;
  private final LogFiles files;
  private final long thresholdBytes;
  private final long segmentBytes;
  private final long maxReplayBytes;
  private final Runnable appendNoOp;
  private final FatalErrorHandler halt;
  private final ThreadPoolExecutor writer;
  private final List<CompletableFuture<Void>> currentWaiters = new ArrayList<>();
  private final List<CompletableFuture<Void>> nextWaiters = new ArrayList<>();
  private final Set<CompletableFuture<Void>> pendingRequests = ConcurrentHashMap.newKeySet();
  private volatile boolean stopped;

  private boolean writing;
  private @Nullable WrittenSnapshot awaitingFinalization;
  private boolean stateIsSmall;
  private long compactionDueAboveBytes;
  private volatile long ownIndex;

  private record WrittenSnapshot(Snapshot snapshot, long sizeBytes, long writtenAtNanos) {}

  /**
   * @param files the directory with the log segments and snapshots
   * @param thresholdBytes the log size above which the log is compacted
   * @param appendNoOp appends a no-op log entry. A written snapshot waits for one more entry to be
   *     applied before it is finalised, and an idle cluster would produce none.
   */
  public SnapshotTaker(
      RaftContext context,
      StateMachineAdapter replica,
      LogFiles files,
      long thresholdBytes,
      Runnable appendNoOp,
      FatalErrorHandler halt) {
    this.context = context;
    this.replica = replica;
    this.files = files;
    this.thresholdBytes = thresholdBytes;
    this.compactionDueAboveBytes = thresholdBytes;
    this.segmentBytes = context.getStorage().maxLogSegmentSize();
    this.maxReplayBytes = Math.max(segmentBytes, thresholdBytes / SNAPSHOTS_PER_COMPACTION);
    this.stateIsSmall = files.diskUsage().snapshotBytes() <= maxReplayBytes;
    this.halt = halt;
    this.appendNoOp = appendNoOp;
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

  public void finalizeOrStartSnapshotIfDue() {
    WrittenSnapshot pending = awaitingFinalization;
    if (pending != null) {
      if (isReadyToFinalize(pending)) {
        awaitingFinalization = null;
        finalizeSnapshot(pending);
      }
    } else if (!writing && (!currentWaiters.isEmpty() || isSnapshotDue())) {
      startSnapshot();
    }
  }

  /**
   * Requests a snapshot regardless of the log's size.
   *
   * @return completes when a snapshot started after this call is finalised and the log is
   *     compacted; fails with {@link LogUnavailableException} if the log closes first or the state
   *     is too large
   */
  public CompletableFuture<Void> requestSnapshot() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    pendingRequests.add(done);
    var unused = done.whenComplete((ok, error) -> pendingRequests.remove(done));
    executeUnlessStopped(() -> addWaiterForNextSnapshot(done), context.getThreadContext());
    if (stopped) {
      stop();
    }
    return done;
  }

  private void addWaiterForNextSnapshot(CompletableFuture<Void> done) {
    // A snapshot that is already in progress may lack recent entries. In that case, make the caller
    // wait for the next snapshot instead of the current one.
    (writing || awaitingFinalization != null ? nextWaiters : currentWaiters).add(done);
  }

  /** Fails all pending snapshot requests, and waits for the writer thread to stop. */
  public void stop() {
    stopped = true;
    LogUnavailableException why = new LogUnavailableException("the Raft log is closed");
    pendingRequests.forEach(done -> done.completeExceptionally(why));
    writer.shutdown();
    try {
      if (!writer.awaitTermination(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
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
  public long lastLocallyTakenSnapshotIndex() {
    return ownIndex;
  }

  private boolean isSnapshotDue() {
    return context.getLog().isCompactable(context.getLastApplied())
        && (isCompactionDue() || (stateIsSmall && estimateReplayBytes() >= maxReplayBytes));
  }

  private boolean isCompactionDue() {
    return files.totalSegmentBytes() > compactionDueAboveBytes;
  }

  /**
   * Estimates the size of the applied entries after the current snapshot, from the segment
   * boundaries between them. The error is less than one segment.
   */
  private long estimateReplayBytes() {
    Snapshot current = context.getSnapshotStore().getCurrentSnapshot();
    long firstReplayed = current == null ? 1 : current.index() + 1;
    long bytes = 0;
    // Atomix's "compactable index" is the first index of the segment that holds the given entry.
    for (long segmentStart = context.getLog().getCompactableIndex(context.getLastApplied());
        segmentStart > firstReplayed;
        segmentStart = context.getLog().getCompactableIndex(segmentStart - 1)) {
      bytes += segmentBytes;
    }
    return bytes;
  }

  private void startSnapshot() {
    writing = true;
    context.getServiceManager().executor().execute(this::captureStateForSnapshot);
  }

  /**
   * Captures the state for a snapshot. Runs on the state machine's thread, so no entry is applied
   * meanwhile.
   */
  private void captureStateForSnapshot() {
    halt.throwIfHalted();
    long index = context.getLastApplied();
    Snapshot current = context.getSnapshotStore().getCurrentSnapshot();
    if (current != null && index <= current.index()) {
      // Skip the snapshot, because the current one already covers the last applied index. Taking
      // another could even save outdated state: if the current snapshot came from the leader,
      // Atomix does not load it into the state machine until the next entry is applied.
      executeUnlessStopped(
          () -> completeRequestsWithExistingSnapshot(index), context.getThreadContext());
      return;
    }
    String failure = "cannot write the snapshot at index " + index;
    try {
      Snapshot snapshot = context.getSnapshotStore().newSnapshot(index, new WallClockTimestamp());
      List<AtomixServiceSnapshot> parts = new ArrayList<>();
      for (RaftServiceContext service : context.getServices()) {
        parts.add(new AtomixServiceSnapshot(service, replica, snapshot));
      }
      runOnWriterThread(() -> writeSnapshotFile(snapshot, parts), failure);
    } catch (RuntimeException e) {
      throw halt.halt(failure + ": " + e, e);
    }
  }

  /** Runs a slow task on the snapshot writer thread, and halts the member if the task fails. */
  private void runOnWriterThread(Runnable task, String failureMessage) {
    executeUnlessStopped(
        () -> {
          try {
            task.run();
          } catch (FatalErrorHandler.HaltedError e) {
            log.debug("Abandoning the snapshot because the Raft log has halted.", e);
          } catch (RuntimeException | Error e) {
            FatalErrorHandler.HaltedError unused = halt.halt(failureMessage + ": " + e, e);
          }
        },
        writer);
  }

  private static void executeUnlessStopped(Runnable task, Executor executor) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("Abandoning the snapshot because the Raft log is closed.", e);
    }
  }

  private void writeSnapshotFile(Snapshot snapshot, List<AtomixServiceSnapshot> serviceSnapshots) {
    long bytes;
    try (SnapshotWriter to = snapshot.openWriter()) {
      serviceSnapshots.forEach(part -> part.writeTo(to.buffer()));
      bytes = to.buffer().position();
    } catch (SnapshotTooLargeException e) {
      snapshot.delete();
      executeUnlessStopped(() -> onSnapshotTooLarge(e), context.getThreadContext());
      return;
    }
    if (stopped) {
      snapshot.delete();
    } else {
      executeUnlessStopped(() -> onSnapshotWritten(snapshot, bytes), context.getThreadContext());
    }
  }

  /**
   * Completes the pending requests without a new snapshot, because the current one already covers
   * the last applied index. That snapshot may have left the log in place.
   */
  private void completeRequestsWithExistingSnapshot(long appliedIndex) {
    compactLog(appliedIndex, this::completeSnapshotRequests);
  }

  /**
   * Keeps the member running without a new snapshot. All members hold the same state, so halting
   * would stop the whole cluster, and the records could then never be deleted.
   */
  private void onSnapshotTooLarge(SnapshotTooLargeException cause) {
    writing = false;
    stateIsSmall = false;
    long logBytes = files.totalSegmentBytes();
    compactionDueAboveBytes = logBytes + thresholdBytes;
    log.error(
        "Cannot take a snapshot, because {}. The Raft log cannot be compacted. Reduce the number"
            + " of records. The next attempt starts when the log has grown from {} to {} bytes.",
        cause.getMessage(),
        logBytes,
        compactionDueAboveBytes);
    LogUnavailableException failure =
        new LogUnavailableException("no snapshot was taken, because " + cause.getMessage());
    removeCurrentWaiters().forEach(future -> future.completeExceptionally(failure));
  }

  private void onSnapshotWritten(Snapshot snapshot, long bytes) {
    writing = false;
    awaitingFinalization = new WrittenSnapshot(snapshot, bytes, System.nanoTime());
    if (context.getLastApplied() <= snapshot.index()) {
      appendNoOp.run();
    }
  }

  private boolean isReadyToFinalize(WrittenSnapshot writtenSnapshot) {
    if (System.nanoTime() - writtenSnapshot.writtenAtNanos > MAX_FINALIZE_DELAY_NANOS) {
      return true;
    }
    if (context.getLastApplied() <= writtenSnapshot.snapshot.index()) {
      return false;
    }
    if (context.getRole() != RaftServer.Role.LEADER) {
      return true;
    }
    for (RaftMemberContext member : context.getCluster().getActiveMemberStates()) {
      if (member.getFailureCount() == 0
          && member.getMatchIndex() <= writtenSnapshot.snapshot.index()) {
        return false;
      }
    }
    return true;
  }

  private void finalizeSnapshot(WrittenSnapshot writtenSnapshot) {
    writing = true;
    runOnWriterThread(
        () -> {
          // This call returns only when the snapshot is durable, so the log can safely be compacted
          // afterwards.
          writtenSnapshot.snapshot.complete();
          ownIndex = writtenSnapshot.snapshot.index();
          executeUnlessStopped(
              () -> onSnapshotFinalized(writtenSnapshot), context.getThreadContext());
        },
        "cannot save the snapshot at index " + writtenSnapshot.snapshot.index());
  }

  private void onSnapshotFinalized(WrittenSnapshot writtenSnapshot) {
    stateIsSmall = writtenSnapshot.sizeBytes <= maxReplayBytes;
    // A request for the next snapshot counts too. This snapshot may already contain its purge, and
    // a member that stopped now would then never compact for that purge.
    if (isCompactionDue() || !currentWaiters.isEmpty() || !nextWaiters.isEmpty()) {
      compactLog(writtenSnapshot.snapshot.index(), () -> onSnapshotFinished(writtenSnapshot));
    } else {
      onSnapshotFinished(writtenSnapshot);
    }
  }

  /**
   * Deletes the segments before an index that a durable snapshot covers. The callback runs on the
   * Raft thread.
   */
  private void compactLog(long index, Runnable onCompacted) {
    try {
      RaftLogCompactor.compact(context, files.compactedSegments(), index);
    } catch (IOException e) {
      throw halt.halt("cannot compact the Raft log before index " + index + ": " + e, e);
    }
    runOnWriterThread(
        () -> {
          try {
            files.deleteCompactedSegmentsAndCorruptSnapshots();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
          executeUnlessStopped(onCompacted, context.getThreadContext());
        },
        "cannot delete the log segments before index " + index);
  }

  private void onSnapshotFinished(WrittenSnapshot writtenSnapshot) {
    compactionDueAboveBytes = Math.max(thresholdBytes, writtenSnapshot.sizeBytes);
    log.info(
        "Saved a snapshot of {} bytes at index {}. The Raft log now uses {} bytes.",
        writtenSnapshot.sizeBytes,
        writtenSnapshot.snapshot.index(),
        files.totalSegmentBytes());
    completeSnapshotRequests();
  }

  private void completeSnapshotRequests() {
    writing = false;
    removeCurrentWaiters().forEach(future -> future.complete(null));
  }

  private List<CompletableFuture<Void>> removeCurrentWaiters() {
    List<CompletableFuture<Void>> done = new ArrayList<>(currentWaiters);
    currentWaiters.clear();
    currentWaiters.addAll(nextWaiters);
    nextWaiters.clear();
    return done;
  }
}
