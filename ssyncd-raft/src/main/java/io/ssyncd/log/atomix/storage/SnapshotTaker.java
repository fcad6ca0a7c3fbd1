package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.service.RaftServiceContext;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.SegmentStore;
import io.ssyncd.log.atomix.statemachine.SnapshotTooLargeException;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.internal.SnapshotGate;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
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
 * <p>A new snapshot also replaces a damaged snapshot or log segment. Both are read periodically, so
 * that damage is found while the state is still in memory.
 *
 * <p>The state machine's thread captures the state, and a writer thread does the slow file
 * operations. All decisions are made on the Raft thread. Any thread may call {@link
 * #requestSnapshot}, {@link #requestErasure} and {@link #stop}.
 */
public final class SnapshotTaker {
  private static final Logger log = LoggerFactory.getLogger(SnapshotTaker.class);

  /** How long a requested compaction, such as that after a purge, waits for slow followers. */
  private static final long MAX_REQUEST_DELAY_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final long SCRUB_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(15);

  /** Paces the attempts under a quota, which the reported free space does not show. */
  private static final long RETRY_DELAY_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** The maximum time for which shutdown waits for a snapshot that is being written. */
  private static final long STOP_TIMEOUT_SECONDS = 10;

  private static final int SNAPSHOTS_PER_COMPACTION = 4;

  /** The log is compacted early if fewer segments than this would still fit on the disk. */
  private static final int MIN_FREE_SEGMENTS = 5;

  /** The most log that is kept only for followers, which limits the time of a restart. */
  private static final long MAX_RETAINED_BYTES = 4L << 30;

  private final RaftContext context;
  private final SegmentStore segments;
  private final CrashSafeSnapshotStore store;
  private final StateMachineAdapter replica;
  private final FreeSpace space;
  private final DiskSpaceMonitor disk;
  private final long thresholdBytes;
  private final long segmentBytes;
  private final LongSupplier firstIndexNeededByFollowers;
  private final Supplier<CompletableFuture<?>> appendNoOp;
  private final FatalErrorHandler halt;
  private final ExecutorService writer;

  /** The requests that the latest snapshot serves. They complete when the log is compacted. */
  private final List<CompletableFuture<Void>> currentWaiters = new ArrayList<>();

  private final List<CompletableFuture<Void>> nextWaiters = new ArrayList<>();
  private final List<Erasure> erasures = new ArrayList<>();
  private final Set<CompletableFuture<Void>> pendingRequests = ConcurrentHashMap.newKeySet();
  private final CompletableFuture<Void> stopped = new CompletableFuture<>();

  /** Whether a step runs on another thread. */
  private boolean busy;

  /** The segments before this entry are deleted as soon as no follower needs them. */
  private long compactionIndex;

  /** The applied index at which the state was too large for a snapshot, or 0. */
  private long tooLargeIndex;

  /** After a snapshot that filled the disk, the free space that the next attempt waits for. */
  private long awaitedFreeBytes;

  private long retryNanos;

  private boolean compactAfterSnapshot;
  private long requestNanos;

  /** The commit index at the latest request. */
  private long requestedIndex;

  /** The segments before this entry are kept for no follower, because a request must erase them. */
  private long forcedIndex;

  private long nextScrubNanos = System.nanoTime() + SCRUB_INTERVAL_NANOS;
  private CompletableFuture<?> noOp = CompletableFuture.completedFuture(null);

  private record Erasure(long index, CompletableFuture<Void> done) {}

  /** Work for another thread. It returns what the Raft thread must do afterwards. */
  private interface Step {
    Runnable run() throws IOException;
  }

  /**
   * @param thresholdBytes the log size above which the log is compacted
   * @param appendNoOp appends a log entry, so that an idle log moves on from a damaged or sealed
   *     segment
   */
  public SnapshotTaker(
      RaftContext context,
      StateMachineAdapter replica,
      FreeSpace space,
      DiskSpaceMonitor disk,
      long thresholdBytes,
      LongSupplier firstIndexNeededByFollowers,
      Supplier<CompletableFuture<?>> appendNoOp,
      FatalErrorHandler halt) {
    this.context = context;
    this.segments = SegmentedRaftLog.of(context).segments();
    this.store = CrashSafeSnapshotStore.of(context);
    this.replica = replica;
    this.space = space;
    this.disk = disk;
    this.thresholdBytes = thresholdBytes;
    this.segmentBytes = context.getStorage().maxLogSegmentSize();
    this.firstIndexNeededByFollowers = firstIndexNeededByFollowers;
    this.appendNoOp = appendNoOp;
    this.halt = halt;
    this.writer = Threads.newOnDemandExecutor("ssyncd-snapshot-" + context.getName());
  }

  /**
   * Requests a snapshot regardless of the log's size.
   *
   * @return completes when a snapshot started after this call is saved and the log is compacted;
   *     fails with {@link LogUnavailableException} if the log closes first, the state is too large
   *     or the disk is full
   */
  public CompletableFuture<Void> requestSnapshot() {
    return request(this::enqueue);
  }

  /**
   * Deletes the segments up to an applied entry. The log moves on to a new segment first, because
   * only whole segments can be deleted. Concurrent requests share that segment and the snapshot.
   */
  public CompletableFuture<Void> requestErasure(long index) {
    return request(done -> erasures.add(new Erasure(index, done)));
  }

  private CompletableFuture<Void> request(Consumer<CompletableFuture<Void>> register) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    pendingRequests.add(done);
    var unused = done.whenComplete((ok, error) -> pendingRequests.remove(done));
    executeUnlessStopped(() -> register.accept(done), context.getThreadContext());
    if (stopped.isDone()) {
      stop();
    }
    return done;
  }

  private void enqueue(CompletableFuture<Void> done) {
    requestNanos = nextWaiters.isEmpty() ? System.nanoTime() : requestNanos;
    requestedIndex = context.getCommitIndex();
    nextWaiters.add(done);
  }

  /** Turns each erasure into a request for a snapshot once a later segment has an applied entry. */
  private void advanceErasures() {
    for (Iterator<Erasure> each = erasures.iterator(); each.hasNext(); ) {
      Erasure erasure = each.next();
      if (!segments.seal(erasure.index())) {
        erasure.done().complete(null);
        each.remove();
      } else if (segments.bytesBetween(erasure.index(), context.getLastApplied()) > 0) {
        enqueue(erasure.done());
        each.remove();
      } else if (noOp.isDone()) {
        noOp = appendNoOp.get();
      }
    }
  }

  /** Fails all pending snapshot requests, and waits for the writer thread to stop. */
  public void stop() {
    stopped.complete(null);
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

  /** Starts the next step that is due, unless one is running. */
  public void tick(long nowNanos) {
    if (busy || !context.getLog().isOpen()) {
      return;
    }
    store.checkFileSize();
    if (segments.bytesBetween(0, compactionIndex) > 0 && compactLog()) {
      return;
    }
    removeCurrentWaiters().forEach(done -> done.complete(null));
    if (lacksSpace(nowNanos)) {
      String why = "no snapshot was taken, because the disk of " + space.directory() + " is full";
      nextWaiters.forEach(done -> done.completeExceptionally(new LogUnavailableException(why)));
      nextWaiters.clear();
      return;
    }
    advanceErasures();
    if (!nextWaiters.isEmpty()
        && nowNanos - requestNanos < MAX_REQUEST_DELAY_NANOS
        && segments.bytesBetween(firstIndexNeededByFollowers.getAsLong(), requestedIndex) > 0) {
      // A follower that lacks these entries would need the whole snapshot.
      return;
    }
    if (!nextWaiters.isEmpty() || isSnapshotDue()) {
      compactAfterSnapshot = !nextWaiters.isEmpty() || isCompactionDue(context.getLastApplied());
      currentWaiters.addAll(nextWaiters);
      nextWaiters.clear();
      runStep(
          context.getServiceManager().executor(), "cannot write the snapshot", this::captureState);
    } else if (isDamageAfterCompactionIndex() && tooLargeIndex == 0 && noOp.isDone()) {
      noOp = appendNoOp.get();
    } else if (segments.hasNewestFileShrunk() || nowNanos - nextScrubNanos >= 0) {
      nextScrubNanos = nowNanos + SCRUB_INTERVAL_NANOS;
      List<SegmentStore.SegmentRange> ranges =
          segments.rangesUpTo(Math.min(context.getCommitIndex(), context.getLastApplied()));
      runStep(writer, "cannot check the Raft log's files", () -> scrub(ranges));
    }
  }

  private boolean isSnapshotDue() {
    long applied = context.getLastApplied();
    if (applied < store.index()
        || (tooLargeIndex != 0 && segments.bytesBetween(tooLargeIndex, applied) < thresholdBytes)) {
      return false;
    }
    long maxReplayBytes = Math.max(segmentBytes, thresholdBytes / SNAPSHOTS_PER_COMPACTION);
    return store.isDamaged()
        || store.index() < segments.damagedIndex()
        || isCompactionDue(applied)
        || (store.bytes() <= maxReplayBytes
            && segments.bytesBetween(store.index() + 1, applied) >= maxReplayBytes);
  }

  /** Returns whether the segments before the given entry should be deleted. */
  private boolean isCompactionDue(long index) {
    if (segments.bytesBetween(compactionIndex, index) == 0) {
      return false;
    }
    long logBytes = segments.bytesBetween(compactionIndex, segments.lastIndex()) + segmentBytes;
    // With the default minimum of free space, the log pauses before the disk is that full.
    long spareBytes = MIN_FREE_SEGMENTS * segmentBytes;
    return logBytes > Math.max(thresholdBytes, store.bytes())
        || (isDamageAfterCompactionIndex()
            && segments.bytesBetween(segments.damagedIndex(), index) > 0)
        || (space.minFreeBytes() < spareBytes && freeBytes() < spareBytes);
  }

  private boolean isDamageAfterCompactionIndex() {
    return segments.damagedIndex() != 0
        && segments.bytesBetween(segments.damagedIndex(), compactionIndex) == 0;
  }

  private long freeBytes() {
    return space.directory().toFile().getUsableSpace() + new DiskReserve(space.directory()).bytes();
  }

  /** Runs on the state machine's thread, so no entry is applied meanwhile. */
  private Runnable captureState() throws IOException {
    long index = context.getLastApplied();
    if (index < store.index() || (index == store.index() && !store.isDamaged())) {
      return () -> onSnapshotSaved(index);
    }
    RaftServiceContext service = context.getServices().getService(StateMachineServiceType.NAME);
    byte[] atomixPart =
        service == null ? new byte[0] : AtomixServiceSnapshot.capture(context, service, index);
    StateMachine.Snapshot state = service == null ? to -> {} : replica.captureState();
    CompletableFuture<?> gate = replica.snapshotGate().whenEarlierStatesAreObsolete();
    return () ->
        runStep(
            writer,
            "cannot write the snapshot at index " + index,
            () -> write(index, atomixPart, state, gate));
  }

  private Runnable write(
      long index, byte[] atomixPart, StateMachine.Snapshot state, CompletableFuture<?> gate)
      throws IOException {
    CrashSafeSnapshotStore.Draft created;
    try {
      created = store.create(index, System.currentTimeMillis());
    } catch (IOException e) {
      return postponeIfOutOfSpace(e, 0);
    }
    try (CrashSafeSnapshotStore.Draft draft = created) {
      try {
        draft.write(atomixPart);
        state.writeTo(draft);
        draft.finish();
      } catch (IOException e) {
        return postponeIfOutOfSpace(e, draft.bodyBytes());
      }
      if (!awaitGate(gate, index)) {
        return () -> {};
      }
      // A member whose log ends before its snapshot cannot stand for election. Without this sync, a
      // power failure could leave all members so with Durability.OS.
      SegmentFileSyncer.syncAll(space.directory());
      halt.throwIfHalted();
      draft.adopt();
    } catch (SnapshotTooLargeException e) {
      return () -> onSnapshotTooLarge(index, e);
    }
    SnapshotFiles.deleteQuarantinedSnapshots(space.directory());
    log.info("Saved a snapshot of {} bytes at index {}.", store.bytes(), index);
    return () -> onSnapshotSaved(index);
  }

  /** Returns false if the log has stopped while the gate was closed. */
  private boolean awaitGate(CompletableFuture<?> gate, long index) {
    Object unused =
        CompletableFuture.anyOf(gate, stopped)
            .completeOnTimeout(false, SnapshotGate.MAX_DELAY.toMillis(), TimeUnit.MILLISECONDS)
            .join();
    if (!stopped.isDone()) {
      replica.snapshotGate().beforeAdopting(index);
    }
    return gate.isDone() || !stopped.isDone();
  }

  /** Giving up a draft is safe, because nothing refers to it yet. */
  private Runnable postponeIfOutOfSpace(IOException failure, long writtenBytes) throws IOException {
    if (!new DiskReserve(space.directory()).isOutOfSpace(failure)) {
      throw failure;
    }
    return () -> {
      awaitedFreeBytes = writtenBytes + space.resumeBytes();
      retryNanos = System.nanoTime() + RETRY_DELAY_NANOS;
      log.error(
          "Cannot take a snapshot in {}: {}. The Raft log is not compacted until at least {} MiB"
              + " are free.",
          space.directory(),
          failure.getMessage(),
          (awaitedFreeBytes >> 20) + 1);
      nextWaiters.addAll(removeCurrentWaiters());
    };
  }

  private boolean lacksSpace(long nowNanos) {
    if (awaitedFreeBytes > 0 && nowNanos - retryNanos >= 0 && freeBytes() >= awaitedFreeBytes) {
      awaitedFreeBytes = 0;
    }
    return awaitedFreeBytes > 0 || disk.isPaused();
  }

  private void onSnapshotSaved(long index) {
    tooLargeIndex = 0;

    if (compactAfterSnapshot || isCompactionDue(index)) {
      compactionIndex = index;
      forcedIndex = requestedIndex;
    }
  }

  /**
   * Keeps the member running without a new snapshot. All members hold the same state, so halting
   * would stop the whole cluster, and the records could then never be deleted.
   */
  private void onSnapshotTooLarge(long index, SnapshotTooLargeException cause) {
    tooLargeIndex = index;
    log.error(
        "Cannot take a snapshot, because {}. The Raft log cannot be compacted. Reduce the number"
            + " of records. The next attempt starts when the log has grown by {} bytes.",
        cause.getMessage(),
        thresholdBytes);
    LogUnavailableException failure =
        new LogUnavailableException("no snapshot was taken, because " + cause.getMessage());
    removeCurrentWaiters().forEach(done -> done.completeExceptionally(failure));
  }

  private List<CompletableFuture<Void>> removeCurrentWaiters() {
    List<CompletableFuture<Void>> removed = List.copyOf(currentWaiters);
    currentWaiters.clear();
    return removed;
  }

  /**
   * Starts to delete the obsolete segments that no follower needs, and returns whether there are
   * any.
   */
  private boolean compactLog() {
    long needed =
        Math.min(compactionIndex, Math.max(forcedIndex, firstIndexNeededByFollowers.getAsLong()));
    long index =
        mayRetain(
                segments.bytesBetween(needed, compactionIndex),
                // The reserve is for this member's own log, and not for its followers.
                space.directory().toFile().getUsableSpace(),
                space.minFreeBytes(),
                store.bytes())
            ? needed
            : compactionIndex;
    if (segments.bytesBetween(0, index) == 0) {
      return false;
    }
    String failure = "cannot delete the log segments before index " + index;
    try {
      List<Path> files = segments.compact(index);
      runStep(
          writer,
          failure,
          () -> {
            for (Path file : files) {
              Files.deleteIfExists(file);
            }
            AtomicFile.syncDirectory(space.directory());
            return () -> {};
          });
      return true;
    } catch (IOException e) {
      throw halt.haltForFailedWrite(failure + ": " + e, e);
    }
  }

  /**
   * Returns whether obsolete segments may stay for a follower. They may take half of the space that
   * is needed neither for the next snapshot nor to avoid the warning about low disk space.
   */
  static boolean mayRetain(
      long retainedBytes, long freeBytes, long minFreeBytes, long snapshotBytes) {
    return retainedBytes
        <= Math.min(MAX_RETAINED_BYTES, freeBytes - 2 * minFreeBytes - snapshotBytes);
  }

  private Runnable scrub(List<SegmentStore.SegmentRange> ranges) {
    long index = store.index();
    if (index != 0) {
      try (SnapshotFile snapshot = store.open()) {
        int unused = snapshot.verify();
      } catch (IOException e) {
        store.reportDamage(index, e);
      }
    }
    for (SegmentStore.SegmentRange range : ranges) {
      String problem = segments.findDamage(range);
      if (problem != null) {
        return () -> {
          // A snapshot from the leader may have replaced the log meanwhile.
          if (range.lastIndex() >= segments.firstIndex()) {
            SegmentedRaftLog.of(context).onDamage(range.lastIndex(), problem);
          }
        };
      }
    }
    return () -> {};
  }

  /** Runs a step on another thread, and halts the member if it fails. */
  private void runStep(Executor thread, String failure, Step step) {
    busy = true;
    executeUnlessStopped(
        () -> {
          try {
            halt.throwIfHalted();
            Runnable next = step.run();
            executeUnlessStopped(
                () -> {
                  busy = false;
                  next.run();
                  tick(System.nanoTime());
                },
                context.getThreadContext());
          } catch (IOException | UncheckedIOException e) {
            FatalErrorHandler.HaltedError unused = halt.haltForFailedWrite(failure + ": " + e, e);
          } catch (RuntimeException | Error e) {
            FatalErrorHandler.HaltedError unused = halt.halt(failure + ": " + e, e);
          }
        },
        thread);
  }

  private static void executeUnlessStopped(Runnable task, Executor executor) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("Abandoning the snapshot because the Raft log is closed.", e);
    }
  }
}
