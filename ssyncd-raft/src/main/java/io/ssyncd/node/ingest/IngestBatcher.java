package io.ssyncd.node.ingest;

import io.ssyncd.log.Committed;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.DeadlineTimer;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.format.ProtocolLevel;
import io.ssyncd.node.base.LeaderTerm;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.runtime.NodeLoop;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Batches the changes of one leader term and proposes them to the Raft log. At most one batch is in
 * flight; new changes queue meanwhile. An unconfirmed batch is proposed again unchanged, which is
 * safe because each sequence number is applied only once (Raft paper, section 8).
 *
 * <p>Unless a batch is full, the next batch waits for the commit interval to collect more changes.
 * This saves CPU time, because a commit costs every member about as much as forty records do. After
 * an idle period, a change is proposed immediately.
 *
 * <p>State is confined to the ingest thread unless noted otherwise.
 */
public final class IngestBatcher {
  private static final Logger log = LoggerFactory.getLogger(IngestBatcher.class);

  private final MemberContext context;
  private final Cluster cluster;
  private final LeaderTerm leaderTerm;
  private final RecordLimiter limits;
  private final NodeLoop thread;
  private final Consumer<String> onFailure;
  private final Consumer<FeedIntake> onCapacityAvailable;
  private final Backoff backoff;
  private final long commitIntervalNanos;
  private final int maxBatchBytes;
  private final DeadlineTimer pauseTimer;
  private final BatchBuilder builder;

  private final List<FeedIntake> intakes = new CopyOnWriteArrayList<>();
  private final AtomicBoolean batchScheduled = new AtomicBoolean();
  private volatile @Nullable FeedIntake priorityIntake;
  private volatile boolean ended;

  private volatile @Nullable InFlightBatch currentBatch;

  private final Runnable proposalTerm = this::proposeNextBatch;
  private final ProposalQueue proposals;

  /** Whether the batch in flight was proposed more than once. */
  private boolean retried;

  private long sequence;
  private int roundRobinOffset;
  private boolean excessFound;
  private long nextBatchNanos;

  private final List<DrainRequest> drains = new ArrayList<>();

  private record InFlightBatch(long sequence, byte[] bytes, Set<FeedIntake> sourceQueues) {}

  private record DrainRequest(BooleanSupplier isDrained, CompletableFuture<Void> done) {}

  /**
   * Creates the batcher for one leader term. Call after the leader's first log entry (OPEN) has
   * been applied.
   *
   * @param proposals decided and committed until this term ends
   * @param onFailure called once on the ingest thread if this term's batches are rejected
   * @param onCapacityAvailable called on the ingest thread when a queue that overflowed has space
   *     again
   */
  public IngestBatcher(
      MemberContext context,
      Cluster cluster,
      LeaderTerm leaderTerm,
      RecordLimiter limits,
      ProposalQueue proposals,
      Consumer<String> onFailure,
      Consumer<FeedIntake> onCapacityAvailable) {
    this.context = context;
    this.cluster = cluster;
    this.nextBatchNanos = context.runtime().nanoTime();
    this.leaderTerm = leaderTerm;
    this.limits = limits;
    this.proposals = proposals;
    this.thread = context.threads().ingest();
    this.onFailure = onFailure;
    this.onCapacityAvailable = onCapacityAvailable;
    this.backoff = new Backoff(context.tuning().proposeRetry(), context.tuning().proposeRetryMax());
    this.commitIntervalNanos = context.config().commitInterval().toNanos();
    this.pauseTimer = thread.newTimer(this::proposeNextBatch);
    this.maxBatchBytes = Math.min(cluster.proposer().maxEntryBytes(), EntryCodec.MAX_ENTRY_BYTES);
    this.builder = new BatchBuilder(maxBatchBytes, EntryCodec.MAX_MUTATIONS);
    thread.execute(() -> proposals.open(proposalTerm));
  }

  /** Registers a queue whose changes are included in future batches. Thread-safe. */
  public void addQueue(FeedIntake intake) {
    intake.setFullBatchListener(this::onFullBatchQueued);
    intakes.add(intake);
  }

  /** Registers the one queue whose changes come first in every batch. Thread-safe. */
  void addHighPriorityQueue(FeedIntake intake) {
    priorityIntake = intake;
    addQueue(intake);
  }

  /** Closes and unregisters a queue, which drops its pending changes. Thread-safe. */
  public void removeAndCloseQueue(FeedIntake intake) {
    intake.close();
    intakes.remove(intake);
    thread.execute(this::completeQueueDrainFutures);
  }

  /** Signals that a queue has new changes. Thread-safe; never blocks. */
  public void onChangesQueued() {
    // No wake-up is needed while a batch is in flight, because its completion starts the next
    // batch.
    if (currentBatch == null && !ended && batchScheduled.compareAndSet(false, true)) {
      thread.execute(this::proposeNextBatch);
    }
  }

  /**
   * Starts evicting if a stick table's bound has become smaller than the table. No event signals
   * that, so call regularly. Thread-safe.
   */
  public void evictIfOverBounds() {
    if (limits.hasExcess() && mayEvict()) {
      thread.execute(
          () -> {
            excessFound = true;
            proposeNextBatch();
          });
    }
  }

  private boolean mayEvict() {
    return cluster.gate().clusterLevel() >= ProtocolLevel.EVICTIONS;
  }

  /** Ends the pause between two batches, because a queue holds a full batch. Thread-safe. */
  private void onFullBatchQueued() {
    thread.execute(this::proposeNextBatch);
  }

  private boolean hasFullBatchQueued() {
    return Lists.any(intakes, FeedIntake::holdsFullBatch) || proposals.holdsFullBatch();
  }

  /**
   * Returns a future that completes when the queue has no pending or in-flight changes, or ingest
   * has ended. Thread-safe.
   */
  public CompletableFuture<Void> whenDrained(FeedIntake intake) {

    CompletableFuture<Void> done = new CompletableFuture<>();
    thread.execute(
        () -> {
          drains.add(new DrainRequest(() -> isDrained(intake), done));
          // Propose now instead of waiting out the pause between batches, because a leadership
          // handover may be waiting for this queue to empty.
          proposeNextBatch();
          completeQueueDrainFutures();
        });
    return done;
  }

  /**
   * Completes when the next batch is committed, no change is pending, or ingest has ended.
   * Thread-safe.
   */
  public CompletableFuture<Void> afterNextBatch() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    thread.execute(
        () -> {
          long last = sequence;
          drains.add(new DrainRequest(() -> sequence > last || currentBatch == null, done));
          proposeNextBatch();
          completeQueueDrainFutures();
        });
    return done;
  }

  /** Stops proposing batches. A batch in flight may still be committed. Thread-safe. */
  public void stop() {
    // Close the queues before completing the futures that wait for a queue to drain. A waiting
    // caller then finds its queue closed, and knows that the changes may not be committed.
    for (FeedIntake intake : intakes) {
      intake.close();
    }
    ended = true;
    thread.execute(
        () -> {
          completeQueueDrainFutures();
          proposals.close(proposalTerm);
        });
  }

  /** Proposes a batch, unless one is in flight or the commit interval has not passed. */
  private void proposeNextBatch() {
    batchScheduled.set(false);
    if (ended || currentBatch != null) {
      return;
    }
    if (!hasChangesQueued()) {
      onNothingToPropose();
      return;
    }
    long now = context.runtime().nanoTime();
    if (nextBatchNanos - now > 0 && drains.isEmpty() && !hasFullBatchQueued()) {
      // Mark the batch as scheduled, so that new changes do not wake this thread during the pause.
      batchScheduled.set(true);
      pauseTimer.runBy(nextBatchNanos);
      return;
    }
    builder.clear();
    builder.setTime(
        cluster.gate().clusterLevel() >= ProtocolLevel.CLUSTER_TIME ? context.time().millis() : 0);
    builder.setBasis(context.table().lastDeletionIndex());
    Set<FeedIntake> from = drainQueuesIntoBatch();
    if (builder.mutations() > 0) {
      byte[] bytes = builder.encode(context.name(), leaderTerm.firstEntryIndex(), sequence + 1);
      // Treat a half-full batch as full, because the next record may not have fitted.
      boolean full =
          builder.mutations() >= EntryCodec.MAX_MUTATIONS || bytes.length >= maxBatchBytes / 2;
      nextBatchNanos = full ? now : now + commitIntervalNanos;
      InFlightBatch batch = new InFlightBatch(sequence + 1, bytes, from);
      currentBatch = batch;
      retried = false;
      propose(batch);
    } else {
      onNothingToPropose();
    }
  }

  private boolean hasChangesQueued() {
    return excessFound || Lists.any(intakes, intake -> !intake.isEmpty()) || !proposals.isEmpty();
  }

  private void onNothingToPropose() {
    proposals.onBatchCommitted();
    completeQueueDrainFutures();
    notifyCapacityAvailable();
  }

  /**
   * Fills the batch and returns the queues that contributed. The starting queue rotates, so that a
   * busy source cannot starve the others.
   */
  private Set<FeedIntake> drainQueuesIntoBatch() {
    List<FeedIntake> all = new ArrayList<>(intakes);
    Set<FeedIntake> from = new HashSet<>();
    limits.startBatch(builder, mayEvict());
    // The next batch follows without a new change if this one has begun to evict an excess.
    excessFound = builder.mutations() > 0;
    FeedIntake ahead = priorityIntake;
    if (ahead != null && all.remove(ahead) && ahead.drainInto(builder, limits)) {
      from.add(ahead);
    }
    proposals.drainInto(builder, limits);
    for (int i = 0; i < all.size(); i++) {
      FeedIntake intake = all.get((roundRobinOffset + i) % all.size());
      if (intake.drainInto(builder, limits)) {
        from.add(intake);
      }
    }
    roundRobinOffset = all.isEmpty() ? 0 : (roundRobinOffset + 1) % all.size();
    return from;
  }

  private void propose(InFlightBatch inFlightBatch) {
    if (ended) {
      return;
    }
    var unused =
        cluster
            .proposer()
            .proposeOnce(inFlightBatch.bytes())
            .whenComplete(
                (committed, error) ->
                    thread.execute(() -> onProposalResult(inFlightBatch, committed, error)));
  }

  private void onProposalResult(
      InFlightBatch inFlightBatch, @Nullable Committed committed, @Nullable Throwable error) {
    if (ended || !inFlightBatch.equals(currentBatch)) {
      return;
    }
    if (committed == null) {
      onProposalFailed(inFlightBatch, FailureCause.unwrap(error));
      return;
    }
    switch (committed.outcome()) {
      case APPLIED -> onBatchCommitted(inFlightBatch);
      case DUPLICATE -> {
        if (retried) {
          onBatchCommitted(inFlightBatch);
        } else {
          stopAndReportFailure(
              "batch "
                  + inFlightBatch.sequence()
                  + " of this leader's changes (epoch "
                  + leaderTerm.firstEntryIndex()
                  + ") had already been committed by another member");
        }
      }
      case STALE_EPOCH ->
          stopAndReportFailure(
              "a leader has taken over since this member's election (epoch "
                  + leaderTerm.firstEntryIndex()
                  + ")");
      case GAP ->
          stopAndReportFailure(
              "batch "
                  + inFlightBatch.sequence()
                  + " of this leader's changes (epoch "
                  + leaderTerm.firstEntryIndex()
                  + ") was committed out of sequence");
      case CONFLICT ->
          stopAndReportFailure(
              "batch " + inFlightBatch.sequence() + " precedes a purge that is already forgotten");
      default ->
          stopAndReportFailure(
              "batch " + inFlightBatch.sequence() + " could not be decoded, which is a bug");
    }
  }

  private void onProposalFailed(InFlightBatch failedBatch, Throwable error) {
    if (error instanceof LogUnavailableException || error instanceof RejectedExecutionException) {
      log.debug("Retrying batch {} of changes: {}", failedBatch.sequence(), error.getMessage());
      retried = true;
      NodeLoop.Timer unused = thread.schedule(backoff.nextDelay(), () -> propose(failedBatch));
    } else {
      log.error(
          "Batch {} of changes ({} bytes) could not be committed to the Raft log.",
          failedBatch.sequence(),
          failedBatch.bytes().length,
          error);
      stopAndReportFailure("batch " + failedBatch.sequence() + " could not be committed: " + error);
    }
  }

  private void onBatchCommitted(InFlightBatch committedBatch) {
    backoff.reset();
    committedBatch.sourceQueues().forEach(FeedIntake::onBatchCommitted);
    proposals.onBatchCommitted();
    sequence = committedBatch.sequence();
    currentBatch = null;
    proposeNextBatch();
    completeQueueDrainFutures();
    notifyCapacityAvailable();
  }

  /**
   * Triggers a full resync for each queue that overflowed and now has space again.
   *
   * <p>Call this even if no batch was committed, as happens when a record limit rejects all queued
   * changes. The overflow may have dropped deletions, and those must still be replicated.
   */
  private void notifyCapacityAvailable() {
    for (FeedIntake intake : intakes) {
      if (intake.clearOverflowFlagIfDrained()) {
        onCapacityAvailable.accept(intake);
      }
    }
  }

  private void stopAndReportFailure(String why) {
    stop();
    onFailure.accept(why);
  }

  private void completeQueueDrainFutures() {
    drains.removeIf(
        drain -> (ended || drain.isDrained().getAsBoolean()) && drain.done().complete(null));
  }

  private boolean isDrained(FeedIntake intake) {
    InFlightBatch batch = currentBatch;
    return intake.isEmpty() && (batch == null || !batch.sourceQueues().contains(intake));
  }
}
