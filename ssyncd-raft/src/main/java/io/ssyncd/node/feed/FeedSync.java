package io.ssyncd.node.feed;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.feed.FeedWriter.WriteTrigger;
import io.ssyncd.node.feed.WritePolicy.Action;
import io.ssyncd.node.runtime.CancellableTask;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The one loop that writes replicated records to a proxy or a group of kernel tables.
 *
 * <p><b>While the feed differs from the replica, this loop has work, in every role.</b> Applied
 * entries, forwarded records, restarts, flushes, requests and failed writes only mark the feed as
 * dirty. A write takes the marks when it starts, and returns them unless it succeeds. Each role
 * begins with a write of all records, so no mark has to survive a role change. {@link WritePolicy}
 * says which kind of write may run, and this class only spaces the writes.
 *
 * <p>A successful write raises {@link #syncedIndex} to the last entry that it had to cover, and a
 * loss of the local records resets it. A leader reads the feed only while that index has reached
 * its term's first entry, so it never replicates a loss as deletions.
 *
 * <p>The marks and indexes are guarded by this object, because the thread that applies the log sets
 * them. All else is confined to the node thread.
 */
final class FeedSync {
  private static final Logger log = LoggerFactory.getLogger(FeedSync.class);
  private static final long NOT_SYNCED = -1;

  /** If more tables have changed, the next write also covers the unchanged ones. */
  private static final int MAX_DIRTY_SCOPES = 256;

  /** How often a standby looks for changes by other programs. Pound is too expensive to read. */
  private static final Duration FULL_SYNC_INTERVAL = Duration.ofMinutes(1);

  /** Pound counts as serving clients for this long after one has changed a session. */
  static final Duration SERVING_GRACE_PERIOD = Duration.ofSeconds(5);

  /** The restart backoff is reset after the proxy has run this long. */
  private static final Duration STABLE_PROXY_UPTIME = Duration.ofMinutes(1);

  private final FeedSyncs member;
  private final MemberRuntime runtime;
  private final LocalFeed local;
  private final Kind kind;

  private final Set<Scope> dirtyScopes = new TreeSet<>();
  private boolean allDirty = true;

  /** The sink's request for a write. A running write does not serve it. */
  private boolean requested;

  private long requiredIndex;
  private volatile long syncedIndex = NOT_SYNCED;

  /** Counts the rounds and the losses, which void the running write's result. */
  private long generation;

  private final StandbyProgress progress;
  private volatile @Nullable Write running;

  /** Whether standby sync has begun, so that applied entries leave marks. */
  private volatile boolean following;

  private volatile boolean maySync;
  private Action action = Action.WAIT_FOR_CATCH_UP;
  private @Nullable Leading leading;

  /** When this feed's turn came in the current round, or null. */
  private @Nullable Long turnNanos;

  private boolean attempted;
  private boolean succeeded;
  private boolean proxyWasEmpty;
  private long lastFullSyncNanos;
  private long lastEndNanos;
  private WriteTrigger lastTrigger = WriteTrigger.STANDBY_SYNC;

  /** Replaces the usual pause after the last write; null if that applies. */
  private @Nullable Duration delay = Duration.ZERO;

  private Backoff retry;

  /** The state of one leader term. */
  private final class Leading {
    final LeaderTerm term;
    final Supplier<CompletableFuture<Void>> changesCommitted;
    final ForwardedRecords forwarded = new ForwardedRecords(runtime, local);
    final Backoff restarts = new Backoff(member.tuning.sinkRetry(), Duration.ofSeconds(10));
    @Nullable Long lastRestartNanos;
    boolean awaitsCommits;
    boolean mismatched;

    /** Keeps a proxy that always looks empty from being restored in a loop. */
    boolean proxyWasFilled;

    Leading(LeaderTerm term, Supplier<CompletableFuture<Void>> changesCommitted) {
      this.term = term;
      this.changesCommitted = changesCommitted;
    }
  }

  /** One running write, and the fence of a standby's. */
  private final class Write implements WriteOrder.Fence {
    final Action purpose;
    final long startNanos = runtime.nanoTime();
    final long coveredIndex = requiredIndex;
    final long startGeneration = generation;
    final long changeCount = progress.changeCount();
    final long trafficAtStart = local.countChangesCausedByClients();
    final boolean fillsProxy;
    volatile @Nullable CancellableTask<List<ScopeReport>> task;
    volatile boolean fenced;

    Write(Action purpose) {
      this.purpose = purpose;
      this.fillsProxy =
          kind.isHeldByProcess() && (progress.isFirstWrite() || local.isProxyEmptyAfterRestart());
    }

    /** During a write to an idle Pound, the sessions of a client would go unreported. */
    @Override
    public boolean holds() {
      boolean disturbed =
          purpose == Action.SYNC_IDLE
              && kind.isProxy()
              && local.countChangesCausedByClients() != trafficAtStart;
      fenced |= !maySync || disturbed;
      return maySync && !disturbed;
    }

    @Override
    public String why() {
      return maySync
          ? "this host is receiving client traffic"
          : "this member no longer follows a leader";
    }

    void cancel() {
      CancellableTask<?> started = task;
      if (started != null) {
        started.cancel();
      }
    }
  }

  FeedSync(FeedSyncs member, LocalFeed local) {
    this.member = member;
    this.runtime = member.runtime;
    this.local = local;
    this.kind = local.feed().kind();
    this.progress = new StandbyProgress(local);
    this.retry = member.newBackoff(lastTrigger);
    this.lastEndNanos = runtime.nanoTime();
  }

  LocalFeed local() {
    return local;
  }

  /** Returns null unless standby sync has begun. Thread-safe. */
  @Nullable StandbyProgress progress() {
    return following ? progress : null;
  }

  /**
   * Returns whether the feed has all records up to the last entry that concerns it. For a leader,
   * that is its term's first entry, because the later records come from its own feeds.
   */
  synchronized boolean isInSync() {
    return leading != null
        ? isPromoted()
        : syncedIndex >= requiredIndex && !(following && allDirty);
  }

  boolean isPromoted() {
    return leading != null && syncedIndex >= leading.term.firstEntryIndex();
  }

  // ---- Events ----

  /**
   * Marks the tables that an entry has changed, or writes them at once. Thread-safe.
   *
   * @param scopes empty for all
   * @param mayWrite whether the caller's thread may write if that does not block
   * @return whether the loop must run
   */
  synchronized boolean onChanged(long index, Set<Scope> scopes, boolean mayWrite) {
    if (!following) {
      return false;
    }
    boolean clean = running == null && !allDirty && !requested && progress.lag() == 0;
    requiredIndex = Math.max(requiredIndex, index);
    boolean onCommit = maySync && member.pause(kind).isZero();
    if (mayWrite && clean && onCommit && member.isExemptFromCpuLimit(local) && tryWrite(scopes)) {
      syncedIndex = requiredIndex;
      return false;
    }
    progress.onChanged();
    markDirty(scopes);
    // The end of a running write starts the next one.
    return onCommit && running == null;
  }

  private boolean tryWrite(Set<Scope> scopes) {
    long cpuNanos = runtime.threadCpuNanos();
    Optional<List<ScopeReport>> reports =
        local
            .writer()
            .tryWriteWithoutBlocking(
                member.mayReceiveClients()
                    ? WriteOrder.ofStandbySyncToLiveProxy(member.table, scopes, () -> maySync)
                    : WriteOrder.ofStandbySync(member.table, scopes, () -> maySync));
    member
        .budget()
        .recordUsageWithoutPause(runtime.threadCpuNanos() - cpuNanos, runtime.nanoTime());
    if (reports.isPresent()) {
      progress.onChanged();
      progress.onWritten(progress.changeCount(), reports.get());
    }
    return reports.isPresent();
  }

  private synchronized void markDirty(Set<Scope> scopes) {
    dirtyScopes.addAll(scopes);
    allDirty |= scopes.isEmpty() || dirtyScopes.size() > MAX_DIRTY_SCOPES;
    if (allDirty) {
      dirtyScopes.clear();
    }
  }

  synchronized void onWriteRequested() {
    requested = true;
  }

  /** Queues the keys of records that came from elsewhere, if this member leads. */
  boolean onForwarded(Collection<SessionKey> keys) {
    if (leading != null && !following) {
      leading.forwarded.add(keys);
    }
    return leading != null && !following;
  }

  boolean isForwardingQueueFull() {
    return leading != null && leading.forwarded.isFull();
  }

  long countUnwrittenForwardedRecords() {
    return leading == null ? 0 : leading.forwarded.countUnwritten();
  }

  /** Records that the proxy or the kernel may lack any record of the given tables, or of all. */
  private void onLost(Set<Scope> scopes) {
    local.stopIngest();
    synchronized (this) {
      generation++;
      syncedIndex = NOT_SYNCED;
      markDirty(scopes);
    }
  }

  /** The leader's queued changes are committed first, because the write must include them. */
  void onProxyRestarted() {
    Leading term = leading;
    if (term == null || !isPromoted()) {
      return;
    }
    if (kind.isHeldByProcess()) {
      log.info(
          "{}: The proxy may have lost its sessions. Restoring the replicated ones.", local.feed());
    }
    onLost(Set.of());
    local.backlog().markAllRecordsUnwritten();
    retry.reset();
    delay = Duration.ZERO;
    long now = runtime.nanoTime();
    Long last = term.lastRestartNanos;
    term.lastRestartNanos = now;
    boolean wasStable = last == null || now - last > STABLE_PROXY_UPTIME.toNanos();
    if (wasStable) {
      term.restarts.reset();
    }
    Duration pause = wasStable ? Duration.ZERO : term.restarts.nextDelay();
    term.awaitsCommits = true;
    Runnable release =
        () -> {
          term.awaitsCommits = false;
          member.run();
        };
    var unused =
        runtime
            .completeOnTimeout(term.changesCommitted.get(), null, member.tuning.drainTimeout())
            .thenRun(() -> member.loop.schedule(pause, release));
    member.onProgress();
  }

  /** Repeats the promotion, which has a backoff, because the source could not start. */
  void onSourceFailed() {
    onLost(Set.of());
    lastEndNanos = runtime.nanoTime();
    delay = member.tuning.sinkRetryMax();
    member.runBy(lastEndNanos + delay.toNanos());
  }

  /** Makes this feed wait for its turn, and then for a write of all records. */
  void beginRound() {
    turnNanos = null;
    attempted = false;
    succeeded = false;
    delay = Duration.ZERO;
    synchronized (this) {
      generation++;
      markDirty(Set.of());
    }
  }

  /**
   * @param changesCommitted its future completes when the feed's queued changes are committed
   */
  void beginTerm(LeaderTerm term, Supplier<CompletableFuture<Void>> changesCommitted) {
    leading = new Leading(term, changesCommitted);
    retry.reset();
    beginRound();
    onLost(Set.of());
    synchronized (this) {
      requiredIndex = Math.max(requiredIndex, term.firstEntryIndex());
    }
  }

  /** The future completes when the term's write has ended. */
  CompletableFuture<?> endTerm() {
    leading = null;
    local.health().onPromotionCancelled();
    Write write = running;
    CancellableTask<?> task = write == null || !write.purpose.needsTerm() ? null : write.task;
    if (task == null) {
      return CompletableFuture.completedFuture(null);
    }
    task.cancel();
    return task.result().handle((reports, error) -> null);
  }

  /** Stops standby sync, so that it cannot delay a promotion. Thread-safe. */
  void fence() {
    maySync = false;
    Write write = running;
    if (write != null && write.purpose.isStandbySync()) {
      write.cancel();
    }
  }

  /** Ends standby sync until {@link WritePolicy} permits it again. */
  void stopFollowing() {
    fence();
    following = false;
    progress.forgetTraffic();
  }

  /** Looks for losses that no event reports. Call several times a second, after {@link #decide}. */
  void poll() {
    long now = runtime.nanoTime();
    if (action.isStandbySync()) {
      if (!kind.isProxy() && now - lastFullSyncNanos >= FULL_SYNC_INTERVAL.toNanos()) {
        markDirty(Set.of());
      }
      pollFlushedTables();
    } else if (action == Action.RESTORE_ALONE && running == null) {
      boolean empty = local.isProxyEmptyAfterRestart();
      delay = empty && !proxyWasEmpty ? Duration.ZERO : delay;
      proxyWasEmpty = empty;
      if (empty) {
        markDirty(Set.of());
      }
      pollFlushedTables();
    } else if (leading != null && isPromoted() && kind.isProxy()) {
      pollRestart(leading);
    } else if (action == Action.SYNC_AS_LEADER
        && running == null
        && !kind.isHeldByProcess()
        && !member.mayHoldVip()) {
      // The source is paused, so it reports no flush.
      pollFlushedTables();
    }
  }

  /** A restarted Pound counts as flushed until its write has ended. */
  private void pollFlushedTables() {
    Set<Scope> flushed =
        kind.isProxy() && running != null ? Set.of() : local.pollExternallyFlushedScopes();
    if (!flushed.isEmpty()) {
      progress.onLost(runtime.nanoTime());
      onLost(flushed);
    }
  }

  /**
   * A paused source reports no restart, and a write of forwarded sessions can fill the new process
   * before a running source sees it.
   */
  private void pollRestart(Leading term) {
    boolean empty = local.isProxyEmptyAfterRestart();
    if (!empty && !local.backlog().awaitsRefill()) {
      term.proxyWasFilled = true;
    } else if (term.proxyWasFilled && !(empty && local.isIngesting())) {
      term.proxyWasFilled = false;
      onProxyRestarted();
    }
  }

  // ---- The loop ----

  /**
   * @param earlierKindsDone whether no feed of an earlier record kind {@link #delaysLaterKinds}
   */
  void decide(WritePolicy.Member situation, boolean earlierKindsDone) {
    long now = runtime.nanoTime();
    boolean activeActive = local.isActiveActive();
    boolean standbySync = member.keeps(local);
    action =
        member.policy.decide(
            situation,
            new WritePolicy.Destination(
                activeActive,
                standbySync,
                kind.isProxy()
                    ? progress.hasRecentTraffic(now) || member.mayPoundHaveClients(now)
                    : member.mayReceiveClients(),
                isPromoted(),
                earlierKindsDone || turnNanos != null,
                kind.supportsActiveActive() && local.isProxyEmptyAfterRestart()));
    proxyWasEmpty &= action == Action.RESTORE_ALONE;
    if (turnNanos == null && (action == Action.PROMOTE || action == Action.RESTORE_ALONE)) {
      turnNanos = now;
    }
    if (action.isStandbySync() && !following) {
      synchronized (this) {
        following = true;
        allDirty = true;
        syncedIndex = leading == null ? NOT_SYNCED : syncedIndex;
      }
      if (leading != null && !leading.forwarded.take().isEmpty()) {
        local.onRecordsChanged(List.of());
      }
      progress.begin(now);
      retry.reset();
      delay = Duration.ZERO;
    }
    maySync = action.isStandbySync() || (following && activeActive && action == Action.PROMOTE);
  }

  boolean needsLastKnownReplica() {
    return action == Action.RESTORE_ALONE;
  }

  /** A slow write delays the later kinds by at most {@code promotion.deadline}. */
  boolean delaysLaterKinds() {
    return !attempted
        && (action == Action.PROMOTE || action == Action.RESTORE_ALONE)
        && turnNanos != null
        && runtime.nanoTime() - turnNanos <= member.policy.deadline().toNanos();
  }

  /** Returns whether a write has ended or failed in this round. */
  boolean wasAttempted() {
    return attempted;
  }

  /** Returns whether a write has succeeded in this round. */
  boolean hasSucceeded() {
    return succeeded;
  }

  /** Starts the next write, if there is work that is due. Call after {@link #decide}. */
  void advance() {
    Leading term = leading;
    if (running != null || !action.writes()) {
      return;
    }
    if (action.isStandbySync()) {
      advanceStandbySync();
    } else if (term == null || action == Action.RESTORE_ALONE) {
      // A request is ignored, because the write would undo an operator's "clear table".
      boolean dirty = isDirty() || (term != null && term.forwarded.countUnwritten() > 0);
      if (dirty && member.hasLastKnownRecords() && isDue(member.tuning.transferPause())) {
        start(action);
      }
    } else if (action == Action.PROMOTE) {
      if (isRequested() || (!term.awaitsCommits && isDue(Duration.ZERO))) {
        start(action);
      }
    } else if (term.forwarded.mayWrite() && isDue(Duration.ZERO)) {
      startForwarded(term);
    } else if (isRequested() || (isDirty() && isDue(Duration.ZERO))) {
      start(action);
    }
  }

  private void advanceStandbySync() {
    Duration interval = member.pause(kind);
    if (isRequested() && local.isProxyEmptyAfterRestart()) {
      // Each request permits one attempt, so a failing write is not repeated in a loop.
      start(kind.isProxy() ? Action.SYNC_LIVE : action);
    } else if ((isDirty() || isRequested())
        && isDue(
            interval.compareTo(Readiness.MAX_DELAY) <= 0
                    && local.backlog().shouldWriteBacklogEarly()
                ? Duration.ZERO
                : interval)
        && (member.isExemptFromCpuLimit(local)
            || member.budget().mayStartNextTask(runtime.nanoTime()))) {
      start(action);
    }
  }

  private synchronized boolean isDirty() {
    return allDirty || !dirtyScopes.isEmpty();
  }

  private synchronized boolean isRequested() {
    return requested;
  }

  /** Sets the timer if the pause has not passed. One role's backoff does not delay another. */
  private boolean isDue(Duration usualPause) {
    if (triggerOf(action) != lastTrigger) {
      return true;
    }
    long dueNanos = lastEndNanos + Objects.requireNonNullElse(delay, usualPause).toNanos();
    if (dueNanos - runtime.nanoTime() > 0) {
      member.runBy(dueNanos);
      return false;
    }
    return true;
  }

  private static WriteTrigger triggerOf(Action action) {
    return action.needsTerm()
        ? WriteTrigger.PROMOTION
        : action == Action.RESTORE_ALONE ? WriteTrigger.OPERATOR : WriteTrigger.STANDBY_SYNC;
  }

  private void start(Action purpose) {
    Write write;
    Set<Scope> scopes;
    synchronized (this) {
      write = new Write(purpose);
      boolean partial = purpose.isStandbySync() && !allDirty && !requested;
      scopes = partial ? Set.copyOf(dirtyScopes) : Set.of();
      dirtyScopes.clear();
      allDirty = false;
      requested &= purpose == Action.RESTORE_ALONE;
      running = write;
    }
    lastFullSyncNanos = scopes.isEmpty() ? write.startNanos : lastFullSyncNanos;
    if (purpose == Action.RESTORE_ALONE && leading != null) {
      Set<SessionKey> unused = leading.forwarded.take();
    }
    CancellableTask<List<ScopeReport>> task =
        local
            .writer()
            .enqueueWriteToProxyOrKernel(
                orderFor(write, scopes),
                purpose == Action.SYNC_AS_LEADER ? WriteTrigger.STANDBY_SYNC : triggerOf(purpose));
    write.task = task;
    if (purpose.isStandbySync() && !maySync) {
      // The thread that handled the role change could not see the write yet.
      task.cancel();
    }
    var unused =
        task.result()
            .whenComplete(
                (reports, error) -> member.loop.execute(() -> onEnded(write, task, reports)));
  }

  private WriteOrder orderFor(Write write, Set<Scope> scopes) {
    TableView table = member.table;
    return switch (write.purpose) {
      case PROMOTE -> WriteOrder.ofPromotion(table, Objects.requireNonNull(leading).term);
      case SYNC_AS_LEADER ->
          WriteOrder.ofStandbySyncToLiveProxy(table, scopes, Objects.requireNonNull(leading).term);
      case SYNC_LIVE -> WriteOrder.ofStandbySyncToLiveProxy(table, scopes, write);
      case SYNC_IDLE -> WriteOrder.ofStandbySync(table, scopes, write);
      default -> WriteOrder.ofOperatorRequest(member.lastKnown, scopes, WriteOrder.Fence.NONE);
    };
  }

  private void onEnded(Write write, CancellableTask<?> task, @Nullable List<ScopeReport> reports) {
    Leading term = leading;
    boolean wasPromoted = isPromoted();
    boolean current = write.startGeneration == generation;
    boolean cancelled = reports == null && (task.isCancelled() || write.fenced);
    boolean complete = reports != null;
    if (term != null && current && write.purpose == Action.PROMOTE && !term.mismatched) {
      // A difference in the read-back gets one more attempt.
      term.mismatched = reports != null && Lists.any(reports, each -> each.mismatched() > 0);
      complete &= !term.mismatched;
    }
    if (write.purpose.isStandbySync()) {
      // The pause after filling a large proxy would leave it without new sessions for minutes.
      if (member.isExemptFromCpuLimit(local) || (write.fillsProxy && complete)) {
        member.budget().recordUsageWithoutPause(task.cpuNanos(), runtime.nanoTime());
      } else {
        member.budget().recordUsage(task.cpuNanos(), runtime.nanoTime());
      }
    }
    synchronized (this) {
      allDirty |= !complete;
      if (complete && current && (term == null || write.purpose != Action.RESTORE_ALONE)) {
        syncedIndex = write.coveredIndex;
      }
      if (reports != null) {
        progress.onWritten(write.changeCount, reports);
      }
      running = null;
    }
    attempted |= current && !cancelled;
    succeeded |= current && complete;
    // A cancellation does not lower the readiness, so a backoff would withhold changes unnoticed.
    pauseAfter(
        write, complete || cancelled || !current, complete && current ? null : Duration.ZERO);
    if (!write.purpose.isStandbySync() || wasPromoted != isPromoted() || member.isServingAlone()) {
      member.onProgress();
    }
    member.run();
  }

  private void pauseAfter(Write write, boolean succeeded, @Nullable Duration pause) {
    WriteTrigger trigger = triggerOf(write.purpose);
    if (succeeded || trigger != lastTrigger) {
      retry = member.newBackoff(trigger);
    }
    lastTrigger = trigger;
    lastEndNanos = runtime.nanoTime();
    delay = succeeded ? pause : retry.nextDelay();
  }

  /** Pauses for as long as the write took, which leaves half of the time to the proxy's source. */
  private void startForwarded(Leading term) {
    Write write;
    synchronized (this) {
      write = new Write(Action.SYNC_AS_LEADER);
      running = write;
    }
    var unused =
        term.forwarded
            .write(member.table, term.term, member.loop)
            .thenAccept(
                written -> {
                  running = null;
                  if (write.startGeneration == generation) {
                    pauseAfter(
                        write, written, Duration.ofNanos(runtime.nanoTime() - write.startNanos));
                  }
                  member.run();
                });
  }
}
