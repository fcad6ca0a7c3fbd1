package io.ssyncd.node.ingest;

import io.ssyncd.log.BatchBuilder;
import io.ssyncd.log.Committed;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.Intake;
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
 * Batches the changes of one leader term and proposes them to the log. At most one batch is in
 * flight; new changes queue in the intakes meanwhile. A batch without a response is proposed again
 * unchanged until it is known to be applied, because the table applies each sequence number once.
 *
 * <p>A commit costs every member about as much CPU time as forty records do, so small batches are
 * paced. An idle log still gets a change at once.
 *
 * <p>State belongs to the ingest thread, but where it says otherwise.
 */
public final class Ingest {
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  /** The minimum time from the proposal of a small batch to the proposal of the next batch. */
  private static final Duration COMMIT_INTERVAL = Duration.ofMillis(20);

  /** A batch with at least this many changes, or the bytes below, is not followed by a pause. */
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
   * Of a term whose OPEN is applied.
   *
   * @param thread the ingest thread
   * @param broken told once if the log refuses this term's batches; by the ingest thread
   * @param roomAgain told when an intake that dropped changes has room; by the ingest thread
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

  /** See {@link Intake#readsLabels}; from any thread. */
  public boolean readsLabels() {
    return gate.isOpen(UpgradeGate.LABELS);
  }

  /** Whether every member reads records of a kind; from any thread. */
  boolean reads(Kind kind) {
    return gate.isOpen(kind);
  }

  /** From any thread. */
  public void add(FeedIntake intake) {
    intakes.add(intake);
  }

  /** Adds the one intake whose changes come before all others in a batch. From any thread. */
  void addFirst(FeedIntake intake) {
    first = intake;
    add(intake);
  }

  /** From any thread. What waits there is dropped. */
  public void remove(FeedIntake intake) {
    intakes.remove(intake);
    intake.close();
    thread.execute(this::settleDrains);
  }

  /** Something waits. From any thread; never blocks. */
  public void wake() {
    // A landing batch looks for the next one itself, after this is false.
    if (!flying && !ended && pumping.compareAndSet(false, true)) {
      thread.execute(this::pump);
    }
  }

  /** Done when nothing of that intake waits or flies. From any thread. */
  public CompletableFuture<Void> drained(FeedIntake intake) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    thread.execute(
        () -> {
          drains.add(new Drain(intake, done));
          pump(); // A handover waits for this, so skip the pause between batches.
          settleDrains();
        });
    return done;
  }

  /** Proposes nothing more; what is in flight may still be committed. From any thread. */
  public void end() {
    // Closed first: a caller of drained() tells a commit from the end by the intake's state.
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
    pumping.set(true); // The timer will pump, so sources need not wake this thread.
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

  /** What is left now waits for members to be upgraded, of which nobody tells. */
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

  /** Each batch begins at the next feed, so that a busy one does not hold the others. */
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

  /** Also when all that waited was refused: a table that is full has to hear of deletions. */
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
