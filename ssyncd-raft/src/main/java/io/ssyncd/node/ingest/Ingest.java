package io.ssyncd.node.ingest;

import io.ssyncd.log.BatchBuilder;
import io.ssyncd.log.Committed;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.base.Cause;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.members.UpgradeGate;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Batches the changes of one leader term and proposes them to the Raft log. At most one batch is in
 * flight; new changes queue meanwhile. An unconfirmed batch is proposed again unchanged, which is
 * safe because each sequence number is applied only once (Raft paper, section 8).
 *
 * <p>A commit costs every member about as much CPU time as forty records do, so small batches are
 * paced. After an idle period, a change is proposed immediately.
 *
 * <p>State is confined to the ingest thread unless noted otherwise.
 */
public final class Ingest {
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  /** The minimum time from the proposal of a small batch to the proposal of the next batch. */
  private static final Duration COMMIT_INTERVAL = Duration.ofMillis(20);

  /**
   * A batch with at least this many changes, or {@link #LARGE_BATCH_BYTES} bytes, is followed by
   * the next batch without a pause.
   */
  private static final int LARGE_BATCH = 512;

  private static final int LARGE_BATCH_BYTES = EntryCodec.MAX_ENTRY_BYTES / 2;

  private static final Logger log = LoggerFactory.getLogger(Ingest.class);

  private final LeaderTerm leaderTerm;
  private final String member;
  private final Proposer proposer;
  private final TableLimits limits;
  private final UpgradeGate gate;
  private final NodeLoop thread;
  private final IngestCounters counters;
  private final Consumer<String> broken;
  private final Consumer<FeedIntake> roomAgain;
  private final Backoff backoff;
  private final BatchBuilder builder;

  private final List<FeedIntake> intakes = new CopyOnWriteArrayList<>();
  private final AtomicBoolean pumping = new AtomicBoolean();
  private volatile @Nullable FeedIntake first;
  private volatile boolean flying;
  private volatile boolean ended;

  private @Nullable Flight flight;
  private long sequence;
  private int turn;
  private boolean looking;
  private long nextBatchNanos = System.nanoTime();
  private boolean pauseScheduled;
  private final List<Drain> drains = new ArrayList<>();

  private record Flight(
      long sequence, byte[] bytes, int mutations, Set<FeedIntake> from, boolean again) {
    static Flight firstAttempt(long sequence, byte[] bytes, int mutations, Set<FeedIntake> from) {
      return new Flight(sequence, bytes, mutations, from, /* again= */ false);
    }

    Flight repeated() {
      return new Flight(sequence, bytes, mutations, from, true);
    }
  }

  private record Drain(FeedIntake intake, CompletableFuture<Void> done) {}

  /**
   * Creates the batcher for a leader term whose OPEN entry has been applied.
   *
   * @param thread the ingest thread
   * @param broken called once on the ingest thread if this term's batches are rejected
   * @param roomAgain called on the ingest thread when a queue that overflowed has space again
   */
  public Ingest(
      LeaderTerm leaderTerm,
      String member,
      Proposer proposer,
      TableLimits limits,
      UpgradeGate gate,
      NodeLoop thread,
      NodeTuning tuning,
      IngestCounters counters,
      Consumer<String> broken,
      Consumer<FeedIntake> roomAgain) {
    this.leaderTerm = leaderTerm;
    this.member = member;
    this.proposer = proposer;
    this.limits = limits;
    this.gate = gate;
    this.thread = thread;
    this.counters = counters;
    this.broken = broken;
    this.roomAgain = roomAgain;
    this.backoff = new Backoff(tuning.proposeRetry(), tuning.proposeRetryMost());
    int most = Math.min(proposer.maxEntryBytes(), EntryCodec.MAX_ENTRY_BYTES);
    this.builder = new BatchBuilder(most, EntryCodec.MAX_MUTATIONS);
  }

  /**
   * Returns whether all members support session keys that identify a service by label. Thread-safe.
   */
  public boolean readsLabels() {
    return gate.isOpen(UpgradeGate.LABELS);
  }

  /** Returns whether every member's software version supports a record kind. Thread-safe. */
  boolean reads(Kind kind) {
    return gate.isOpen(kind);
  }

  /** Registers a queue whose changes are included in future batches. Thread-safe. */
  public void add(FeedIntake intake) {
    intakes.add(intake);
  }

  /** Registers the one queue whose changes come first in every batch. Thread-safe. */
  void addFirst(FeedIntake intake) {
    first = intake;
    add(intake);
  }

  /** Unregisters and closes a queue, which drops its pending changes. Thread-safe. */
  public void remove(FeedIntake intake) {
    intakes.remove(intake);
    intake.close();
    thread.execute(this::settleDrains);
  }

  /** Signals that a queue has new changes. Thread-safe; never blocks. */
  public void wake() {
    // No wake-up is needed while a batch is in flight, because its completion starts the next
    // batch.
    if (!flying && !ended && pumping.compareAndSet(false, true)) {
      thread.execute(this::pump);
    }
  }

  /**
   * Returns a future that completes when the queue has no pending or in-flight changes, or ingest
   * has ended. Thread-safe.
   */
  public CompletableFuture<Void> drained(FeedIntake intake) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    thread.execute(
        () -> {
          drains.add(new Drain(intake, done));
          pump(); // A handover waits for the drain, so the call above skips the pause between
                  // batches.
          settleDrains();
        });
    return done;
  }

  /** Stops proposing batches. A batch in flight may still be committed. Thread-safe. */
  public void end() {
    // Close the queues first, because callers waiting for a drain check the closed flag to
    // distinguish a commit from a shutdown.
    for (FeedIntake intake : intakes) {
      intake.close();
    }
    ended = true;
    thread.execute(this::settleDrains);
  }

  private void pump() {
    pumping.set(false);
    if (ended || flight != null) {
      return;
    }
    long now = System.nanoTime();
    if (nextBatchNanos - now > 0 && drains.isEmpty()) {
      pauseFor(nextBatchNanos - now);
      return;
    }
    builder.clear();
    limits.beginBatch();
    Set<FeedIntake> from = collect();
    if (builder.mutations() > 0) {
      byte[] bytes = builder.encode(member, leaderTerm.epoch(), sequence + 1);
      flying = true;
      boolean large = builder.mutations() >= LARGE_BATCH || bytes.length >= LARGE_BATCH_BYTES;
      nextBatchNanos = large ? now : now + COMMIT_INTERVAL.toNanos();
      flight = Flight.firstAttempt(sequence + 1, bytes, builder.mutations(), from);
      propose(flight);
    } else {
      settleDrains();
      offerRoom();
      lookAgain();
    }
  }

  private void pauseFor(long nanos) {
    pumping.set(true); // The timer proposes the next batch, so sources need not wake this thread.
    if (!pauseScheduled) {
      pauseScheduled = true;
      NodeLoop.Timer unused =
          thread.schedule(
              Duration.ofNanos(nanos),
              () -> {
                pauseScheduled = false;
                pump();
              });
    }
  }

  /**
   * The remaining changes are blocked until all members are upgraded. No event signals that, so
   * poll.
   */
  private void lookAgain() {
    if (!looking && intakes.stream().anyMatch(intake -> !intake.isEmpty())) {
      looking = true;
      NodeLoop.Timer unused =
          thread.schedule(
              LOOK_AGAIN,
              () -> {
                looking = false;
                wake();
              });
    }
  }

  /**
   * Fills the batch and returns the queues that contributed. The starting queue rotates, so that a
   * busy source cannot starve the others.
   */
  private Set<FeedIntake> collect() {
    List<FeedIntake> all = new ArrayList<>(intakes);
    Set<FeedIntake> from = new HashSet<>();
    FeedIntake ahead = first;
    if (ahead != null && all.remove(ahead) && ahead.take(builder, limits, gate::isOpen)) {
      from.add(ahead);
    }
    for (int i = 0; i < all.size(); i++) {
      FeedIntake intake = all.get((turn + i) % all.size());
      if (intake.take(builder, limits, gate::isOpen)) {
        from.add(intake);
      }
    }
    turn = all.isEmpty() ? 0 : (turn + 1) % all.size();
    return from;
  }

  private void propose(Flight now) {
    if (ended) {
      return;
    }
    var unused =
        proposer
            .once(now.bytes())
            .whenComplete(
                (committed, error) -> thread.execute(() -> landed(now, committed, error)));
  }

  private void landed(Flight now, @Nullable Committed committed, @Nullable Throwable error) {
    if (ended || flight == null || flight.sequence() != now.sequence()) {
      return;
    }
    if (committed == null) {
      failed(now, Cause.of(error));
      return;
    }
    switch (committed.outcome()) {
      case APPLIED -> done(now, Outcome.APPLIED);
      case DUPLICATE -> {
        if (now.again()) {
          done(now, Outcome.DUPLICATE);
        } else {
          stop(
              "batch "
                  + now.sequence()
                  + " of this leader's changes (epoch "
                  + leaderTerm.epoch()
                  + ") had already been committed by another member");
        }
      }
      case STALE_EPOCH ->
          stop(
              "a leader has taken over since this member's promotion (epoch "
                  + leaderTerm.epoch()
                  + ")");
      case GAP ->
          stop(
              "batch "
                  + now.sequence()
                  + " of this leader's changes (epoch "
                  + leaderTerm.epoch()
                  + ") was committed out of sequence");
      default -> stop("batch " + now.sequence() + " could not be decoded, which is a bug");
    }
  }

  private void failed(Flight now, Throwable error) {
    if (error instanceof LogUnavailableException || error instanceof RejectedExecutionException) {
      counters.repeated();
      log.debug("Retrying batch {} of changes: {}", now.sequence(), error.getMessage());
      Flight again = now.repeated();
      flight = again;
      NodeLoop.Timer unused = thread.schedule(backoff.next(), () -> propose(again));
    } else {
      log.error(
          "Batch {} of changes ({} bytes) could not be committed to the Raft log.",
          now.sequence(),
          now.bytes().length,
          error);
      stop("batch " + now.sequence() + " could not be committed: " + error);
    }
  }

  private void done(Flight now, Outcome outcome) {
    backoff.reset();
    counters.committed(now.mutations(), outcome == Outcome.DUPLICATE);
    now.from().forEach(FeedIntake::committed);
    sequence = now.sequence();
    flight = null;
    flying = false;
    pump();
    settleDrains();
    offerRoom();
  }

  /**
   * Triggers a resync for each queue that has drained after an overflow. This also runs if all
   * changes were rejected, because a full replicated state still needs the dropped deletions.
   */
  private void offerRoom() {
    for (FeedIntake intake : intakes) {
      if (intake.hasRoomAgain()) {
        roomAgain.accept(intake);
      }
    }
  }

  private void stop(String why) {
    end();
    broken.accept(why);
  }

  private void settleDrains() {
    Flight now = flight;
    drains.removeIf(
        drain -> {
          boolean idle =
              ended
                  || drain.intake().isEmpty()
                      && (now == null || !now.from().contains(drain.intake()));
          return idle && drain.done().complete(null);
        });
  }
}
