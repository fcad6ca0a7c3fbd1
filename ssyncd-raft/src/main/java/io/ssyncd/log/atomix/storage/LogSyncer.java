package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Syncs the Raft log to disk before entries are acknowledged (Raft paper, Figure 2). All callers
 * that arrive during a sync share the next one (group commit). This class is needed because
 * Atomix's {@code flushOnCommit} has no effect.
 *
 * <p>Thread-safe.
 */
public final class LogSyncer {
  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  /**
   * An unchanged log is still synced this often, so that an idle member notices a hung or failed
   * disk. Such a sync writes no data.
   */
  private static final long IDLE_SYNC_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final @Nullable FsyncTarget disk;
  private final Executor thread;
  private final FatalErrorHandler halt;
  private final RaftLogEventCounters counters;
  private boolean dirty;
  private long lastSyncNanos = System.nanoTime();
  private long lastDurationNanos;
  private long previousDurationNanos;
  private @Nullable CompletableFuture<Void> running;
  private @Nullable CompletableFuture<Void> next;

  /** Syncs all previous log writes to disk, so that they survive a power failure. */
  @FunctionalInterface
  public interface FsyncTarget {
    void sync() throws IOException;

    /**
     * Syncs and reports the time to the monitor. A target that flushes several times overrides it.
     */
    default void sync(FlushMonitor flushes) throws IOException {
      flushes.measure(1, this::sync);
    }

    /**
     * Announces that the log is about to be truncated or reset, so the next sync must assume that
     * any segment has changed. Never called during a sync.
     */
    default void beforeTruncation() throws IOException {}

    /** Closes the files that are kept open between syncs. A later sync opens them again. */
    default void closeFiles() {}
  }

  /**
   * @param disk syncs the log segments, or null if fsync is disabled
   * @param thread runs the syncs, one at a time
   */
  public LogSyncer(
      @Nullable FsyncTarget disk,
      Executor thread,
      FatalErrorHandler halt,
      RaftLogEventCounters counters) {
    this.disk = disk;
    this.thread = thread;
    this.halt = halt;
    this.counters = counters;
    // Assume unsynced writes at startup, because the log writes of a previous process that was
    // killed may not have reached the disk.
    this.dirty = disk != null;
  }

  synchronized void markLogUnsynced() {
    dirty = disk != null;
  }

  /** Returns a future that completes when all log writes before this call are on disk. */
  public synchronized CompletableFuture<Void> whenSynced() {
    if (running == null && System.nanoTime() - lastSyncNanos > IDLE_SYNC_NANOS) {
      markLogUnsynced();
    }
    if (!dirty) {
      return running == null ? DONE : running;
    }
    CompletableFuture<Void> sharedSync = next;
    if (sharedSync == null) {
      sharedSync = new CompletableFuture<>();
      next = sharedSync;
      thread.execute(this::syncAndCompleteWaiters);
    }
    return sharedSync;
  }

  /**
   * Returns the shorter of the last two syncs, because a single slow sync is usually an outlier.
   */
  synchronized long expectedDurationNanos() {
    return Math.min(lastDurationNanos, previousDurationNanos);
  }

  private void syncAndCompleteWaiters() {
    CompletableFuture<Void> batch;
    synchronized (this) {
      batch = next;
      running = batch;
      next = null;
      dirty = false;
    }
    long startNanos = System.nanoTime();
    @Nullable Throwable error = syncAndReturnFailure();
    synchronized (this) {
      running = null;
      lastSyncNanos = System.nanoTime();
      previousDurationNanos = lastDurationNanos;
      lastDurationNanos = lastSyncNanos - startNanos;
      // After a failed fsync, keep the log marked as unsynced, so that no entry is acknowledged
      // before the member halts.
      dirty |= error != null;
    }
    if (batch == null) {
      return;
    }
    if (error == null) {
      batch.complete(null);
    } else {
      batch.completeExceptionally(error);
    }
  }

  private @Nullable Throwable syncAndReturnFailure() {
    FsyncTarget to = disk;
    try {
      halt.throwIfHalted();
      if (to != null) {
        to.sync();
        counters.syncs.increment();
      }
      return null;
    } catch (FatalErrorHandler.HaltedError e) {
      return e;
    } catch (IOException | RuntimeException e) {
      // Do not retry a failed fsync: the disk's content is unknown, and a second fsync could
      // falsely report success.
      return halt.haltForFailedWrite("cannot sync the Raft log to disk: " + e, e);
    }
  }
}
