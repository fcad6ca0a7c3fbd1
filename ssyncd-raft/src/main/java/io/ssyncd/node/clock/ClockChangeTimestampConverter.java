package io.ssyncd.node.clock;

import io.ssyncd.node.Intake;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Converts the timestamps of all replicated kernel records to a new leader's clock, and commits the
 * converted records to the Raft log. This happens before the leader replicates its own kernel
 * changes, so that all timestamps come from one clock. Runs on the node thread once per term, and
 * only if the new leader's clock differs from the previous leader's.
 */
public final class ClockChangeTimestampConverter {
  private static final Logger log = LoggerFactory.getLogger(ClockChangeTimestampConverter.class);

  private final MemberRuntime runtime;
  private final TableView table;
  private final LeaderClockOffset clock;
  private final LeaderTerm leaderTerm;
  private final Intake intake;
  private final Supplier<CompletableFuture<Void>> drained;
  private final NodeLoop loop;
  private @Nullable CompletableFuture<Void> currentRun;
  private volatile long stickShiftMs;
  private volatile boolean resumesSetBack;

  /**
   * @param table the replicated state, with timestamps not converted to this host's clock
   * @param intake the queue that submits this term's changes to the Raft log
   * @param drained supplies a future that completes when the queued changes are committed
   */
  public ClockChangeTimestampConverter(
      MemberRuntime runtime,
      TableView table,
      LeaderClockOffset clock,
      LeaderTerm leaderTerm,
      Intake intake,
      Supplier<CompletableFuture<Void>> drained,
      NodeLoop loop) {
    this.runtime = runtime;
    this.table = table;
    this.clock = clock;
    this.leaderTerm = leaderTerm;
    this.intake = intake;
    this.drained = drained;
    this.loop = loop;
  }

  public TableView replicatedStateInLocalTime() {
    return new ClockAdjustedTableView(runtime, table, clock::aheadMs);
  }

  /** Returns the offset that remains after the conversion, and applies to the leader's changes. */
  public long ingestAheadMs(Kind kind) {
    return kind.ignoresClockSteps() ? clock.aheadMs(kind) : 0;
  }

  /**
   * Returns whether this term must finish an earlier leader's conversion before it writes the stick
   * entries to its proxy, because the converted entries look expired until then.
   */
  public boolean mustPrecedeRestore() {
    return currentRun == null
        ? clock.stickTables.hasInterruptedSetBack()
        : resumesSetBack && !currentRun.isDone();
  }

  /** Returns whether this term's latest conversion moves the stick entries back by a clock step. */
  public boolean isSettingBackByAStep() {
    return stickShiftMs >= HostClock.LEAST_JUMP.toMillis();
  }

  /**
   * Makes this host's clock the reference for the timestamps, and converts them if it differs.
   *
   * @return a future that is already complete if the clocks agree. Otherwise it completes on the
   *     node thread when the converted records are committed or the term ends.
   */
  public CompletableFuture<Void> switchToLocalClock() {
    if (currentRun != null && !currentRun.isDone()) {
      return currentRun;
    }
    resumesSetBack = mustPrecedeRestore();
    stickShiftMs = currentRun == null ? clock.stickTables.beginTerm(table.epoch()) : 0;
    CompletableFuture<Void> done = new CompletableFuture<>();
    currentRun = done;
    long ahead = clock.aheadMs;

    List<SessionRecord> records = new ArrayList<>();
    for (Scope scope : table.counts().keySet()) {
      long shiftMs = scope.kind().ignoresClockSteps() ? stickShiftMs : ahead;
      // Overrides never expire, and a converted copy could overwrite a member's newer proposal.
      if (shiftMs != 0 && !scope.kind().isProxy() && !scope.kind().isOverride()) {
        // For a stick entry, refresh replaces this copy with one of the latest version.
        table.records(scope).forEach(record -> records.add(record.later(-shiftMs)));
      }
    }
    if (ahead == 0 && records.isEmpty()) {
      finish(done);
      return done;
    }
    log.info(
        "The timestamps of {} records are {} ms ahead of this host's clock. Correcting the"
            + " timestamps and replicating the records again.",
        records.size(),
        ahead == 0 ? stickShiftMs : ahead);
    submit(records, done);
    return done;
  }

  /**
   * Returns the version of a queued record that enters a batch. Members keep changing stick entries
   * during a conversion by less than a step, so the queued copy could revert a change. Runs on the
   * ingest thread.
   */
  public Optional<SessionRecord> refresh(SessionRecord queued, Predicate<SessionKey> isInBatch) {
    if (!queued.key().kind().ignoresClockSteps()) {
      return Optional.of(queued);
    }
    SessionRecord held = table.get(queued.key());
    if (held == null || isInBatch.test(held.key())) {
      return Optional.empty();
    }
    long leadMs =
        held.usedMs() - runtime.hostClock().unsteppedMillis() - clock.stickTables.aheadMs();
    if (resumesSetBack && leadMs + stickShiftMs <= 0) {
      // The earlier leader may have converted this entry. If not, it only expires late.
      return Optional.empty();
    }
    // An entry in the future precedes a start with a slow clock, and has the right time.
    boolean inFuture = leadMs >= HostClock.LEAST_JUMP.toMillis();
    return Optional.of(held.later(inFuture ? Math.min(0, -leadMs - stickShiftMs) : -stickShiftMs));
  }

  /**
   * Returns whether this term has converted the timestamps, but the clocks were stepped since. Call
   * at every tick.
   */
  public boolean isOutdated() {
    if (currentRun != null && !currentRun.isDone()) {
      clock.stickTables.onStillConverting();
      return false;
    }
    return currentRun != null && clock.stickTables.differsFromMostWallClocks();
  }

  private void finish(CompletableFuture<Void> done) {
    clock.switchToLocalClock();
    clock.stickTables.setBack(stickShiftMs);
    done.complete(null);
  }

  /** Queues the records for the log. If the queue fills up, continues once it has drained. */
  private void submit(List<SessionRecord> records, CompletableFuture<Void> done) {
    int next = 0;
    while (next < records.size() && intake.offer(new Mutation.Put(records.get(next)))) {
      next++;
    }
    List<SessionRecord> rest = records.subList(next, records.size());
    Runnable proceed =
        () -> {
          if (leaderTerm.hasEnded()) {
            done.complete(null);
          } else if (!rest.isEmpty()) {
            submit(rest, done);
          } else {
            finish(done);
          }
        };
    var unused = drained.get().whenComplete((committed, error) -> loop.execute(proceed));
  }
}
