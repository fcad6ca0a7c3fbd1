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
 * The state of one farm or record kind during one leader term. The leader first writes the
 * replicated records to the sink, with retries, and then ingests changes from the source. Each term
 * gets a new instance, so that callbacks from an old term have no effect. Confined to the node
 * thread.
 */
public final class LeaderFeed {
  private static final Logger log = LoggerFactory.getLogger(LeaderFeed.class);

  /**
   * How often a write is retried if the records differ when read back, before the result is
   * accepted.
   */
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

  /** The progress of one farm or record kind from the initial write to ingest. */
  enum Phase {
    /** The write waits for the record kinds that come earlier in the configured order. */
    WAITING,
    /** The replicated records are being written to Pound or the kernel. */
    WRITING,
    /** The write failed and will be tried again. */
    RETRYING,
    /** The replicated records have been written, but local changes are not being ingested. */
    WRITTEN,
    /** Local changes are being read and committed to the Raft log. */
    INGESTING,
    /** The leader's term has ended, or replication of this farm or record kind was stopped. */
    STOPPED
  }

  /**
   * @param table the replicated state with unconverted timestamps
   * @param rebase the timestamp conversion that all feeds of this term share
   * @param changed called on the node thread after a phase change that can advance the promotion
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

  /**
   * Returns whether the first write has succeeded, failed, or run for longer than the given
   * timeout.
   */
  boolean tried(Duration patience) {
    return tried
        || phase == Phase.WRITTEN
        || phase == Phase.INGESTING
        || phase != Phase.WAITING && System.nanoTime() - writingSince > patience.toNanos();
  }

  /** Returns whether the replicated records were written to the sink in this term. */
  boolean written() {
    return phase == Phase.WRITTEN || phase == Phase.INGESTING;
  }

  /** Marks the sink as written. Used for record kinds that {@code promotion.write} excludes. */
  void skipWrite() {
    phase = Phase.WRITTEN;
  }

  /** Starts writing the replicated records to the sink. */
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

  /** Retries the write, or postpones it again while the leader's lease is expired. */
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

  /** Starts ingesting local changes if the sink has been written and ingest is not running yet. */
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

  /**
   * Returns whether the replicated timestamps use this host's clock. If not, starts converting
   * them.
   */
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

  /** Pauses ingest. Changes that are already queued are still proposed. */
  void pause() {
    if (phase == Phase.INGESTING) {
      local.source().stop();
      phase = Phase.WRITTEN;
    }
  }

  /**
   * Requests a full comparison from the source. Called when changes were dropped and capacity is
   * available again.
   */
  void resync() {
    if (phase == Phase.INGESTING) {
      local.source().resync();
    }
  }

  /** Stops ingest and schedules a new write, because the restarted proxy has no sessions. */
  private void replaced() {
    // Also rewrite while ingest is paused, or ingest would later resume from an empty proxy.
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
   * Stops ingest permanently and cancels the running write.
   *
   * @return a future that completes when the write has ended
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
