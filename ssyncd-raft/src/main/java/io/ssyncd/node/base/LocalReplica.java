package io.ssyncd.node.base;

import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.table.TableView;
import io.ssyncd.table.state.SessionTable;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells whether this member has caught up since its start, and provides the newest records that
 * this member has without a quorum.
 *
 * <p>A restarted member applies only the entries that it knows to be committed. The newest sessions
 * may be in the rest of its log, so this class builds a temporary copy from the stored snapshot and
 * the whole log. The copy is only written to, and compared with, the proxies and the kernel. Its
 * last entries may be uncommitted, so it can include sessions or deletions that a later leader
 * discards. Thread-safe.
 */
public final class LocalReplica {
  private static final Logger log = LoggerFactory.getLogger(LocalReplica.class);
  private static final Duration BARRIER_RETRY = Duration.ofMillis(250);
  private static final Duration BARRIER_TIMEOUT = Duration.ofSeconds(10);

  private final ReplicatedLog raft;
  private final SessionTable replicated;
  private final Set<Integer> serviceCodes;
  private final AtomicReference<@Nullable SessionTable> copy = new AtomicReference<>();

  private final MemberRuntime runtime;
  private final NodeLoop loop;
  private final ReplicaFreshness freshness;
  private volatile boolean logWasRead;
  private volatile long barrierIndex = Long.MAX_VALUE;
  private final AtomicLong firstOwnEntryIndex = new AtomicLong(Long.MAX_VALUE);

  /**
   * @param serviceCodes the codes of the other state machines in the log, which the copy omits
   */
  public LocalReplica(MemberContext context, Set<Integer> serviceCodes) {
    this.runtime = context.runtime();
    this.loop = context.loop();
    this.raft = context.raft();
    this.replicated = context.table();
    this.serviceCodes = serviceCodes;
    this.freshness = new ReplicaFreshness(runtime, context.directory());
  }

  public ReplicaFreshness freshness() {
    return freshness;
  }

  /**
   * Determines, through a Raft read barrier, which log entries were committed before this daemon
   * started. Those entries are only being replayed. Retries until the barrier succeeds. Call after
   * the log is open.
   *
   * @param onCaughtUp called once, on any thread
   */
  public void catchUp(Runnable onCaughtUp) {
    CompletableFuture<Long> barrier;
    try {
      barrier = raft.barrier();
    } catch (RuntimeException e) {
      barrier = CompletableFuture.failedFuture(e);
    }
    var unused =
        runtime
            .orTimeout(barrier.copy(), BARRIER_TIMEOUT)
            .whenComplete(
                (index, error) -> {
                  if (error == null) {
                    barrierIndex = index;
                    onCaughtUp.run();
                  } else {
                    loop.execute(() -> loop.schedule(BARRIER_RETRY, () -> catchUp(onCaughtUp)));
                  }
                });
  }

  /** Returns whether this member has applied the committed log once since its start. */
  public boolean isCaughtUp() {
    return barrierIndex != Long.MAX_VALUE;
  }

  /**
   * Returns whether an entry may be a replayed one. Any entry may, until the barrier succeeds or
   * this member leads.
   */
  public boolean mayBeReplayed(long index) {
    return index <= Math.min(barrierIndex, firstOwnEntryIndex.get());
  }

  /** Returns whether all entries that are applied from now on are new ones. */
  public boolean hasReplayEnded() {
    return !mayBeReplayed(Long.MAX_VALUE);
  }

  /** Call when this leader has applied the first entry of its term. No later entry is a replay. */
  public void onTermOpened(long index) {
    firstOwnEntryIndex.accumulateAndGet(index, Math::min);
  }

  /** Returns the temporary copy while it is ahead, and otherwise the replicated state. */
  public SessionTable lastKnown() {
    SessionTable loaded = copy.get();
    return loaded == null || isObsolete(loaded) ? replicated : loaded;
  }

  /** Applies the stored log to a new table, which the caller sees first. Blocks on disk I/O. */
  public SessionTable replayStoredLog(Consumer<SessionTable> prepare)
      throws IOException, InterruptedException {
    SessionTable loaded = SessionTable.omittingServices(serviceCodes);
    prepare.accept(loaded);
    raft.replayStoredEntries(loaded);
    return loaded;
  }

  /** Builds the copy if this member needs one, and returns whether it did. Blocks on disk I/O. */
  public synchronized boolean loadIfNeeded() throws IOException, InterruptedException {
    ReplicaState state = raft.replicaState();
    if (logWasRead
        || state == ReplicaState.FOLLOWING
        || state == ReplicaState.CUT_OFF
        || isCaughtUp()) {
      return false;
    }
    SessionTable loaded = replayStoredLog(empty -> {});
    boolean isAhead = !isObsolete(loaded);
    copy.set(isAhead ? loaded : null);
    logWasRead = true;
    if (!isAhead) {
      return false;
    }
    log.info(
        "This member has had no quorum since it started. It read {} records from its own Raft log,"
            + " up to entry {}.",
        loaded.counts().values().stream().mapToLong(Integer::longValue).sum(),
        loaded.appliedIndex());
    return true;
  }

  /**
   * Returns whether {@link #lastKnown} has all entries that this member had stored at its start.
   * Never blocks.
   */
  public boolean isComplete() {
    return logWasRead || isCaughtUp() || raft.replicaState() == ReplicaState.CUT_OFF;
  }

  /** Frees the copy once the replicated state has replaced it, and returns whether it did. */
  public boolean releaseIfObsolete() {
    SessionTable loaded = copy.get();
    return loaded != null && isObsolete(loaded) && copy.compareAndSet(loaded, null);
  }

  private boolean isObsolete(TableView loaded) {
    return isCaughtUp() || replicated.appliedIndex() >= loaded.appliedIndex();
  }
}
