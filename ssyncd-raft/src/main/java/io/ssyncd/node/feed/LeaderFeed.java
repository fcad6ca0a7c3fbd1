package io.ssyncd.node.feed;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.base.Task;
import io.ssyncd.node.clock.RecordsInOwnTime;
import io.ssyncd.node.clock.TimestampRebase;
import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.ingest.Ingest;
import io.ssyncd.session.Feed;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A feed during one term of this node: its sink is written, until that succeeds; then its source
 * may speak. Gone with the term, so that nothing of an old one can touch a new one. On the node's
 * thread.
 */
public final class LeaderFeed {
  private static final Logger log = LoggerFactory.getLogger(LeaderFeed.class);

  /** A write that was read back otherwise is repeated so often before that is accepted. */
  private static final int MISMATCH_RETRIES = 1;

  private final LocalFeed local;
  private final LeaderTerm leaderTerm;
  private final Ingest ingest;
  private final FeedIntake intake;
  private final TimestampRebase rebase;
  private final NodeLoop loop;
  private final NodeTuning tuning;
  private final TableView toWrite;
  private final Runnable changed;
  private final Backoff retry;
  private final Replacements replacements;
  private final MergedWrites merged;

  private Phase phase = Phase.WAITING;
  private boolean tried;
  private int mismatches;
  private long writingSince;
  private boolean telling;
  private @Nullable Task<?> write;

  /** How far it has come. */
  enum Phase {
    /** Its turn has not come. */
    WAITING,
    /** Its sink is being written. */
    WRITING,
    /** The write failed and will be tried again. */
    RETRYING,
    /** Written. */
    WRITTEN,
    /** Its source speaks. */
    INGESTING,
    /** The term is over, or the feed was stopped. */
    STOPPED
  }

  /**
   * @param table as it is replicated
   * @param rebase of this term, of all its feeds
   * @param changed called on the node's thread after each change of phase that somebody may wait
   *     for
   */
  public LeaderFeed(
      LocalFeed local,
      LeaderTerm leaderTerm,
      Ingest ingest,
      NodeLoop loop,
      NodeTuning tuning,
      TableView table,
      TimestampRebase rebase,
      Runnable changed) {
    this.local = local;
    this.leaderTerm = leaderTerm;
    this.ingest = ingest;
    this.loop = loop;
    this.tuning = tuning;
    this.toWrite = rebase.inOwnTime();
    this.changed = changed;
    this.retry = new Backoff(tuning.sinkRetry(), tuning.sinkRetryMost());
    this.replacements = new Replacements(tuning.sinkRetry());
    this.intake =
        new FeedIntake(
            local.feed().toString(),
            local.feed().kind().isProxy() ? table : RecordsInOwnTime.ofLeader(table),
            FeedIntake.MAX_KEYS,
            local.counters(),
            ingest::wake,
            () -> loop.execute(this::replaced),
            ingest::readsLabels);
    this.rebase = rebase;
    this.merged =
        new MergedWrites(
            local,
            leaderTerm,
            toWrite,
            loop,
            new Backoff(tuning.sinkRetry(), tuning.sinkRetryMost()),
            this::written);
    intake.onUncommitted(local.standby()::requeue);
    ingest.add(intake);
  }

  Feed feed() {
    return local.feed();
  }

  FeedIntake intake() {
    return intake;
  }

  MergedWrites merged() {
    return merged;
  }

  Phase phase() {
    return phase;
  }

  /** Whether its first write has ended, one way or the other, or has taken longer than that. */
  boolean tried(Duration patience) {
    return tried
        || phase == Phase.WRITTEN
        || phase == Phase.INGESTING
        || phase != Phase.WAITING && System.nanoTime() - writingSince > patience.toNanos();
  }

  /** Whether its sink was written in this term. */
  boolean written() {
    return phase == Phase.WRITTEN || phase == Phase.INGESTING;
  }

  /** A promotion that does not write this kind takes its sink for written. */
  void skipWrite() {
    phase = Phase.WRITTEN;
  }

  /** Writes the sink; its turn has come. */
  void write() {
    if (phase == Phase.WAITING) {
      writingSince = System.nanoTime();
    }
    phase = Phase.WRITING;
    Task<List<ScopeReport>> now =
        local
            .writer()
            .write(WriteOrder.ofPromotion(toWrite, leaderTerm), FeedWriter.Purpose.PROMOTION);
    write = now;
    var unused =
        now.result().whenComplete((reports, error) -> loop.execute(() -> wrote(now, reports)));
  }

  private void wrote(Task<?> which, @Nullable List<ScopeReport> reports) {
    if (which != write || phase != Phase.WRITING) {
      return;
    }
    write = null;
    tried = true;
    boolean mismatch =
        reports != null && reports.stream().anyMatch(report -> report.mismatched() > 0);
    if (reports == null || mismatch && mismatches++ < MISMATCH_RETRIES) {
      again();
    } else {
      retry.reset();
      phase = Phase.WRITTEN;
      merged.flush();
    }
    changed.run();
  }

  private void again() {
    phase = Phase.RETRYING;
    loop.schedule(retry.next(), this::writeAgain);
  }

  /** Without a majority nothing can be written in the name of the term: it is not even tried. */
  private void writeAgain() {
    if (phase != Phase.RETRYING) {
      return;
    }
    if (leaderTerm.holds()) {
      write();
    } else {
      again();
    }
  }

  /** Lets the source speak, if its sink was written and it does not yet. */
  void start() {
    if (phase != Phase.WRITTEN || telling || !timesAreOurs()) {
      return;
    }
    if (local.source().start(intake)) {
      phase = Phase.INGESTING;
    } else {
      again();
    }
  }

  /** Whether the source may speak of times beside those in the table; sees to it that it may. */
  private boolean timesAreOurs() {
    if (feed().kind().isProxy() || rebase.needless()) {
      return true;
    }
    telling = true;
    var unused =
        rebase
            .begin()
            .thenRun(
                () -> {
                  telling = false;
                  changed.run();
                });
    return false;
  }

  /** Silences the source for a while; what it has said goes on its way. */
  void pause() {
    if (phase == Phase.INGESTING) {
      local.source().stop();
      phase = Phase.WRITTEN;
    }
  }

  /** Changes were dropped, and there is room again. */
  void resync() {
    if (phase == Phase.INGESTING) {
      local.source().resync();
    }
  }

  /** Another process stands behind the source, and knows nothing. */
  private void replaced() {
    // Also when the source was paused meanwhile: it would begin with the empty process otherwise.
    if (phase != Phase.INGESTING && phase != Phase.WRITTEN) {
      return;
    }
    local.source().stop();
    local.backlog().lostContents();
    phase = Phase.RETRYING;
    Duration pause = replacements.pause(System.nanoTime());
    log.info(
        "{}: The proxy process was restarted. Restoring the replicated sessions to the new"
            + " process.",
        feed());
    CompletableFuture<Void> committed =
        ingest
            .drained(intake)
            .completeOnTimeout(null, tuning.drainMost().toMillis(), TimeUnit.MILLISECONDS);
    var unused = committed.thenRun(() -> loop.schedule(pause, this::writeAgain));
    changed.run();
  }

  /**
   * Silences the source and calls off the write; nothing starts again.
   *
   * @return done when the sink is no longer written
   */
  CompletableFuture<Void> stop() {
    if (phase == Phase.INGESTING) {
      local.source().stop();
    }
    phase = Phase.STOPPED;
    ingest.remove(intake);
    Task<?> now = write;
    write = null;
    if (now != null) {
      now.stop();
    }
    local.health().calledOff();
    return now == null
        ? CompletableFuture.completedFuture(null)
        : now.result().handle((reports, error) -> null);
  }

  long countNotRestored() {
    return local.health().countNotRestored();
  }
}
