package io.ssyncd.node.clock;

import io.ssyncd.node.Intake;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.List;
import java.util.concurrent.CompletableFuture;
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
    return new ClockAdjustedTableView(runtime, table, clock::leaderClockAheadOfLocalMs);
  }

  /**
   * Makes this host's clock the reference for record timestamps, but only if it agrees with the
   * previous leader's clock.
   *
   * @return true if the clocks agree, so that the timestamps need no conversion
   */
  public boolean switchToLocalClockIfClocksAgree() {
    boolean same = clock.leaderClockAheadOfLocalMs() == 0;
    if (same) {
      clock.switchToLocalClock();
    }
    return same;
  }

  /**
   * Starts converting the timestamps of all replicated kernel records to this host's clock, unless
   * a conversion is already running.
   *
   * @return a future that completes on the node thread when the converted records are committed or
   *     the term ends
   */
  public CompletableFuture<Void> startConversionToLocalClock() {
    CompletableFuture<Void> done = currentRun;
    if (done == null || done.isDone()) {
      done = new CompletableFuture<>();
      currentRun = done;
      long ahead = clock.leaderClockAheadOfLocalMs();
      // Overrides never expire, and a converted copy could overwrite a member's newer proposal.
      List<SessionRecord> records =
          table.counts().keySet().stream()
              .filter(scope -> !scope.kind().isProxy() && !scope.kind().isOverride())
              .flatMap(scope -> table.records(scope).stream())
              .toList();
      log.info(
          "The timestamps of {} kernel records are {} ms ahead of this host's clock. Correcting the"
              + " timestamps and replicating the records again.",
          records.size(),
          ahead);
      submitRecordsWithShiftedTimestamps(records, 0, ahead, done);
    }
    return done;
  }

  /**
   * Shifts the records' timestamps to this host's clock and queues the records for the Raft log. If
   * the queue fills up, continues once the queued records are committed.
   */
  private void submitRecordsWithShiftedTimestamps(
      List<SessionRecord> records,
      int startIndex,
      long clockOffsetMs,
      CompletableFuture<Void> done) {
    int next = startIndex;
    while (next < records.size()
        && intake.offer(new Mutation.Put(records.get(next).later(-clockOffsetMs)))) {
      next++;
    }
    int nextIndex = next;
    var unused =
        drained
            .get()
            .whenComplete(
                (committed, error) ->
                    loop.execute(
                        () -> {
                          if (leaderTerm.hasEnded()) {
                            done.complete(null);
                          } else if (nextIndex < records.size()) {
                            submitRecordsWithShiftedTimestamps(
                                records, nextIndex, clockOffsetMs, done);
                          } else {
                            clock.switchToLocalClock();
                            done.complete(null);
                          }
                        }));
  }
}
