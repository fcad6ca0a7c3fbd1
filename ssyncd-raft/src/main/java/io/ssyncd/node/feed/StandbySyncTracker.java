package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.internal.FollowedSinks;
import io.ssyncd.node.runtime.CancellableTask;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Tracks a follower's periodic writes (standby sync) of one farm or record kind to the proxy or the
 * kernel: what has changed since the last write, and when the next write is due.
 *
 * <p>The thread that applies log entries writes or records changes, and any thread may read the
 * status. All other methods run on the node thread.
 */
final class StandbySyncTracker {

  /**
   * The maximum number of changed tables or maps that are tracked individually. If more have
   * changed, the next write also covers the unchanged ones.
   */
  private static final int MAX_DIRTY_SCOPES = 256;

  /**
   * How often a follower compares all its kernel tables with the replicated state, to detect
   * changes made by other programs.
   */
  private static final Duration FULL_SYNC_INTERVAL = Duration.ofMinutes(1);

  private final MemberRuntime runtime;
  private final LocalFeed local;
  private final Backoff retry;

  private final Set<Scope> dirtyScopes = new TreeSet<>();
  private boolean fullSyncNeeded = true;

  /**
   * The number of applied log entries that changed the records of this farm or record kind. The
   * proxy or the kernel is outdated while this count exceeds {@link #writtenChangeCount}. The count
   * starts at 1, because both count as outdated before the first write.
   */
  private long changeCount = 1;

  private long writtenChangeCount;

  /**
   * When a write of all records became necessary, or null. Such a write is necessary at startup,
   * and after the proxy or the kernel has lost its records.
   */
  private @Nullable Long unsyncedSinceNanos;

  /** Whether the sink has requested a write since the last one started. */
  private boolean writeRequested;

  private boolean mayHaveHeldVip;
  private long changeCountAtWriteStart;

  private long lastWriteEndNanos;

  /**
   * The delay from {@link #lastWriteEndNanos} until the next attempt, or null if the last write
   * succeeded. The configured interval applies then.
   */
  private @Nullable Duration retryDelay = Duration.ZERO;

  private long lastFullSyncNanos;
  private long writes;
  private long records;
  private volatile @Nullable CancellableTask<?> write;

  /**
   * The total number of session changes that clients had caused in the local Pound at the last call
   * of {@link #hasRecentTraffic}.
   */
  private long traffic;

  private @Nullable Long trafficNanos;

  /**
   * Its first write covers all records.
   *
   * @param retry the backoff after failed writes
   */
  StandbySyncTracker(MemberRuntime runtime, LocalFeed local, Backoff retry) {
    this.runtime = runtime;
    this.unsyncedSinceNanos = runtime.nanoTime();
    this.lastWriteEndNanos = runtime.nanoTime();
    this.lastFullSyncNanos = runtime.nanoTime();
    this.local = local;
    this.retry = retry;
  }

  Feed feed() {
    return local.feed();
  }

  LocalFeed localFeed() {
    return local;
  }

  /**
   * Records that a log entry changed the given farms, tables or maps. An empty set means all of
   * them.
   */
  synchronized void onReplicatedRecordsChanged(Set<Scope> scopes) {
    changeCount++;
    fullSyncNeeded |= scopes.isEmpty();
    markScopesDirty(scopes);
  }

  /**
   * Records that the given farms, tables or maps lost their local contents and must be rewritten.
   */
  synchronized void onLocalRecordsLost(Set<Scope> scopes, long nowNanos) {
    if (!scopes.isEmpty()) {
      // Count at least one change as unwritten, so that the status shows a lag until the lost
      // records have been written to the proxy or the kernel again.
      changeCount += changeCount == writtenChangeCount ? 1 : 0;
      unsyncedSinceNanos = Objects.requireNonNullElse(unsyncedSinceNanos, nowNanos);
      markScopesDirty(scopes);
    }
  }

  /** Schedules a write when the VIP leaves, because HAProxy keeps doubtful entries until then. */
  synchronized void onVipObserved(boolean mayHoldVip) {
    fullSyncNeeded |=
        mayHaveHeldVip
            && !mayHoldVip
            && feed().kind().isHeldByProcess()
            && !feed().kind().isProxy();
    mayHaveHeldVip = mayHoldVip;
  }

  /** Records the sink's request for a write of all records. A running write does not serve it. */
  synchronized void onWriteRequested() {
    fullSyncNeeded = true;
    writeRequested = true;
  }

  /**
   * Returns whether a new proxy process needs the write that the sink requested, and that write can
   * start. Each request permits one attempt, so a failing write is not repeated in a loop.
   */
  boolean isNewProxyWaitingForWrite() {
    return writeRequested && !isWriting() && local.isProxyEmptyAfterRestart();
  }

  /** Thread-safe. */
  boolean isWriting() {
    return write != null;
  }

  private void markScopesDirty(Set<Scope> scopes) {
    dirtyScopes.addAll(scopes);
    fullSyncNeeded |= dirtyScopes.size() > MAX_DIRTY_SCOPES;
    if (fullSyncNeeded) {
      dirtyScopes.clear();
    }
  }

  synchronized long unwrittenLogEntryCount() {
    return changeCount - writtenChangeCount;
  }

  /**
   * Returns whether the proxy has not been written since it started, or since this member became a
   * follower.
   */
  boolean needsInitialProxyWrite() {
    return feed().kind().isHeldByProcess()
        && (standbySyncStatus().writes() == 0 || local.isProxyEmptyAfterRestart());
  }

  /**
   * Returns whether changes are pending and the next write may start now.
   *
   * @param interval the pause after a successful write. A growing backlog ends a short pause early.
   */
  synchronized boolean isWriteDue(long nowNanos, Duration interval) {
    // Compare kernel tables in full at regular intervals. Pound is exempt, because reading all its
    // sessions is expensive.
    fullSyncNeeded |=
        nowNanos - lastFullSyncNanos >= FULL_SYNC_INTERVAL.toNanos() && !feed().kind().isProxy();
    Duration pause = retryDelay == null ? interval : retryDelay;
    boolean mayWriteEarly = retryDelay == null && interval.compareTo(Readiness.MAX_DELAY) <= 0;
    boolean due =
        pause.isZero()
            || nowNanos - lastWriteEndNanos >= pause.toNanos()
            || (mayWriteEarly && local.backlog().shouldWriteBacklogEarly());
    return write == null && due && (fullSyncNeeded || !dirtyScopes.isEmpty());
  }

  /** Starts a write of the pending changes and resets the set of pending changes. */
  CancellableTask<List<ScopeReport>> startWrite(
      TableView table, WriteOrder.Fence abortCheck, boolean proxyMayHaveClients) {
    Set<Scope> scopes;
    synchronized (this) {
      scopes = fullSyncNeeded ? Set.of() : Set.copyOf(dirtyScopes);
      changeCountAtWriteStart = changeCount;
      dirtyScopes.clear();
      fullSyncNeeded = false;
      writeRequested = false;
    }
    lastFullSyncNanos = scopes.isEmpty() ? runtime.nanoTime() : lastFullSyncNanos;
    WriteOrder order =
        proxyMayHaveClients
            ? WriteOrder.ofStandbySyncToLiveProxy(table, scopes, abortCheck)
            : WriteOrder.ofStandbySync(table, scopes, abortCheck);
    CancellableTask<List<ScopeReport>> now =
        local.writer().enqueueWriteToProxyOrKernel(order, FeedWriter.WriteTrigger.STANDBY_SYNC);
    write = now;
    return now;
  }

  /**
   * Writes the changes of one log entry on the calling thread, if all earlier changes are written
   * and the sink can do so without blocking. Returns false if the caller must record the changes.
   */
  synchronized boolean tryWriteWithoutBlocking(WriteOrder order) {
    if (isWriting() || fullSyncNeeded || unwrittenLogEntryCount() > 0) {
      return false;
    }
    Optional<List<ScopeReport>> reports = local.writer().tryWriteWithoutBlocking(order);
    if (reports.isEmpty()) {
      return false;
    }
    if (local.health().describeRecordsThatFailedToRestore() != null) {
      // The status must show a lag while records are missing.
      changeCount++;
    }
    countWrite(reports.get());
    lastWriteEndNanos = runtime.nanoTime();
    return true;
  }

  private void countWrite(List<ScopeReport> reports) {
    writes++;
    for (ScopeReport report : reports) {
      records += report.applied() + report.removed();
    }
  }

  /** Cancels the running write, if any. Thread-safe. */
  void cancelWrite() {
    CancellableTask<?> now = write;
    if (now != null) {
      now.cancel();
    }
  }

  /**
   * Records that this member stopped a write. A write of all records is then due at once. A backoff
   * would withhold changes unnoticed, because a cancellation does not lower the member's readiness.
   */
  synchronized void onWriteCancelled() {
    write = null;
    fullSyncNeeded = true;
    retryDelay = Duration.ZERO;
  }

  /**
   * Records the end of a write and schedules the next one.
   *
   * @param reports the write's results, or null if it failed. After null, the next write covers all
   *     records.
   */
  synchronized void onWriteEnded(@Nullable List<ScopeReport> reports) {
    write = null;
    if (reports == null) {
      fullSyncNeeded = true;
    } else {
      // Mark the changes as written only if the proxy or the kernel accepted all records. Otherwise
      // the status would show no lag although records are missing.
      writtenChangeCount =
          local.health().describeRecordsThatFailedToRestore() == null
              ? changeCountAtWriteStart
              : writtenChangeCount;
      unsyncedSinceNanos = null;
      countWrite(reports);
      retry.reset();
    }
    retryDelay = reports == null ? retry.nextDelay() : null;
    lastWriteEndNanos = runtime.nanoTime();
  }

  /**
   * Returns whether clients have changed a session in the local Pound within {@code window}.
   *
   * @param clientEventCount the total number of such changes so far, which is stored for comparison
   *     with the next call
   */
  boolean hasRecentTraffic(long clientEventCount, long nowNanos, Duration window) {
    if (trafficNanos == null || clientEventCount != traffic) {
      // On the first call, only store the event count as a baseline. Events counted so far occurred
      // before this member became a follower, and so are not recent traffic.
      boolean first = trafficNanos == null;
      trafficNanos = first ? nowNanos - window.toNanos() : nowNanos;
      traffic = clientEventCount;
    }
    return nowNanos - trafficNanos < window.toNanos();
  }

  /**
   * Returns how long the proxy or the kernel has been waiting for a write of all records, as is
   * needed at startup and after its records were lost.
   */
  synchronized Duration initialSyncWait(long nowNanos) {
    return Duration.ofNanos(unsyncedSinceNanos == null ? 0 : nowNanos - unsyncedSinceNanos);
  }

  /** Returns the standby sync status for display. Thread-safe. */
  synchronized FollowedSinks.Sink standbySyncStatus() {
    return new FollowedSinks.Sink(local.feed(), unwrittenLogEntryCount(), writes, records);
  }
}
