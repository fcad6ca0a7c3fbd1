package io.ssyncd.node.clock;

import io.ssyncd.node.Intake;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.NodeLoop;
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
 * A new leader tells what it took over anew, in its own time, before it collects: so that all times
 * of the table are of one clock, whoever reads them next. It is done once a term, for all kinds
 * that have such times; where clocks agree there is nothing to tell. On the node's thread.
 */
public final class TimestampRebase {
  private static final Logger log = LoggerFactory.getLogger(TimestampRebase.class);

  private final TableView table;
  private final RecordsClock clock;
  private final LeaderTerm leaderTerm;
  private final Intake intake;
  private final Supplier<CompletableFuture<Void>> drained;
  private final NodeLoop loop;
  private @Nullable CompletableFuture<Void> begun;

  /**
   * @param table as it is replicated
   * @param intake brings changes of this term to the log
   * @param drained done when what the intake took is committed
   */
  public TimestampRebase(
      TableView table,
      RecordsClock clock,
      LeaderTerm leaderTerm,
      Intake intake,
      Supplier<CompletableFuture<Void>> drained,
      NodeLoop loop) {
    this.table = table;
    this.clock = clock;
    this.leaderTerm = leaderTerm;
    this.intake = intake;
    this.drained = drained;
    this.loop = loop;
  }

  /** The table as a sink of this host is to see it. */
  public TableView inOwnTime() {
    return new RecordsInOwnTime(table, clock::aheadMs);
  }

  /** Whether the table's times are of this host's clock; then they are of it from now on. */
  public boolean needless() {
    boolean same = clock.aheadMs() == 0;
    if (same) {
      clock.own();
    }
    return same;
  }

  /**
   * Tells, unless it is doing so already; done, on the node's thread, when that is committed or the
   * term is over.
   */
  public CompletableFuture<Void> begin() {
    CompletableFuture<Void> done = begun;
    if (done == null || done.isDone()) {
      done = new CompletableFuture<>();
      begun = done;
      long ahead = clock.aheadMs();
      List<SessionRecord> records =
          table.counts().keySet().stream()
              .filter(scope -> !scope.kind().isProxy())
              .flatMap(scope -> table.records(scope).stream())
              .toList();
      log.info(
          "The timestamps of {} kernel records are {} ms ahead of this host's clock. Correcting the"
              + " timestamps and replicating the records again.",
          records.size(),
          ahead);
      tell(records, 0, ahead, done);
    }
    return done;
  }

  /** As many as the intake takes; the others once these are committed. */
  private void tell(
      List<SessionRecord> records, int from, long ahead, CompletableFuture<Void> done) {
    int next = from;
    while (next < records.size()
        && intake.offer(new Mutation.Put(records.get(next).later(-ahead)))) {
      next++;
    }
    int told = next;
    var unused =
        drained
            .get()
            .whenComplete(
                (committed, error) ->
                    loop.execute(
                        () -> {
                          if (leaderTerm.isOver()) {
                            done.complete(null);
                          } else if (told < records.size()) {
                            tell(records, told, ahead, done);
                          } else {
                            clock.own();
                            done.complete(null);
                          }
                        }));
  }
}
